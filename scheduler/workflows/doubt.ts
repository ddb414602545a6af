/**
 * How the reasons of failed attempts begin after which nobody knows whether the work was done. Executors write them so; any
 * other reason says that it was not.
 */
export const DOUBT = Object.freeze({
  noAnswer: 'no answer: ',
  resultNotKept: 'the function has run, but its result cannot be kept: ',
  endedBySignal: 'ended by ',
});

/** What a proxy answers that has lost whom it had asked. */
const GATEWAY_FAILURE = /^answered 50[24]\b/;

/** A shell that outlives its command tells the signal that has ended that one as 128 and its number. */
export const SIGNALS_BY_EXIT_CODE: Readonly<Record<string, string>> = Object.freeze({
  129: 'SIGHUP',
  130: 'SIGINT',
  131: 'SIGQUIT',
  134: 'SIGABRT',
  137: 'SIGKILL',
  139: 'SIGSEGV',
  143: 'SIGTERM',
});

export function isInDoubt(reason: string): boolean {
  if (Object.hasOwn(SIGNALS_BY_EXIT_CODE, /^exit code (\d+)/.exec(reason)?.[1] ?? '')) return true;
  return GATEWAY_FAILURE.test(reason) || Object.values(DOUBT).some((beginning) => reason.startsWith(beginning));
}

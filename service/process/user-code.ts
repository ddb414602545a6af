import { AsyncLocalStorage } from 'node:async_hooks';
import { inspect } from 'node:util';
import { isError, printable, withoutSecretFields, withoutSecrets } from './error-secrets.js';

/** The owner of running user code: an attempt, or the loading of a module. Uncaught errors are attributed to it. */
export interface CodeOwner {
  /** A description for the log, such as `function notify, task mail, execution mail=1, attempt 2`. */
  readonly name: string;
  /** Fails the attempt or module load because of an uncaught error. Returns false if it has already ended. */
  failed(reason: string): boolean;
}

/** Tracks the owner of the running code across timers, promises and listeners. */
const owners = new AsyncLocalStorage<CodeOwner | undefined>();

/** Calls user code. Errors from any async work that it starts are attributed to `owner`. */
export function runUserCode<T>(owner: CodeOwner, code: () => T): T {
  return owners.run(owner, code);
}

/** Calls Orrery's own code from within user code, so that its async errors are not attributed to the user code. */
export function leaveUserCode<T>(code: () => T): T {
  return owners.run(undefined, code);
}

/** The owner of the running code or of the current uncaught error. Undefined for Orrery's own code. */
export function ownerOfRunningCode(): CodeOwner | undefined {
  return owners.getStore();
}

/** The limit on error causes shown. Causes can form a cycle, and an AggregateError can hold any number of errors. */
const CAUSES_MAX = 8;

/** The message of a thrown value and those of its causes, without credentials. Never throws, whatever the value is. */
export function thrownText(thrown: unknown): string {
  return causesOf(thrown)
    .map(ownText)
    .reduce((text, cause) => (text.includes(cause) ? text : `${text}: ${cause}`), ownText(thrown));
}

/** The stack trace of a thrown value, followed by the top of the stack trace of each cause. */
export function thrownDetail(thrown: unknown): string {
  const causes = causesOf(thrown).map(
    (cause) => `Caused by: ${ownStack(cause).split('\n', 3).join('\n').slice(0, 400)}`,
  );
  return [ownStack(thrown), ...causes].join('\n');
}

/**
 * Follows `cause`, and the `errors` of an AggregateError, which Node throws when every address of a host fails. A cause
 * that is neither an error nor a string is left out, because it can be a whole request with its credentials.
 */
function causesOf(thrown: unknown): readonly unknown[] {
  const found = new Set([thrown]);
  try {
    for (const error of found) {
      if (!isError(error)) continue;
      const { cause, errors } = error as Partial<AggregateError>;
      const aggregated: readonly unknown[] = Array.isArray(errors) ? errors.slice(0, CAUSES_MAX) : [];
      for (const one of [cause, ...aggregated]) {
        if ((isError(one) || typeof one === 'string') && found.size <= CAUSES_MAX) found.add(one);
      }
    }
  } catch {
    // A getter has thrown; the causes found so far are still worth showing.
  }
  return [...found].slice(1);
}

function ownText(thrown: unknown): string {
  try {
    if (!isError(thrown))
      return withoutSecrets(typeof thrown === 'string' ? thrown : withoutSecretFields(inspect(printable(thrown))));
    return withoutSecrets(String(thrown.message) || String(thrown.name));
  } catch {
    return 'a value that cannot be displayed';
  }
}

function ownStack(thrown: unknown): string {
  try {
    if (isError(thrown) && typeof thrown.stack === 'string') return withoutSecrets(thrown.stack);
  } catch {
    // An error whose stack cannot be read may still have a message.
  }
  return ownText(thrown);
}

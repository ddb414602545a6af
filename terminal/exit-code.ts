/** The exit codes of all commands. */
export const EXIT = Object.freeze({
  fine: 0,
  propertyFailed: 1,
  wrongUse: 2,
  nondeterminism: 3,
  vacuous: 4,
  /** A search reached its time, memory or step limit before it had a result. */
  undecided: 4,
  /** The replay of a saved failure was inconclusive, because the simulation takes a different course in this build. */
  diverged: 5,
  /** A bug in Orrery. The error is printed with its stack trace. */
  internal: 70,
  /** Stopped by Ctrl-C before anything was found. */
  interrupted: 130,
});

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/**
 * Chooses the exit code. From highest to lowest priority, it reports nondeterminism, a failed property, an unreached
 * `sometimes` property, or an interruption.
 */
export function exitCodeOf(found: {
  readonly nondeterministic: boolean;
  readonly failed: boolean;
  readonly vacuous?: boolean;
  readonly interrupted?: boolean;
}): number {
  if (found.nondeterministic) return EXIT.nondeterminism;
  if (found.failed) return EXIT.propertyFailed;
  if (found.vacuous) return EXIT.vacuous;
  return found.interrupted ? EXIT.interrupted : EXIT.fine;
}

/**
 * Makes the action of a command. The action loads the command's function only when it runs, passes it the arguments and
 * the flags, and exits with the code that it returns.
 */
export function lazyAction<Args extends unknown[]>(
  load: () => Promise<(...args: Args) => number | Promise<number>>,
): (...args: [...Args, command: unknown]) => Promise<void> {
  return async (...args) => {
    process.exitCode = await (await load())(...(args.slice(0, -1) as Args));
  };
}

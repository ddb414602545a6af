// Decides which changes of the servers' own actors and files fail a test, because they could hide a race.
//
// The rule: all of them do, since they are not restored between trials. There are two exceptions. What idle servers change too
// counts only if an operation may have prompted it. And a file that every trial leaves with the same contents shows no race.
// Logs and temporary files never get here (`trials/local-state.ts`).
import { append, firstOf, groupBy } from '../../../runtime/collections/lists.js';
import type { LocalWrite } from './trials/local-state.js';
import { isSerial, type TrialRun } from './trials/trial.js';

export class LocalWrites {
  private readonly ofIdleServers = new Set<string>();
  private readonly writes: (LocalWrite & { readonly operations: string })[] = [];
  /** For each set of operations: the names that each of their trials has written. */
  private readonly namesByOperations = new Map<string, ReadonlySet<string>[]>();
  /** For each operation: the names that were written in every serial run that started with it. */
  private readonly usualNames = new Map<string, ReadonlySet<string>>();

  note({ trial, localWrites = [], failure }: TrialRun): void {
    if (trial.operations.length === 0) {
      for (const { name } of localWrites) this.ofIdleServers.add(name);
      return;
    }
    const own = localWrites.filter(({ name, isPrompted }) => isPrompted || !this.ofIdleServers.has(name));
    const operations = [...new Set(trial.operations)].join(' + ');
    for (const write of own) this.writes.push({ ...write, operations });
    if (failure !== undefined) return;
    const names = new Set(own.map(({ name }) => name));
    const first = firstOf(trial.operations);
    if (isSerial(trial)) this.usualNames.set(first, names.intersection(this.usualNames.get(first) ?? names));
    // An operation's runs alone share a boot, on which the server may remember that it has written the file.
    if (trial.operations.length > 1 || !isSerial(trial))
      append(this.namesByOperations, trial.operations.toSorted().join(), names);
  }

  /** Each name that fails the test, with the operations of the first trial that wrote it. */
  get uncompared(): readonly (readonly [name: string, operations: string])[] {
    return [...groupBy(this.writes, ({ name }) => name)].flatMap(([name, [first, ...repeats]]) => {
      const hasSameContents =
        first.digest !== undefined && repeats.length > 0 && repeats.every(({ digest }) => digest === first.digest);
      // A periodic job may write its file during an operation by chance, but not every time.
      const isHarmless =
        first.kind === 'file' && this.ofIdleServers.has(name)
          ? hasSameContents || ![...this.usualNames.values()].some((names) => names.has(name))
          : hasSameContents && this.isWrittenByAllOrNone(name);
      return isHarmless ? [] : [[name, first.operations] as const];
    });
  }

  /** Whether the trials of each set of operations agree on whether they write it. */
  private isWrittenByAllOrNone(name: string): boolean {
    return [...this.namesByOperations.values()].every(
      (trials) => new Set(trials.map((names) => names.has(name))).size === 1,
    );
  }
}

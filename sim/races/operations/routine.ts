// Tells whether a periodic job has carried an operation's data into a table, key or request that is not compared.
//
// The rule: what a trial leaves there must be what idle servers leave, apart from times and ids. A counter such as `n = n + 1`
// never is. It passes if only the statements of idle servers have written it, with the same values, and if those statements use
// no data that the trial has written.
import type { Access } from '../access/access.js';
import { changesData, endsTransaction } from '../access/conflicts.js';
import { HEADER, MOMENTS_AND_UUIDS, withoutColumns } from '../changes/change-log.js';
import { AcceptList } from './outcome/accept-list.js';
import { withoutReplicas } from './outcome/collector.js';
import { patternOf, type Change } from './outcome/differences.js';
import { ID_KEY } from './outcome/noise.js';
import { ConflictIndex } from './trials/conflict-index.js';
import { isCommit } from './trials/periodic-jobs.js';
import type { TrialRun } from './trials/trial.js';

/** A time, a random number, or a random string with a digit or with capitals. */
const BY_CHANCE = new RegExp(
  String.raw`${MOMENTS_AND_UUIDS.source}|\b[\d.]{10,}\b|(?<![\w-])(?=[\w-]*[a-zA-Z])(?=[\w-]*(?:\d|[a-z][A-Z]))[\w-]{8,}`,
  'g',
);
/** The ids of a sequence have at least five digits (see `changes/postgres/sequences.ts`). */
const LONG_NUMBER = /\b\d{5,}\b/g;
/** The text of such a statement does not show all of its values. */
const HIDES_VALUES = /…|\(\d+ bytes\)/;

/** What idle servers write to one table, column, key or request. */
export class Routine {
  private readonly values: ReadonlySet<string>;
  private readonly statements: ReadonlySet<string>;

  constructor(
    private readonly change: Change,
    idleRuns: readonly TrialRun[],
  ) {
    this.values = new Set(idleRuns.flatMap((run) => this.valuesIn(run)));
    this.statements = new Set(idleRuns.flatMap((run) => textsOf(this.writersIn(run), run)));
  }

  /** @param own The statements of the trial that idle servers never send. */
  explains(run: TrialRun, own: readonly Access[]): boolean {
    if (this.valuesIn(run).every((value) => this.values.has(value))) return true;
    const writers = this.writersIn(run);
    const isUsual = (text: string): boolean => this.statements.has(text) && !HIDES_VALUES.test(text);
    if (this.statements.size === 0 || !textsOf(writers, run).every(isUsual)) return false;
    const ownWrites = new ConflictIndex(
      own.map(({ database, touches }) => ({ database, touches: touches.filter(changesData) })),
    );
    // An update of one column conflicts with an update of another, but does not use it.
    return !writers.some(({ database, touches }) =>
      ownWrites.conflictsWith({
        database,
        touches: touches.filter((touch) => !changesData(touch) || !isIn(touch.name, this.change)),
      }),
    );
  }

  private writersIn({ accesses }: TrialRun): readonly Access[] {
    return accesses.filter((access) => writes(access, this.change));
  }

  private valuesIn(run: TrialRun): readonly string[] {
    const { column } = this.change;
    const isLeftOut = (label: string): boolean => (column === undefined ? label.startsWith(HEADER) : label !== column);
    const added = run.rows.filter(({ name, count }) => count > 0 && isIn(name, this.change));
    return masked(
      added.map((row) => `${row.name} ${JSON.stringify(withoutColumns(row, isLeftOut).value)}`),
      run,
    );
  }
}

/** Whether a statement may write the table, column or key of a change. An empty reply proves nothing, because a script may give it. */
export function writes(access: Access, change: Change): boolean {
  const { column } = change;
  return (
    !isCommit(access) &&
    access.touches.some(
      (touch) =>
        changesData(touch) &&
        isIn(touch.name, change) &&
        (column === undefined || touch.kind === 'key' || (touch.columns?.includes(column) ?? touch.mode === 'insert')),
    )
  );
}

/** Whether `name` is the change's table or key. A masked part, as in `cart:<new>`, matches anything. */
export function isIn(name: string, { table }: Change): boolean {
  return name === table || (table.includes('<') && new AcceptList([patternOf(table)]).applyToName(name));
}

/** The masked texts of a run's statements. An `EXEC` stands for the commands that it runs. */
function textsOf(statements: readonly Access[], run: TrialRun): readonly string[] {
  const commands = Map.groupBy(run.accesses, ({ transaction }) => transaction);
  const partsOf = (one: Access): readonly Access[] => (endsTransaction(one) && commands.get(one.transaction)) || [one];
  return masked(
    statements.map((one) =>
      partsOf(one)
        .map(({ text }) => text)
        .join('; '),
    ),
    run,
  );
}

/** Removes the times and ids from the texts of a run. A number is an id if the run has it in a column such as `order_id`. */
function masked(texts: readonly string[], { rows, accesses }: TrialRun): readonly string[] {
  const columns = [
    ...rows.map(({ value }) => value as object),
    ...accesses.flatMap(({ touches }) => touches.map((touch) => touch.rows ?? {})),
  ];
  const idValues = columns.flatMap((all) => Object.entries(all).filter(([name]) => ID_KEY.test(name)));
  const ids = new Set(idValues.flatMap(([, value]) => [value as unknown].flat().map(String)));
  return texts.map((text) =>
    withoutReplicas(text)
      .replace(BY_CHANCE, '?')
      .replace(LONG_NUMBER, (number) => (ids.has(number) ? '?' : number)),
  );
}

// Says which work a race can put after the cut of a retry (docs/scheduler/retries.md). The step or child of a generated
// race is harmless, and it moves the cut in two cases. It has lost, and so may have been open while later work started.
// Or other work was compensated, which may have taken the harmless result as its key.
import type { Statement } from '../application/application.js';
import { describe } from '../application/values.js';
import { isUndo, rootOf } from '../application/path.js';
import type { History } from './history.js';

interface Placed {
  readonly path: string;
  readonly statement: Statement;
}

/** The steps of these statements are not named after their paths. */
const FIXED_NAMES: Partial<Record<Statement['kind'], RegExp>> = { loop: /^item/, misuse: /^nested/ };

/** Yields the statements of `run`, and those of their branches and children. */
function* placedIn(statements: readonly Statement[], run: string): Iterable<Placed> {
  for (const [index, statement] of statements.entries()) yield* placedAt(statement, `${run}/${index}`);
}

function* placedAt(statement: Statement, path: string): Iterable<Placed> {
  yield { path, statement };
  if (statement.kind === 'call') yield* placedIn(statement.child.statements, path);
  if (statement.kind === 'try') yield* placedAt(statement.body, path);
  if ('branches' in statement)
    for (const [index, branch] of statement.branches.entries()) yield* placedAt(branch, `${path}.${index}`);
}

function statementsOf(history: History, path: string): Placed[] {
  return [...placedIn(history.jobOf(path).program.statements, rootOf(path))];
}

/** Whether `path` is in the statement `first`, or in a later one of the same function. */
function isAtOrAfter(path: string, first: string): boolean {
  const start = first.lastIndexOf('/') + 1;
  return path.startsWith(first.slice(0, start)) && parseInt(path.slice(start)) >= parseInt(first.slice(start));
}

function mayFollowCut(history: History, path: string): boolean {
  const hasCompensated = history.attemptsOf(rootOf(path)).some((attempt) => isUndo(attempt.path));
  return statementsOf(history, path).some(({ path: race, statement }) => {
    if (statement.kind !== 'race' || !isAtOrAfter(path, race)) return false;
    const sleep = describe(statement.branches.findIndex(({ kind }) => kind === 'sleep'));
    return hasCompensated || history.all('value-seen').some((seen) => seen.path === race && seen.value === sleep);
  });
}

/**
 * A sleep that has lost a race stays unfinished, so all later steps are concurrent with it. A caught failure then moves
 * the cut before the steps that follow both.
 */
function followsSleepAndCatch(history: History, path: string): boolean {
  const earlier = statementsOf(history, path).filter((one) => isAtOrAfter(path, one.path));
  const hasSleepLost = earlier.some(({ path: race, statement }) => {
    if (statement.kind !== 'race') return false;
    const sleep = describe(statement.branches.findIndex(({ kind }) => kind === 'sleep'));
    return history.all('value-seen').some((seen) => seen.path === race && seen.value !== sleep);
  });
  const hasFailedIn = (body: string): boolean =>
    history.attempts.some((one) => one.outcome !== 'returned' && `${one.path}/`.replace(/\./g, '/').startsWith(body));
  const hasCaught = ({ path: own, statement }: Placed): boolean =>
    statement.kind === 'try' && hasFailedIn(`${own}/`.replace(/\./g, '/'));
  return hasSleepLost && earlier.some(hasCaught);
}

/** Whether the work is the harmless entrant of a race, and a retry may repeat it with a new key. */
export function mayRaceAgain(history: History, path: string): boolean {
  const isEntrant = statementsOf(history, path).some(
    ({ path: race, statement }) => statement.kind === 'race' && path.startsWith(`${race}.`),
  );
  return isEntrant && mayFollowCut(history, path);
}

/** Whether a race can have put a call after the cut. `name` is the call's name in the refusal of a retry of `run`. */
export function followsRace(history: History, run: string, name: string): boolean {
  return pathsOf(history, run, name).some((path) => mayFollowCut(history, path) || followsSleepAndCatch(history, path));
}

/** The paths that a name in a refusal can mean. Most calls have their path as their name. */
function pathsOf(history: History, run: string, name: string): string[] {
  const own = name.replace(/^.* > /, '');
  if (own.startsWith(`${run}/`)) return [own];
  const hasName = ({ statement }: Placed): boolean =>
    statement.kind === 'wait' ? own.includes(statement.signal) : FIXED_NAMES[statement.kind]?.test(own) === true;
  return statementsOf(history, run)
    .filter(hasName)
    .map(({ path }) => path);
}

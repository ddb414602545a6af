// Decides in which column of a finding each statement appears.
//
// The rule: a statement belongs to the operation that caused it, also through other servers. A request that a server or
// sink sent is *nested*, and is named beside its statements. If an operation raced with a nested request of its own, such
// as a webhook, while the other operation had no part, that request takes the other operation's column.
import { isBefore, startOf, type Access, type Work } from '../../access/access.js';
import { changesData, conflicts, isWrite } from '../../access/conflicts.js';
import { hostsOf } from '../../access/wire/exchange.js';
import { CLIENT } from '../../../process/inline-client/servers-scenario.js';
import { isRace, type TrialRun } from '../trials/trial.js';

export interface Column {
  readonly title: string;
  /** The request that the title names. */
  readonly work: Work | undefined;
  readonly accesses: readonly Access[];
}

export interface Layout {
  readonly columns: readonly Column[];
  /** Has a sentence if a nested request has taken an operation's column. */
  readonly notes: readonly string[];
}

/** Whether the statement comes from a job or background work, including a poller that `setup` started. */
export function isBackground({ work }: Access, { startMs }: TrialRun): boolean {
  return work.node !== CLIENT && (work.kind !== 'request' || work.started.atUs < startMs * 1000);
}

export function changesAny({ touches }: Access, tables: ReadonlySet<string>): boolean {
  return touches.some((touch) => changesData(touch) && tables.has(touch.name));
}

export function usesAny({ touches }: Access, tables: ReadonlySet<string>): boolean {
  return touches.some(({ name }) => tables.has(name));
}

/** For example `POST /webhook from bank`. Undefined unless the work is a nested request. */
export function nestedNameOf({ label, connection }: Work): string | undefined {
  const sender = connection === undefined ? CLIENT : hostsOf(connection).client;
  if (sender === CLIENT) return undefined;
  // The label of a message that is not HTTP names its sender already.
  return label.endsWith(` from ${sender}`) ? label : `${label} from ${sender}`;
}

/**
 * One column for each operation, unless a callback takes the column of an operation that had no part in the race. An operation
 * has a part if it changed one of `tables`, or made a write that conflicts with the callback.
 * @param tables The tables in which the trial left wrong rows.
 */
export function layoutOf(run: TrialRun, tables: ReadonlySet<string>, accesses: readonly Access[]): Layout {
  const columns = byOperation(run, accesses);
  if (!isRace(run.trial) || tables.size === 0 || columns.length > 2) return { columns, notes: [] };
  for (const [slot, own] of columns.entries()) {
    const callback = racingCallbackOf(own.accesses.filter((access) => usesAny(access, tables)));
    const ofCallback = own.accesses.filter(({ work }) => work === callback);
    const hasPart = (access: Access): boolean =>
      isWrite(access) &&
      access.reply?.isEmpty !== true &&
      (changesAny(access, tables) || ofCallback.some((other) => conflicts(access, other)));
    if (callback === undefined || columns[1 - slot]?.accesses.some(hasPart) !== false) continue;
    return {
      columns: [
        { ...own, accesses: own.accesses.filter(({ work }) => work !== callback) },
        { title: `${nestedNameOf(callback)} on ${callback.node}`, work: callback, accesses: ofCallback },
      ],
      notes: [
        `The race is between one operation and the ${nestedNameOf(callback)} that it caused. The other operation changed none of these rows, and is not shown.`,
      ],
    };
  }
  return { columns, notes: [] };
}

/**
 * Assigns each statement to an operation by the time at which its root started (see `rootOf`). If the operations started together,
 * the first column gets the request that sent the first statement, and the titles name no operation.
 */
function byOperation(run: TrialRun, accesses: readonly Access[]): readonly Column[] {
  const { spans, trial } = run;
  const firstRoot = rootOfFirstRequest(accesses, run);
  const isLate = (root: Work): boolean => root.started.atUs >= (spans[1]?.startMs ?? Infinity) * 1000;
  const roots = new Set(accesses.filter((one) => !isBackground(one, run)).map(({ work }) => rootOf(work, run)));
  // A hold can meet a poller's statement, and so start the second operation before the first request has arrived.
  const areTogether = trial.startsTogether === true || (roots.size > 1 && roots.values().every(isLate));
  const slotOf = ({ work }: Access): number => {
    const root = rootOf(work, run);
    if (areTogether) return Number(root !== firstRoot);
    return spans.findLastIndex(({ startMs }, slot) => slot === 0 || root.started.atUs >= startMs * 1000);
  };
  return spans.map((_, slot) => {
    const own = accesses.filter((access) => slotOf(access) === slot);
    const requests = own.filter(({ work }) => work.kind === 'request');
    const root = rootOfFirstRequest(requests, run);
    // Background work can send a request too. That is not the operation's.
    const work = root !== undefined && nestedNameOf(root) === undefined ? root : undefined;
    const parts = [areTogether ? '' : trial.operations[slot], work && `${work.label} on ${work.node}`];
    return { title: parts.filter(Boolean).join(': '), work, accesses: own };
  });
}

function rootOfFirstRequest(accesses: readonly Access[], run: TrialRun): Work | undefined {
  const first = accesses.find((access) => !isBackground(access, run));
  return first && rootOf(first.work, run);
}

/** The first request of the trial in the chain that led to this work. */
function rootOf(work: Work, run: TrialRun): Work {
  const { parent } = work;
  return parent === undefined || parent.started.atUs < run.startMs * 1000 ? work : rootOf(parent, run);
}

/**
 * Finds a *callback*, which is a nested request that outlasted its sender's own request, as a webhook does. It must have run a
 * statement before a conflicting statement of the operation that caused it.
 */
function racingCallbackOf(accesses: readonly Access[]): Work | undefined {
  const isOvertaking = (early: Access): boolean =>
    accesses.some(
      (late) => late.work !== early.work && isBefore(startOf(early), startOf(late)) && conflicts(early, late),
    );
  return accesses.find((access) => isCallback(access.work) && isOvertaking(access))?.work;
}

function isCallback(work: Work): boolean {
  const { parent, ended } = work;
  return parent !== undefined && (isBefore(parent.ended, ended) || isCallback(parent));
}

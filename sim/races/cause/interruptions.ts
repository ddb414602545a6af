// Proves that a failure needs a request to be interrupted: others run while it waits for a statement or an I/O call. That also
// explains races in memory, in which no two statements conflict, and races among three requests. See decision 0156.
//
// The rule: the requests take turns, and a hold lets others in. The hold is a cause if the run passes when the same message
// waits just as long, but nobody gets in. The requests must also pass one at a time, or else their order would be the cause.
import { holdMessage } from '../../faults/kinds/database.js';
import type { PlannedFault } from '../../faults/plan.js';
import { firstOf, itemAt } from '../../../runtime/collections/lists.js';
import type { Access, AccessLog, Work } from '../access/access.js';
import { isSameTrigger, type Message } from '../ordering/messages.js';
import { largestBatchOf } from '../search/timeline.js';
import { ioTrialsOf } from '../search/trials.js';
import { periodOf, type Trial, type Trials } from './trials.js';

/** A request that waited, and the requests that ran meanwhile. */
export interface Interruption {
  /** The statement or I/O call for which it waited. */
  readonly held: Access;
  readonly meanwhile: readonly Work[];
}

/** A failing run, and its interruptions in the order in which they started. It needs each of them. */
export interface InterruptionProof {
  readonly failing: Trial;
  /** The log that has the held accesses. */
  readonly log: AccessLog;
  readonly interruptions: readonly Interruption[];
}

/** A hold of a run, with the access whose message or reply it held. */
interface Hold {
  readonly fault: PlannedFault;
  readonly log: AccessLog;
  readonly access: Access;
  readonly isReply: boolean;
}

/** How many holds are tried to reproduce a failure that a random seed has found. */
const GUESSES_MAX = 24;
/** A batch of n requests has 2n orders: each rotation, forwards and in reverse. For three requests, those are all permutations. */
const ORDERS_MAX = 8;

/** Tests the holds of a failing run. Returns undefined unless the run has only holds, and needs them all. */
export function proveInterruptions(trials: Trials, failing: Trial): InterruptionProof | undefined {
  const { plan } = failing;
  const started = plan.faults.filter(({ name }) => failing.faults.has(name));
  const holds = started.flatMap((fault) => holdOf(failing, fault) ?? []);
  if (plan.processes?.order === undefined || holds.length === 0 || holds.length < started.length) return undefined;
  const { log } = firstOf(holds);
  const interruptions = holds.map((hold) => ({ held: hold.access, meanwhile: requestsDuring(failing, hold) }));
  if (holds.some((hold) => hold.log !== log) || interruptions.some(({ meanwhile }) => meanwhile.length === 0))
    return undefined;
  const serial = trials.run({ ...plan, faults: [] });
  if (serial?.outcome !== 'passes') return undefined;
  const isProven = holds.every((_, index) => isNeeded(trials, failing, holds, index)) && passesSerially(trials, serial);
  return isProven ? { failing, log, interruptions } : undefined;
}

/**
 * Looks for one hold at an I/O call that gives the same failure as the original run. The search for races ranks the calls.
 * @param isPlausible Whether the original run was interrupted at the same place.
 */
export function findInterruption(
  trials: Trials,
  isPlausible: (held: Access) => boolean,
): InterruptionProof | undefined {
  const { processes } = trials.original.plan;
  const { holdsFiles } = trials.searchOptions;
  const serial = [0, 1].flatMap((order) => {
    const routing = {
      order,
      ...(holdsFiles && { holdsFiles }),
      ...(processes?.replicas && { replicas: processes.replicas }),
    };
    const trial = trials.run({ faults: [], processes: { ...routing, seedOffset: processes?.seedOffset ?? 0 } });
    return trial?.outcome === 'passes' ? { plan: trial.plan, routing, ...trial.observed } : [];
  });
  if (serial.length < 2) return undefined;
  for (const { faults, routing } of ioTrialsOf(serial, trials.searchOptions).slice(0, GUESSES_MAX)) {
    const plan = faults && { faults, processes: { ...firstOf(serial).plan.processes, ...routing } };
    if (plan === undefined || trials.run(plan)?.outcome !== 'fails') continue;
    const failing = trials.withLines(plan);
    const proof = failing && proveInterruptions(trials, failing);
    if (proof?.interruptions.every(({ held }) => isPlausible(held))) return proof;
  }
  return undefined;
}

function holdOf(trial: Trial, fault: PlannedFault): Hold | undefined {
  const message = trial.messages.find(({ at }) => isSameTrigger(at, fault.at));
  if (fault.fault !== holdMessage.name || message === undefined) return undefined;
  const isReply = message.type === 'socket:response';
  for (const log of [trial.order.log, trial.io]) {
    const access = log.accesses.find((one) => carries(message, one, isReply));
    if (access?.work.kind === 'request') return { fault, log, access, isReply };
  }
  return undefined;
}

function carries(message: Message, { connection, sent, reply }: Access, isReply: boolean): boolean {
  if (message.connection !== connection || (message.type === 'socket:response') !== isReply) return false;
  return message.atUs === (isReply ? reply?.sent : sent)?.atUs;
}

/** The other requests that started during a hold, or went on during it. */
function requestsDuring(trial: Trial, { fault, log, access }: Hold): readonly Work[] {
  const { startUs, endUs } = periodOf(trial, fault.name);
  const isDuring = (atUs = -1): boolean => startUs <= atUs && atUs < endUs;
  const isActive = (work: Work): boolean =>
    isDuring(work.started.atUs) ||
    isDuring(work.ended?.atUs) ||
    log.accesses.some((one) => one.work.id === work.id && isDuring(one.sent.atUs));
  const fromClients = log.works.filter(({ connection }) => trial.clientConnections.has(connection));
  const own = new Set([access.work.id, access.work.parent?.id]);
  return fromClients.filter((work) => !own.has(work.id) && isActive(work));
}

/** Runs the control of one hold. The later holds are aimed anew, because their messages may get other numbers. */
function isNeeded(trials: Trials, failing: Trial, holds: readonly Hold[], index: number): boolean {
  const tested = alone(failing, itemAt(holds, index).fault);
  const faults = [...holds.slice(0, index).map(({ fault }) => outlasting(fault, tested)), tested];
  let control = trials.run({ ...failing.plan, faults });
  for (const { fault, access, isReply } of holds.slice(index + 1)) {
    if (control?.outcome !== 'passes') break;
    const same = [...control.order.log.accesses, ...control.io.accesses].find(({ id }) => id === access.id);
    const message = same && control.messages.find((one) => carries(one, same, isReply));
    if (message !== undefined)
      control = trials.run({ ...control.plan, faults: [...control.plan.faults, { ...fault, at: message.at }] });
  }
  return control?.outcome === 'passes';
}

/** A hold of the same length, during which no request gets a turn. */
function alone(failing: Trial, fault: PlannedFault): PlannedFault {
  const { startUs, endUs } = periodOf(failing, fault.name);
  const forMs = Math.max(1, Math.round((endUs - startUs) / 1000));
  return { ...fault, forMs, params: { aloneMs: forMs } };
}

/** An earlier hold that ended when the later one started would let its request run meanwhile. So it now lasts longer. */
function outlasting(earlier: PlannedFault, later: PlannedFault): PlannedFault {
  const { until, ...params } = earlier.params ?? {};
  return until === undefined ? earlier : { ...earlier, params, forMs: (earlier.forMs ?? 0) + (later.forMs ?? 0) };
}

/** An `order` permutes a whole batch, so the requests that took no part in the interruption count too. */
function passesSerially(trials: Trials, { plan: { processes }, observed }: Trial): boolean {
  const size = largestBatchOf(observed.activities, trials.searchOptions.clients);
  const orders = Array.from({ length: size > 2 ? Math.min(2 * size, ORDERS_MAX) : 2 }, (_, order) => order);
  return orders.every((order) => trials.run({ faults: [], processes: { ...processes, order } })?.outcome === 'passes');
}

import { openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { nodeOf } from '../../../runtime/actor/address.js';
import { clockType, decode } from '../../model/run/records.js';
import type { RunnerRequest } from '../../model/worker-messages.js';
import { observe } from '../../observations.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import type { LeaderWith } from '../base-state.js';
import type { DispatcherContext } from '../messages.js';
import type { KnownWorker, Roster } from './roster.js';

/*
 * A worker's announcement (its registration in the store) outlives the worker by up to one lease, and the store extends
 * leases after a restart or failover. So the dispatcher assigns runs only to workers that have just responded to a
 * probe. It sends probes only while it has work. A member responds once for all of its remote workers, and withdraws
 * the slots of those that have stopped polling.
 */

export const CLOCKS_MIRROR = 'clocks';

/** A probe response is trusted for this long. */
const TRUST_MS = 50;
/** A worker is probed again after this long, so that a busy dispatcher never waits for a response. */
const REFRESH_MS = TRUST_MS / 2;
/** After a new probe is sent, a live worker has this long to respond before it stops counting as alive. */
const IN_FLIGHT_TRUST_MS = 150;
/** After this long, a probe is sent again. A later response would not prove that the worker is still alive. */
const PROBE_TIMEOUT_MS = 500;
/** Assignments wait at most this long for probe responses. Otherwise the fastest responder would get all the runs. */
const HOLD_MS = 40;
/**
 * A worker that ignores probes counts as alive after its node has published its clock this many times. One write is not
 * enough, because it may have been made before the probe.
 */
const CLOCK_WRITES_NEEDED = 2;

/** What the dispatcher knows about whether one worker is alive. Times are monotonic. */
interface WorkerContact {
  /** The worker session that was last confirmed to be alive, or '' for none. */
  session: string;
  readonly answeredMs: number;
  trustedUntilMs: number;
  probe: { readonly probeId: string; readonly sentMs: number } | null;
  /** Counts the periodic clock writes of one incarnation of the node, while this session did not respond. */
  clockWrites: { readonly session: string; readonly incarnation: number; readonly count: number } | null;
}

export interface Liveness {
  /** The liveness of each worker, by the address that is probed. */
  readonly contacts: Map<string, WorkerContact>;
  /** Assignments wait for these workers to respond, until `holdUntilMs` (monotonic) at the latest. */
  readonly awaited: Set<string>;
  holdUntilMs: number;
}

type State = LeaderWith<{ readonly roster: Roster; readonly liveness: Liveness }>;

export function newLiveness(): Liveness {
  return { contacts: new Map(), awaited: new Set(), holdUntilMs: -Infinity };
}

/** Whether this worker may be assigned work now. */
export function isLive(context: DispatcherContext, state: State, { probed }: Pick<KnownWorker, 'probed'>): boolean {
  const contact = state.leadership.liveness.contacts.get(probed.address);
  if (contact?.session !== probed.session) return false;
  // This node's worker is alive as long as the dispatcher is.
  return nodeOf(probed.address) === context.node || context.nowMs() <= contact.trustedUntilMs;
}

/** Call before assigning. Sends probes where needed. Returns how long to wait for responses, or 0 to proceed. */
export function probeWorkers(context: DispatcherContext, state: State): number {
  const { liveness, roster } = state.leadership;
  const nowMs = context.nowMs();
  for (const [address, probed] of roster.probed) {
    const contact = contactOf(liveness, address);
    if (contact.probe !== null || nowMs - contact.answeredMs < REFRESH_MS) continue;
    const isTrusted = isLive(context, state, { probed });
    if (isTrusted && nodeOf(address) === context.node) continue;
    sendProbe(context, address, contact);
    if (isTrusted) contact.trustedUntilMs = nowMs + IN_FLIGHT_TRUST_MS;
    else holdFor(liveness, address, nowMs);
  }
  return Math.max(0, Math.ceil(liveness.holdUntilMs - nowMs));
}

function contactOf({ contacts }: Liveness, address: string): WorkerContact {
  const known = contacts.get(address);
  if (known !== undefined) return known;
  const contact = { session: '', answeredMs: -Infinity, trustedUntilMs: -Infinity, probe: null, clockWrites: null };
  contacts.set(address, contact);
  return contact;
}

/**
 * Delays all assignments by up to `HOLD_MS`, so that this worker can respond to its probe. Delays are never extended
 * and never back to back, so slow workers cannot stall the dispatcher.
 */
function holdFor(liveness: Liveness, address: string, nowMs: number): void {
  if (nowMs >= liveness.holdUntilMs + TRUST_MS - HOLD_MS) {
    liveness.holdUntilMs = nowMs + HOLD_MS;
    liveness.awaited.clear();
  }
  if (nowMs < liveness.holdUntilMs) liveness.awaited.add(address);
}

function sendProbe(context: DispatcherContext, address: string, contact: WorkerContact): void {
  const probeId = context.uniqueId();
  contact.probe = { probeId, sentMs: context.nowMs() };
  // This can be sent before the disk is synced, because a probe neither reports nor changes any state.
  context.send(address, { type: 'probe', probeId } satisfies RunnerRequest, { beforeDurable: true });
}

export function probeAnswered(context: DispatcherContext, state: State, probeId: string, session: string): void {
  const { liveness } = state.leadership;
  const address = context.sender;
  const contact = liveness.contacts.get(address);
  if (contact?.probe?.probeId !== probeId) return;
  const nowMs = context.nowMs();
  if (nowMs - contact.probe.sentMs > PROBE_TIMEOUT_MS) return sendProbe(context, address, contact);
  const trustedUntilMs = nowMs + TRUST_MS;
  liveness.contacts.set(address, { session, answeredMs: nowMs, trustedUntilMs, probe: null, clockWrites: null });
  if (liveness.awaited.delete(address) && liveness.awaited.size === 0) {
    liveness.holdUntilMs = Math.min(liveness.holdUntilMs, nowMs);
  }
}

/** Call periodically. Repeats unanswered probes and forgets workers that have left. */
export function repeatProbes(context: DispatcherContext, { store, leadership: { roster, liveness } }: State): void {
  for (const [address, contact] of liveness.contacts) {
    if (!roster.probed.has(address)) liveness.contacts.delete(address);
    else if (contact.probe !== null && context.nowMs() - contact.probe.sentMs > PROBE_TIMEOUT_MS) {
      sendProbe(context, address, contact);
      if (!store.mirrors.has(CLOCKS_MIRROR)) openMirror(context, store, CLOCKS_MIRROR, KEYS.clocks);
    }
  }
}

/**
 * A worker may be able to reach the store but not the dispatcher. Such a worker is still assigned runs, because its
 * node proves that it is alive by publishing its clock in the store.
 */
export function clocksChanged(context: DispatcherContext, state: State, changes: readonly Change[]): void {
  const { liveness, roster } = state.leadership;
  for (const change of changes) {
    const incarnation = periodicWriterOf(change);
    if (incarnation === undefined) continue;
    const node = lastPartOf(change.key);
    for (const { address, session } of roster.probed.values()) {
      const contact = liveness.contacts.get(address);
      if (nodeOf(address) !== node || !contact?.probe) continue;
      const earlier = contact.clockWrites;
      const count = earlier?.session === session && earlier.incarnation === incarnation ? earlier.count + 1 : 1;
      contact.clockWrites = { session, incarnation, count };
      if (count < CLOCK_WRITES_NEEDED) continue;
      if (count === CLOCK_WRITES_NEEDED) observe(context, { type: 'worker-unreachable', worker: node });
      contact.session = session;
      contact.trustedUntilMs = context.nowMs() + 1.5 * state.options.clockEveryMs;
    }
  }
}

/**
 * Returns the incarnation that made a periodic clock write, or undefined for any other change. A node also publishes
 * its clock whenever it starts, while the announcement of its dead worker may still be stored.
 */
function periodicWriterOf({ before, after }: Change): number | undefined {
  if (before === undefined || after === undefined || decode(clockType, before) === undefined) return undefined;
  return decode(clockType, after)?.value.incarnation;
}

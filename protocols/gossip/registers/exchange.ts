import { actorPathOf, addressOf, nodeOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import { plainSizeBytes } from '../../store/index.js';
import { countUpdates, queueUpdate, takeUpdates } from '../dissemination.js';
import { observe } from '../observations.js';
import { choosePeers } from '../peers.js';
import { retransmitLimit } from '../timing.js';
import { READING_MAX } from './clock.js';
import type { Exchange, ExchangeContext } from './exchange-state.js';
import { heardEraOf, isFresh, recordEra, presentEra } from './freshness.js';
import type { ExchangeMessage, RegisterInTransit } from './messages.js';
import { compareVersions, isConflict, mergeRegisters, registerOfSiblings, type Register } from './register.js';
import {
  startBatch,
  cellOf,
  changedSince,
  endBatch,
  mergeInBatch,
  storedForm,
  type Batch,
  type Change,
} from './replica.js';
import { validateSiblings } from './siblings.js';
import { deletedForMs, isCollectable, trackTombstone } from './tombstones.js';

type Received<K extends ExchangeMessage['type']> = Extract<ExchangeMessage, { type: K }>;

/** The approximate size limit of the registers in one message. */
const MESSAGE_BYTES_MAX = 262_144;
/** The maximum number of keys queued for pushing. Anti-entropy delivers the rest. */
const QUEUED_KEYS_MAX = 4096;

/**
 * A replica processes at most this many registers from one message. The limit is twice `registersPerMessage`, because
 * senders may exceed that option to avoid splitting a revision.
 */
function entriesMax({ options }: Exchange): number {
  return options.registersPerMessage * 2;
}

function send(context: ExchangeContext, to: AnyAddress, message: ExchangeMessage): void {
  context.send(to, message);
}

const NO_AGES: ReadonlyMap<string, number> = new Map();

/**
 * Ends a batch, stores its changes and queues them to be pushed to peers. `ageOf` holds the ages of the tombstones
 * received from peers.
 */
export function commitBatch(
  context: ExchangeContext,
  exchange: Exchange,
  batch: Batch,
  ageOf: ReadonlyMap<string, number> = NO_AGES,
): Change[] {
  const changes = endBatch(exchange.replica, batch);
  for (const { after } of changes) {
    context.storage.put(cellOf(after.register.key), storedForm(after));
    trackTombstone(context, exchange, after.register, ageOf.get(after.register.key) ?? 0);
    if (countUpdates(exchange.news) < QUEUED_KEYS_MAX)
      queueUpdate(exchange.news, after.register.key, after.register.key);
  }
  if (changes.length > 0 && !context.hasTimer('spread')) {
    // Wait a tenth of the gossip interval, so that writes made close together are sent in one message without much
    // delay.
    context.setTimer('spread', Math.max(1, Math.floor(exchange.options.gossipIntervalMs / 10)), { type: 'spread-due' });
  }
  return changes;
}

/**
 * At startup, a replica reports this many of its latest writes as `register-recovered`. A crash can happen after a
 * write reaches the disk but before it is reported. This number is large enough to cover those writes.
 */
const RECOVERED_OBSERVED_MAX = 256;

/** Emits observations for the latest changes on disk, in case a crash lost the original ones. */
export function observeRecovered(context: ExchangeContext, { replica }: Exchange): void {
  for (const { key } of replica.changeLog.slice(-RECOVERED_OBSERVED_MAX)) {
    const held = replica.held.get(key);
    if (held === undefined || held.register.siblings !== undefined) continue;
    const { counter, writer, deleted } = held.register;
    observe(context, { type: 'register-recovered', key, counter, writer, deleted, revision: held.modRevision });
  }
}

/**
 * Pushes recently changed registers to random peers. Each is sent a number of times that grows with the logarithm of
 * the group size.
 */
export function onSpreadDue(context: ExchangeContext, exchange: Exchange): void {
  const { gossipFanout, gossipIntervalMs, registersPerMessage, retransmitMultiplier } = exchange.options;
  const limit = retransmitLimit(retransmitMultiplier, exchange.peers.all.length + 1);
  const most = context.faultPoint('gossip.register-of-one') ? 1 : registersPerMessage;
  const fanout = context.faultPoint('gossip.keep-news') ? 0 : gossipFanout;
  for (const peer of choosePeers(exchange.peers.reachable, fanout, context.random('spread'))) {
    const entries = packed(context, exchange, takeUpdates(exchange.news, most, limit)).entries;
    if (entries.length > 0) push(context, exchange, peer, entries);
  }
  if (countUpdates(exchange.news) > 0 && exchange.peers.reachable.length > 0) {
    context.setTimer('spread', gossipIntervalMs, { type: 'spread-due' });
  }
}

function push(context: ExchangeContext, exchange: Exchange, peer: NodeId, entries: readonly RegisterInTransit[]): void {
  const [era, heardEra] = [presentEra(context, exchange), heardEraOf(exchange, peer)];
  send(context, replicaAt(context, peer), { type: 'registers', era, heardEra, entries });
}

/**
 * Merges the registers that a peer has pushed, if the message is known to be recent. Otherwise fetches the current
 * versions of those registers from the peer instead.
 */
export function onRegisters(
  context: ExchangeContext,
  exchange: Exchange,
  { era, heardEra, entries }: Received<'registers'>,
): Change[] {
  recordEra(context, exchange, era);
  if (isFresh(context, exchange, heardEra)) return mergeEntries(context, exchange, entries);
  refetch(context, exchange, entries);
  return [];
}

/**
 * Handles pushed registers that may be too old to merge safely. Asks the sender for their current versions, but only
 * for registers that would change this replica. If the response is also too old, it is dropped. Anti-entropy then
 * delivers the registers later.
 */
function refetch(context: ExchangeContext, exchange: Exchange, entries: readonly RegisterInTransit[]): void {
  const { held } = exchange.replica;
  const keys = new Set<string>();
  for (const entry of entries.slice(0, entriesMax(exchange))) {
    if (!isAdmissible(context, exchange, entry) || isPast(exchange, entry)) continue;
    const { key } = entry.register;
    const mine = held.get(key)?.register;
    if (mergeRegisters(mine, ownForm(entry.register)) !== mine) keys.add(key);
  }
  if (keys.size === 0) return;
  // This fetch is not part of anti-entropy, so it must not move the peer's sync cursor. The response echoes these
  // fields, and zeros leave the cursor unchanged.
  const nowhere = { sinceRevision: 0, uptoRevision: 0, more: false };
  const era = presentEra(context, exchange);
  send(context, context.sender, { type: 'sync-fetch', era, ...nowhere, keys: [...keys] });
}

/** Whether an entry is within all limits. Emits `register-refused` if not. */
function isAdmissible(context: ExchangeContext, exchange: Exchange, entry: RegisterInTransit): boolean {
  const refusal = validateRegister(exchange, entry.register) ?? validateIncoming(entry);
  if (refusal === undefined) return true;
  observe(context, { type: 'register-refused', key: entry.register.key.slice(0, 100), reason: refusal });
  return false;
}

/**
 * Whether an entry is an expired tombstone for a key that this replica does not have. If such a tombstone were merged,
 * replicas would pass it back and forth forever.
 */
function isPast({ options, replica }: Exchange, { register, deletedForMs: ageMs }: RegisterInTransit): boolean {
  return !replica.held.has(register.key) && ageMs >= options.registerTombstoneMs && isCollectable(register);
}

function mergeEntries(context: ExchangeContext, exchange: Exchange, entries: readonly RegisterInTransit[]): Change[] {
  const batch = startBatch(exchange.replica, context.wallMs());
  const ageOf = new Map<string, number>();
  for (const entry of entries.slice(0, entriesMax(exchange))) {
    if (!isAdmissible(context, exchange, entry) || isPast(exchange, entry)) continue;
    const { key } = entry.register;
    if (entry.register.deleted) ageOf.set(key, Math.max(entry.deletedForMs, ageOf.get(key) ?? 0));
    mergeEntry(context, exchange, batch, ownForm(entry.register));
  }
  return commitBatch(context, exchange, batch, ageOf);
}

function mergeEntry(context: ExchangeContext, { replica }: Exchange, batch: Batch, theirs: Register): void {
  const mine = replica.held.get(theirs.key)?.register;
  const isTaken = mergeInBatch(replica, batch, theirs);
  if (mine !== undefined && isConflict(mine, theirs)) observeConflict(context, mine, theirs, isTaken);
  const { siblings } = replica.held.get(theirs.key)?.register ?? theirs;
  if (!isTaken) return;
  if (siblings === undefined) observeMerge(context, batch, mine, theirs);
  else observe(context, { type: 'siblings-merged', key: theirs.key, siblings: siblings.siblings.length });
}

/**
 * For a register that keeps concurrent values (siblings), recomputes `value`, `counter` and the other derived fields
 * from `siblings`, instead of trusting the sender. Other registers are returned unchanged.
 */
function ownForm(register: Register): Register {
  return register.siblings === undefined ? register : registerOfSiblings(register.key, register.siblings);
}

function validateIncoming({ register, deletedForMs: ageMs }: RegisterInTransit): string | undefined {
  if (ageMs < 0) return 'the tombstone age is negative';
  return register.siblings === undefined ? undefined : validateSiblings(register.siblings);
}

/** Returns the reason why a register cannot be merged or written, or undefined. */
export function validateRegister(
  exchange: Exchange,
  { key, counter, value }: Pick<Register, 'key' | 'counter' | 'value'>,
): string | undefined {
  const { keyLengthMax, valueBytesMax, registersMax } = exchange.options;
  if (key === '' || key.length > keyLengthMax) return `the key must have 1 to ${keyLengthMax} characters`;
  if (counter < 0 || counter > READING_MAX) return 'the version is out of range';
  if (plainSizeBytes(value) > valueBytesMax) return `the value is larger than ${valueBytesMax} bytes`;
  const isNew = !exchange.replica.held.has(key);
  return isNew && exchange.replica.held.size >= registersMax
    ? `the limit of ${registersMax} registers is reached`
    : undefined;
}

/**
 * Anti-entropy: asks a random peer for its changes. Dead peers are included, because after a partition each side
 * considers the other dead.
 */
export function onRegisterSyncDue(context: ExchangeContext, exchange: Exchange): void {
  const [peer] = choosePeers(exchange.peers.all, 1, context.random('register-sync'));
  if (peer !== undefined) requestSync(context, exchange, peer);
  context.setTimer('register-sync', exchange.options.registerSyncIntervalMs, { type: 'register-sync-due' });
}

function requestSync(context: ExchangeContext, exchange: Exchange, peer: NodeId): void {
  const sinceRevision = exchange.followed.get(peer) ?? 0;
  const era = presentEra(context, exchange);
  send(context, replicaAt(context, peer), { type: 'sync-request', era, sinceRevision });
}

export function onSyncRequest(
  context: ExchangeContext,
  exchange: Exchange,
  { era: theirEra, sinceRevision }: Received<'sync-request'>,
): void {
  recordEra(context, exchange, theirEra);
  const { changed, upto, more } = changedSince(exchange.replica, sinceRevision, exchange.options.registersPerMessage);
  const versions = changed.map(({ register: { key, counter, writer } }) => ({ key, counter, writer }));
  const era = presentEra(context, exchange);
  send(context, context.sender, { type: 'sync-digest', era, sinceRevision, uptoRevision: upto, more, versions });
}

export function onSyncDigest(context: ExchangeContext, exchange: Exchange, digest: Received<'sync-digest'>): void {
  recordEra(context, exchange, digest.era);
  const { held } = exchange.replica;
  const wanted: string[] = [];
  const newerHere: string[] = [];
  for (const theirs of digest.versions) {
    const mine = held.get(theirs.key)?.register;
    const order = mine === undefined ? -1 : compareVersions(mine, theirs);
    if (order < 0) wanted.push(theirs.key);
    if (order > 0) newerHere.push(theirs.key);
  }
  const { entries } = packed(context, exchange, newerHere.slice(0, exchange.options.registersPerMessage));
  if (entries.length > 0) push(context, exchange, nodeOf(context.sender), entries);
  const { sinceRevision, uptoRevision, more } = digest;
  if (wanted.length === 0) return follow(context, exchange, digest);
  const era = presentEra(context, exchange);
  send(context, context.sender, { type: 'sync-fetch', era, sinceRevision, uptoRevision, more, keys: wanted });
}

export function onSyncFetch(context: ExchangeContext, exchange: Exchange, fetch: Received<'sync-fetch'>): void {
  recordEra(context, exchange, fetch.era);
  const { sinceRevision, uptoRevision, more, era: heardEra } = fetch;
  const asked = fetch.keys.slice(0, entriesMax(exchange));
  const { entries, complete: fitted } = packed(context, exchange, asked);
  const complete = fitted && asked.length === fetch.keys.length;
  const eras = { era: presentEra(context, exchange), heardEra };
  send(context, context.sender, {
    type: 'sync-registers',
    ...eras,
    sinceRevision,
    uptoRevision,
    more,
    complete,
    entries,
  });
}

export function onSyncRegisters(
  context: ExchangeContext,
  exchange: Exchange,
  message: Received<'sync-registers'>,
): Change[] {
  recordEra(context, exchange, message.era);
  if (!isFresh(context, exchange, message.heardEra)) return [];
  const changes = mergeEntries(context, exchange, message.entries);
  if (message.complete && message.entries.length <= entriesMax(exchange)) follow(context, exchange, message);
  // The response did not contain all requested registers. Ask again now instead of waiting for the next sync interval.
  // Requiring a change prevents an endless loop of requests.
  else if (changes.length > 0 && exchange.peers.all.includes(nodeOf(context.sender))) {
    requestSync(context, exchange, nodeOf(context.sender));
  }
  return changes;
}

/**
 * Records that this replica has merged all of the sender's changes up to `uptoRevision`, so that the next sync starts
 * there. Requests the next batch if the sender has more.
 */
function follow(
  context: ExchangeContext,
  exchange: Exchange,
  { sinceRevision, uptoRevision, more }: Pick<Received<'sync-digest'>, 'sinceRevision' | 'uptoRevision' | 'more'>,
): void {
  const peer = nodeOf(context.sender);
  const followed = exchange.followed.get(peer) ?? 0;
  // Ignore a response that starts after the last synced revision, because the revisions in between would be skipped.
  if (sinceRevision > followed || !exchange.peers.all.includes(peer)) return;
  // If a peer's revision has gone backwards, the peer has lost its disk, so sync with it from the start.
  const isBehind = uptoRevision < sinceRevision;
  exchange.followed.set(peer, isBehind ? 0 : Math.max(followed, uptoRevision));
  if (more && uptoRevision > followed) requestSync(context, exchange, peer);
}

function replicaAt(context: ExchangeContext, peer: NodeId): AnyAddress {
  return addressOf(peer, actorPathOf(context.self));
}

/** Returns as many of these keys' registers as fit into one message, but at least one. */
function packed(
  context: ExchangeContext,
  exchange: Exchange,
  keys: readonly string[],
): { readonly entries: RegisterInTransit[]; readonly complete: boolean } {
  const entries: RegisterInTransit[] = [];
  let size = 0;
  for (const key of keys) {
    const register = exchange.replica.held.get(key)?.register;
    if (register === undefined) continue;
    size += key.length + plainSizeBytes(register.value);
    if (register.siblings !== undefined) size += plainSizeBytes(register.siblings);
    if (size > MESSAGE_BYTES_MAX && entries.length > 0) return { entries, complete: false };
    entries.push({ register, deletedForMs: deletedForMs(context, exchange, key) });
  }
  return { entries, complete: true };
}

function observeMerge(context: ExchangeContext, batch: Batch, mine: Register | undefined, theirs: Register): void {
  const { key, counter, writer, deleted } = theirs;
  observe(context, {
    type: 'register-merged',
    from: nodeOf(context.sender),
    key,
    counter,
    writer,
    deleted,
    replacedCounter: mine?.counter ?? 0,
    replacedWriter: mine?.writer ?? '',
    revision: batch.revision,
  });
}

function observeConflict(context: ExchangeContext, mine: Register, theirs: Register, isTaken: boolean): void {
  const [kept, dropped] = isTaken ? [theirs, mine] : [mine, theirs];
  observe(context, {
    type: 'conflict-resolved',
    key: mine.key,
    counter: mine.counter,
    kept: kept.writer,
    dropped: dropped.writer,
  });
}

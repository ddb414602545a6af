import { actor } from '../../../runtime/actor/actor.js';
import { addressOf, type Address } from '../../../runtime/actor/address.js';
import type { Context, ReplyTo } from '../../../runtime/actor/context.js';
import type { Message, Plain } from '../../../runtime/schema/data.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { raftMessages, type Applied, type RaftAnswer, type RaftMessageOf, type Role } from '../../raft/index.js';
import type { Store, StoreEntry } from '../../store/index.js';
import { LEASE_STORE_ACTOR, type StoreAnswer, type StoreRequest } from '../messages.js';
import { replicatedLeaseStore } from './machine.js';
import { replicatedLeaseServer } from './server.js';
import type { ReplicaServer } from './state.js';

const stageMessages = messages('stage', { say: { message: t.plain, replyTo: t.plain } });
const playedMessages = combineMessages('played-raft', raftMessages, stageMessages);
type Question = RaftMessageOf<'propose'> | RaftMessageOf<'read'>;
type Heard = { readonly question: Question; readonly replyTo: ReplyTo };

/** A mock Raft actor. It records requests and sends the messages that the test supplies. */
const mockRaft = actor(playedMessages, {
  init: (): Heard[] => [],
  on: {
    subscribe: () => {},
    propose: (context, heard, question) => void heard.push({ question, replyTo: context.replyTo() }),
    read: (context, heard, question) => void heard.push({ question, replyTo: context.replyTo() }),
    say: speak,
  },
});

function speak(
  context: Pick<Context, 'node' | 'send' | 'answer'>,
  _heard: Heard[],
  { message, replyTo }: MessageOf<typeof stageMessages>,
): void {
  const forwarded = message as unknown as Message;
  const store: Address<Message> = addressOf(context.node, LEASE_STORE_ACTOR);
  if (replyTo === null) context.send(store, forwarded);
  else context.answer(replyTo as ReplyTo, forwarded);
}

/**
 * A replicated store server on a mock Raft. The test sees the requests to Raft and decides what is committed and when.
 */
export class IsolatedServer {
  readonly node: HandDrivenNode;
  private readonly machine = replicatedLeaseStore({});
  private readonly replica: Store = this.machine.init();
  private applied = 0;

  constructor(options: object = {}) {
    const params = { extendMs: 0, raftTimeoutMs: 5000, ...options };
    this.node = new HandDrivenNode([
      { name: 'raft', definition: mockRaft, params: null },
      { name: LEASE_STORE_ACTOR, definition: replicatedLeaseServer, params },
    ]);
    this.node.storage.sync();
  }

  get state(): ReplicaServer {
    return this.node.node.stateOf(LEASE_STORE_ACTOR) as ReplicaServer;
  }
  private get heard(): Heard[] {
    return this.node.node.stateOf('raft') as Heard[];
  }
  /** Pending requests to Raft, oldest first. */
  get questions(): readonly Question[] {
    return this.heard.map(({ question }) => question);
  }
  /** The entries that have been proposed but have neither committed nor failed. */
  get proposals(): readonly StoreEntry[] {
    return this.questions.flatMap((one) => (one.type === 'propose' ? [one.command as StoreEntry] : []));
  }

  say(message: RaftAnswer, replyTo: ReplyTo | null = null): void {
    const said = { type: 'say', message: message, replyTo: replyTo } as const;
    this.node.tell('n1/raft', said);
  }
  becomes(role: Role, term: number, leader = role === 'leader' ? 'n1' : ''): void {
    this.say({ type: 'raft-status', role, term, leader, inContact: [] });
  }
  /** Makes the server the confirmed leader of `term`. */
  promoted(term = 1): this {
    this.becomes('leader', term);
    this.confirm();
    return this;
  }

  /** Commits an entry from any proposer. The replica applies it and notifies the server. */
  apply(entry: StoreEntry): Plain {
    const { result, notice } = this.applySilently(entry);
    this.say({ type: 'raft-applied', index: this.applied, notices: notice === undefined ? [] : [notice] });
    return result;
  }
  /** Commits these entries, but delivers the resulting state to the server as a snapshot. */
  restore(...entries: StoreEntry[]): void {
    for (const entry of entries) this.applySilently(entry);
    const summary = this.machine.summary?.(this.replica) ?? null;
    this.say({ type: 'raft-restored', index: this.applied, summary });
  }
  private applySilently(entry: StoreEntry): Applied {
    this.applied += 1;
    return this.machine.apply(this.replica, entry, this.applied);
  }
  /** Commits up to `count` proposals, in order. */
  commit(count = Infinity): void {
    for (const { question, replyTo } of this.take('propose', count)) {
      if (question.type !== 'propose') continue;
      const result = this.apply(question.command as StoreEntry);
      this.say({ type: 'proposed', requestId: question.requestId, index: this.applied, result }, replyTo);
    }
  }
  /** Completes all pending reads. */
  confirm(): void {
    for (const { question, replyTo } of this.take('read')) {
      if (question.type !== 'read') continue;
      const result = this.machine.query(this.replica, question.query);
      this.say({ type: 'read-done', index: this.applied, result }, replyTo);
    }
  }
  /** Fails all pending requests. With `unknown`, a proposal may still take effect. */
  fail(error: 'unavailable' | 'unknown' | 'invalid' = 'unavailable'): void {
    for (const { question, replyTo } of this.take()) {
      const detail = 'no quorum';
      if (question.type === 'read') this.say({ type: 'read-failed', error: 'unavailable', detail }, replyTo);
      else this.say({ type: 'propose-failed', requestId: question.requestId, error, detail }, replyTo);
    }
  }
  /** Removes pending requests so that the test can respond to them late or never. */
  take(type?: Question['type'], count = Infinity): readonly Heard[] {
    const taken = this.heard.filter(({ question }) => type === undefined || question.type === type).slice(0, count);
    this.heard.splice(0, Infinity, ...this.heard.filter((one) => !taken.includes(one)));
    return taken;
  }

  ask(request: StoreRequest): void {
    this.node.tell('n1/lease-store', request);
  }
  /** The responses sent since the last call. */
  answers(): StoreAnswer[] {
    return this.node.sent.splice(0).map(({ message }) => message as StoreAnswer);
  }
  passMs(ms: number): void {
    for (let passed = 0; passed < ms; passed++) this.node.advance(1000);
  }
  /** Commits a lease grant. */
  granted(leaseId: string, ttlMs = 1000): void {
    this.apply({ kind: 'lease-grant', requestId: `grant of ${leaseId}`, ttlMs, leaseId });
  }
}

import { actor } from '../../../runtime/actor/actor.js';
import type { Message, Plain } from '../../../runtime/schema/data.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { combineMessages, messages, t } from '../../../runtime/schema/schema.js';
import { coordinatorAnswers, type CoordinatorAnswer, type CoordinatorRequest } from '../../coordinator/index.js';
import { replicatedStore } from '../../replicated-store/index.js';
import type { Store, StoreCommand } from '../../store/index.js';
import type { LogEntry } from '../log/log.js';
import type { RaftMessage } from '../messages.js';
import { noSessions } from '../sessions/sessions.js';
import { makeSnapshot } from '../snapshots/snapshot.js';
import type { RaftState } from '../state.js';
import { raftCoordinator } from './coordinator.js';
import type { CoordinatorState } from './state.js';

type Answer = CoordinatorAnswer & Record<string, unknown>;
type AnswerOf<T extends CoordinatorAnswer['type']> = Extract<CoordinatorAnswer, { type: T }>;

/** Forwards the test's requests and records the responses. */
const client = actor(
  {
    ...combineMessages('client', messages('client', { say: { message: t.plain }, end: {} }), coordinatorAnswers),
    check: () => undefined,
  },
  {
    init: () => ({ heard: [] as Answer[] }),
    on: {
      say: (context, _, { message }) => context.send(`${context.node}/coordinator`, message as unknown as Message),
      end: (context) => context.stop(context.self),
      ...Object.fromEntries(
        [...coordinatorAnswers.types].map((type) => [
          type,
          (_: unknown, state: { heard: Answer[] }, message: Answer) => void state.heard.push(message),
        ]),
      ),
    },
  },
);

const STEP_MS = 10;
export const ELECTION_TIMEOUT_MS = Object.freeze({ min: 100, max: 200 });
/**
 * How long other nodes wait before they take over an election without a leader. The delay gives priority to a candidate
 * on the Raft leader's node.
 */
export const TAKEOVER_MS = 2 * ELECTION_TIMEOUT_MS.max;

/**
 * The coordinator and Raft actor of n1, with local clients `c1` and `c2`. The test plays n2 and n3, which vote for n1
 * and accept its entries until one of them becomes leader.
 */
export class CoordinatorUnderTest {
  readonly node: HandDrivenNode;
  /** The peers that respond. */
  readonly up = new Set(['n2', 'n3']);
  /** The peers accept no entries beyond this index. */
  takenUpTo = Infinity;
  private played = 0;
  /** If another member is the leader: that member's log and current heartbeat round number. */
  private leading:
    | { readonly leader: string; readonly term: number; readonly log: LogEntry[]; round: number }
    | undefined;

  constructor(options: { readonly [name: string]: Plain } = {}) {
    const timing = { electionTimeoutMs: ELECTION_TIMEOUT_MS, heartbeatMs: 20 };
    const cluster = { members: ['n1', 'n2', 'n3'], stores: [] };
    const actors = raftCoordinator.memberActors('n1', cluster, { ...timing, preVote: false, ...options });
    const clients = ['c1', 'c2'].map((name) => ({ name, definition: client, params: null }));
    this.node = new HandDrivenNode([...actors, ...clients]);
    this.settle();
  }

  get state(): CoordinatorState {
    return this.node.node.stateOf('coordinator') as CoordinatorState;
  }
  get store(): Store {
    return this.raft.replica.machine as Store;
  }
  get raft(): RaftState {
    return this.node.node.stateOf('raft') as RaftState;
  }

  /** Runs until all writes are durable and the peers have responded to every message. */
  settle(): void {
    const { sent, storage } = this.node;
    for (let n = 0; n < 1000; n++) {
      storage.sync();
      const envelope = sent[this.played];
      if (envelope === undefined) return;
      this.played++;
      const member = envelope.to.slice(0, envelope.to.indexOf('/'));
      const answer = this.up.has(member) ? answerOf(envelope.message as RaftMessage, this.takenUpTo) : undefined;
      if (answer !== undefined) this.node.tell('n1/raft', answer, { from: `${member}/raft` });
    }
    throw new Error('the members did not become idle');
  }

  passMs(ms: number): void {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.node.advance(STEP_MS * 1000);
      if (this.leading !== undefined) this.append([]);
      this.settle();
    }
  }

  /** Stops the other leader and waits until n1 is elected. */
  lead(): this {
    this.leading = undefined;
    for (let passed = 0; passed <= 2 * ELECTION_TIMEOUT_MS.max; passed += STEP_MS) {
      if (this.raft.role === 'leader') return this;
      this.passMs(STEP_MS);
    }
    throw new Error(`n1 is a ${this.raft.role}`);
  }

  /** Makes another member the leader. Its log is n1's committed prefix followed by `commands`. */
  follow(leader = 'n2', ...commands: StoreCommand[]): this {
    const term = this.raft.term + 1;
    this.leading = { leader, term, log: this.raft.log.entries.slice(0, this.raft.commit), round: 0 };
    this.applyAll(...commands);
    return this;
  }

  /** Commits these commands through the other leader. */
  applyAll(...commands: StoreCommand[]): void {
    const { log = [], term = 0 } = this.leading ?? {};
    this.append(
      commands.map((command, i) => ({
        term,
        requestId: `${term}-${log.length + i}`,
        command: command,
      })),
    );
    this.settle();
  }

  private append(entries: readonly LogEntry[]): void {
    if (this.leading === undefined) throw new Error('no other member is leader');
    const { leader, term, log } = this.leading;
    const prevIndex = log.length;
    const prevTerm = log.at(-1)?.term ?? 0;
    log.push(...entries);
    const round = this.leading.round++;
    const message = { type: 'append-entries', term, prevIndex, prevTerm, entries, commit: log.length, round } as const;
    this.node.tell('n1/raft', message, { from: `${leader}/raft` });
  }

  /** Installs a snapshot from another leader, made by applying `commands` to an empty store. */
  restore(commands: readonly StoreCommand[], index = 1000): void {
    const term = this.raft.term + 1;
    const store = replicatedStore();
    const machine = store.init();
    commands.forEach((command, i) => store.apply(machine, command, i + 1));
    const replica = { machine, requests: new Map(), sessions: noSessions(), stateHash: 0 };
    const { configuration } = this.raft;
    const place = { index, term, prefixHash: 0, configurationIndex: 0, configuration };
    const { head, image } = makeSnapshot(store, replica, place);
    const message = { type: 'install-snapshot', term, head, offset: 0, data: image, round: 0 } as const;
    this.leading = undefined;
    this.node.tell('n1/raft', message, { from: 'n2/raft' });
    this.settle();
  }

  /** Sends a request as a local client and returns the messages it receives in response. */
  ask(message: CoordinatorRequest, from = 'c1'): Answer[] {
    const before = this.heard(from).length;
    this.node.tell(`n1/${from}`, { type: 'say', message } as Message);
    this.settle();
    return this.heard(from).slice(before);
  }

  /** Terminates a client. */
  end(name: string): void {
    this.node.tell(`n1/${name}`, { type: 'end' });
    this.settle();
  }

  heard(name = 'c1'): Answer[] {
    return (this.node.node.stateOf(name) as { heard: Answer[] } | undefined)?.heard ?? [];
  }
  heardOf<T extends CoordinatorAnswer['type']>(type: T, name = 'c1'): AnswerOf<T>[] {
    return this.heard(name).filter((answer) => answer.type === type) as AnswerOf<T>[];
  }

  /** Delivers a message from another node's coordinator. */
  tell(from: string, message: Message & Record<string, unknown>, correlation = 0): void {
    this.node.tell('n1/coordinator', message, { from: `${from}/coordinator`, correlation });
    this.settle();
  }
  /** Removes and returns the messages of one type that were sent to a remote actor. */
  taken(
    to: string,
    type: string,
  ): { readonly message: Message & Record<string, unknown>; readonly correlation: number }[] {
    const { sent } = this.node;
    const found = sent.filter((envelope) => envelope.to === to && envelope.message.type === type);
    for (const envelope of found) {
      sent.splice(sent.indexOf(envelope), 1);
      this.played--;
    }
    return found.map(({ message, correlation }) => ({
      message: message as Message & Record<string, unknown>,
      correlation,
    }));
  }
  value(key: string): Plain | undefined {
    return this.store.entries.get(key)?.value;
  }
}

function answerOf(message: RaftMessage, takenUpTo: number): RaftMessage | undefined {
  switch (message.type) {
    case 'introduce':
      return { type: 'introduced', disk: message.disk };
    case 'request-vote':
      return { type: 'vote', term: message.term, granted: true };
    case 'append-entries': {
      const { term, prevIndex, entries, round } = message;
      return { type: 'append-accepted', term, index: Math.min(prevIndex + entries.length, takenUpTo), round };
    }
    default:
      return undefined;
  }
}

export function put(key: string, value: Plain, leaseId = ''): StoreCommand {
  return { kind: 'txn', requestId: '', compare: [], then: [{ kind: 'put', key, value, leaseId }], else: [] };
}

import { HandDrivenNode } from '../../runtime/actor/hand-driven-node.fixture.js';
import type { Durable } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import { DurableImage } from '../../runtime/storage/durable-image.js';
import type { StorageWrite } from '../../runtime/storage/storage.js';
import type { Configuration } from './configuration/configuration.js';
import type { AnyStateMachine } from './machine.js';
import type { RaftAnswer, RaftMessage, RaftMessageOf } from './messages.js';
import type { LogEntry } from './log/log.js';
import type { RaftStep } from './narration/steps.js';
import type { RaftObservation } from '../../runtime/observations/raft.js';
import type { RaftParameters } from './parameters.js';
import { raftMember } from './raft.js';
import type { RaftState } from './state.js';

interface Tally {
  total: number;
}

/** A state machine that adds up numbers and returns the sum. */
const tally = {
  init: (): Tally => ({ total: 0 }),
  apply(state: Tally, command: Plain) {
    state.total += Number(command);
    return { result: state.total };
  },
  query: (state: Tally) => state.total,
};

interface Found {
  readonly term: number;
  readonly votedFor: string;
  readonly terms: readonly number[];
  /** The configuration entries, by index. */
  readonly configurations?: { readonly [index: number]: Configuration };
}

/** The writes that were on disk before a restart. */
type Written = readonly StorageWrite[];

/** Creates dummy entries with these terms. */
export function entriesOf(terms: readonly number[]): LogEntry[] {
  return terms.map((term, i) => ({ term, requestId: `r${term}-${i}`, command: i }));
}

/** Parameters for elections as described in the Raft paper, without the extensions from Ongaro's thesis. */
const PAPER_ONLY = Object.freeze({ preVote: false, leaderStickiness: false });

/** Member `n1` of a cluster. The test plays the other members and controls when disk syncs complete. */
export class MemberUnderTest {
  readonly driven: HandDrivenNode;
  /** The next heartbeat round to use in messages to this member. */
  private rounds = 0;

  constructor(
    private readonly members: readonly string[] = ['n1', 'n2', 'n3'],
    private readonly found?: Found | Written,
    private readonly options: Partial<RaftParameters> = {},
    isFollowed = false,
    private readonly machine: AnyStateMachine = tally,
  ) {
    const spec = raftMember(machine, {
      members,
      electionTimeoutMs: { min: 100, max: 200 },
      heartbeatMs: 20,
      ...PAPER_ONLY,
      ...options,
    });
    this.driven = new HandDrivenNode(
      [spec],
      found === undefined
        ? { isFollowed }
        : { isFollowed, found: new Map([['raft', durableOf(found)]]), incarnations: 1 },
    );
    this.sync();
    if (found === undefined) this.becomeKnown(members);
  }

  /** Makes all other members acknowledge this member's disk id. */
  private becomeKnown(members: readonly string[]): void {
    const { disk } = this.state.identity;
    for (const member of members) if (member !== 'n1') this.from(member, { type: 'introduced', disk });
    this.sync();
    this.driven.sent.length = 0;
  }

  /** Returns the member after a crash and restart. The original member must have started with an empty disk. */
  crashed(members = this.members): MemberUnderTest {
    const before = isWritten(this.found) ? this.found : [];
    const written = [...before, ...this.driven.storage.durableWrites()];
    return new MemberUnderTest(members, written, this.options, false, this.machine);
  }

  get state(): RaftState {
    return this.driven.node.stateOf('raft') as RaftState;
  }
  get terms(): number[] {
    return this.state.log.entries.map(({ term }) => term);
  }

  from(member: string, message: RaftMessage): void {
    this.driven.tell('n1/raft', message, { from: `${member}/raft` });
  }

  /** Sends a client request. `answerTo` returns the response. */
  ask(questionId: number, message: RaftMessage): void {
    this.driven.tell('n1/raft', message, { from: 'c1/client', correlation: questionId });
  }
  answerTo(questionId: number): RaftAnswer | undefined {
    return this.driven.sent.find(({ to, correlation }) => to === 'c1/client' && correlation === -questionId)
      ?.message as RaftAnswer | undefined;
  }

  sync(): void {
    this.driven.storage.sync();
  }
  advance(ms: number): void {
    this.driven.advance(ms * 1000);
  }

  /** Removes and returns the messages of one type that were sent to a member. */
  taken<T extends RaftMessage['type']>(member: string, type: T): RaftMessageOf<T>[] {
    const { sent } = this.driven;
    const found = sent.filter((envelope) => envelope.to === `${member}/raft` && envelope.message.type === type);
    for (const envelope of found) sent.splice(sent.indexOf(envelope), 1);
    return found.map(({ message }) => message as RaftMessageOf<T>);
  }
  last<T extends RaftMessage['type']>(member: string, type: T): RaftMessageOf<T> {
    const message = this.taken(member, type).at(-1);
    if (message === undefined) throw new Error(`no ${type} message was sent to ${member}`);
    return message;
  }
  observed<T extends RaftObservation['type']>(type: T): Extract<RaftObservation, { type: T }>[] {
    return this.driven.observed
      .map(({ observation }) => observation as RaftObservation)
      .filter((observation): observation is Extract<RaftObservation, { type: T }> => observation.type === type);
  }

  /** The trace steps emitted since the last call. Empty unless tracing (narration) is enabled. */
  narrated(): RaftStep[] {
    return this.driven.narrated.splice(0).map(({ observation }) => observation as RaftStep);
  }

  /** Starts an election and wins it with the votes of `voters`. */
  lead(voters: readonly string[] = ['n2']): this {
    this.advance(200);
    this.sync();
    for (const voter of voters) this.from(voter, { type: 'vote', term: this.state.term, granted: true });
    this.sync();
    return this;
  }

  /** Delivers an AppendEntries request, by default in a new round. The response is sent after the next sync. */
  append(
    leader: string,
    term: number,
    prev: readonly [number, number],
    terms: readonly number[],
    commit = 0,
    round: number = this.rounds++,
  ): void {
    const [prevIndex, prevTerm] = prev;
    this.from(leader, {
      type: 'append-entries',
      term,
      prevIndex,
      prevTerm,
      entries: entriesOf(terms),
      commit,
      round,
    });
  }

  /** Delivers a successful AppendEntries response, by default for a new round. */
  accept(follower: string, index: number, round: number = this.rounds++): void {
    this.from(follower, { type: 'append-accepted', term: this.state.term, index, round });
  }
}

function isWritten(found: Found | Written | undefined): found is Written {
  return Array.isArray(found);
}

function durableOf(found: Found | Written): Durable {
  if (isWritten(found)) return durableAfter(found);
  const { term, votedFor, terms, configurations = {} } = found;
  return {
    cells: new Map([['hard-state', { term, votedFor }]]),
    log: {
      firstIndex: 1,
      entries: entriesOf(terms).map((entry, i) => withConfiguration(entry, configurations[i + 1])),
    },
    snapshot: undefined,
  };
}

function withConfiguration(entry: LogEntry, configuration: Configuration | undefined): Plain {
  return configuration === undefined ? { ...entry } : { ...entry, command: null, configuration };
}

function durableAfter(writes: Written): Durable {
  const image = new DurableImage();
  for (const write of writes) {
    const problem = write.kind === 'snapshot' ? image.apply({ ...write, file: '' }, write.value) : image.apply(write);
    if (problem !== undefined) throw new Error(problem);
  }
  const durable = image.durableOf('raft');
  if (durable === undefined) throw new Error('raft has written nothing');
  return durable;
}

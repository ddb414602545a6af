import type { RaftMessage, RaftMessageOf } from '../../raft/messages.js';
import { RAFT_ACTOR } from '../../raft/raft.js';
import type { RaftState, Role } from '../../raft/state.js';
import type { CommandContext } from '../../raft/state-machine/definition.js';
import { decode, encode, type Call, type Outcome } from '../../raft/state-machine/requests.js';
import type { TypedMachine } from '../../raft/state-machine/state-machine.js';
import { replicaOfMember } from '../../raft/state-machine/upgrade.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { RequestError, type RequestOptions } from '../../../runtime/node/request-error.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import type { Endpoint } from '../../../runtime/node/transport/peer-table.js';
import { InFlightLimit } from '../../../runtime/node/requests/in-flight-limit.js';
import { checkOptions, REQUEST_OPTIONS } from '../../../runtime/node/requests/options.js';
import {
  FinalRequestError,
  retry,
  retryRead,
  withoutEffect,
  type AttemptOptions,
} from '../../../runtime/node/requests/retry.js';
import { writeOnce, type Write } from '../write-once.js';
import { checkNewPeer, endpointOf, isAddress, isLearnedPeer, listAddress } from './member-address.js';
import { streamNotices } from './notices.js';

/** The options of a command. */
export interface CommandOptions extends RequestOptions {
  /**
   * Calls of one command with the same id take effect once and get the same result, on any member. The group keeps
   * the id for `keepRequestIdsMs`, 24 hours by default. It keeps a result of over 256 bytes only for 10,000 commands.
   * A call with another input is rejected as `invalid`. At most 200 characters. Default: a random id.
   */
  readonly requestId?: string | undefined;
}

/** What one member currently knows about its group. */
export interface GroupStatus {
  readonly role: Role;
  readonly term: number;
  /** Undefined while this member knows no leader. */
  readonly leader: string | undefined;
  readonly voters: readonly string[];
  /** The members that receive the log but do not vote yet. */
  readonly learners: readonly string[];
  /** The index of the last log entry that this member has applied. */
  readonly appliedIndex: number;
  /** The `version` that the whole group has reached. Undefined until this member has the group's state. */
  readonly version: number | undefined;
}

/** The methods that every `raftClient` has. */
export interface GroupMethods<Notice> {
  /** Returns this member's view of the group. It sends no message, so it works without a quorum. */
  status(): GroupStatus;
  /**
   * Yields the notices of the commands that this member applies from now on, in log order. After a crash, the member
   * applies the commands since its last snapshot again. The loop ends when the node stops. It throws a `RequestError` if
   * the signal aborts or notices were missed.
   */
  notices(options?: Pick<RequestOptions, 'signal'>): AsyncIterableIterator<Notice>;
  /**
   * Adds a running node as a learner, and makes it a voter once it has caught up. The group gives all its members the
   * `address`, such as `10.0.0.4:7100`, and stores it. For a member that has moved, the call changes its address.
   * If the call times out, repeat it.
   */
  addMember(node: string, address: string | Endpoint, options?: RequestOptions): Promise<void>;
  /** Adds a running node that is already a peer of every member. */
  addMember(node: string, options?: RequestOptions): Promise<void>;
  /** Removes a voter or learner, which may be down. Waits while the other voters would have no quorum. */
  removeMember(node: string, options?: RequestOptions): Promise<void>;
}

/** The client's method for a command or query: it takes the function's input, and resolves with its result. */
export type Method<F, Options> = F extends (state: never, ...rest: infer Rest) => infer Result
  ? Rest extends readonly []
    ? (input?: undefined, options?: Options) => Promise<Result>
    : undefined extends Rest[0]
      ? (input?: Rest[0], options?: Options) => Promise<Result>
      : (input: Rest[0], options?: Options) => Promise<Result>
  : never;

/** The type of the notices that a command sends. */
export type NoticeOf<F> = F extends (state: never, input: never, ...rest: infer Rest) => unknown
  ? Rest extends readonly [CommandContext<infer Notice>]
    ? Notice
    : never
  : never;

/** The result of `raftClient`: one method for each command and query, and the `GroupMethods`. */
export type RaftClient<M extends TypedMachine> = GroupMethods<NoticeOf<M['commands'][keyof M['commands']]>> & {
  readonly [K in keyof M['commands']]: Method<M['commands'][K], CommandOptions>;
} & { readonly [K in keyof M['queries']]: Method<M['queries'][K], RequestOptions> };

/**
 * Returns a client for the member of `machine` that runs on `node`. Commands and queries are linearizable. A call is
 * retried until its timeout, and a command takes effect at most once. Failures are a `RequestError`.
 * @param name The member's actor name, if you passed one to `raftMember`.
 */
export function raftClient<M extends TypedMachine>(node: RunningNode, machine: M, name = RAFT_ACTOR): RaftClient<M> {
  if (typeof machine?.commands !== 'object') throw new TypeError('raftClient needs the result of stateMachine()');
  // Only the member of a `stateMachine` has the field `upgrade`.
  const isMachineMember = (state: object): boolean => 'upgrade' in state;
  if (!node.signal.aborted && node.stateOf(name, isMachineMember) !== true)
    throw new TypeError(
      `node ${node.node} has no stateMachine named ${name}; add raftMember(machine, …) to its actors`,
    );
  const byName = getOrInsert(membersByNode, node, () => new Map());
  const member = getOrInsert(byName, name, () => new Member(node, name));
  const commands = Object.entries(machine.commands as Record<string, () => unknown>).map(([call, { length }]) => [
    call,
    async (input: unknown, options?: CommandOptions) => {
      if (length < 2 && options === undefined) refuseOptionsAsInput(call, input);
      return member.command(call, input, options);
    },
  ]);
  const queries = Object.keys(machine.queries as object).map((call) => [call, member.query.bind(member, call)]);
  const group: GroupMethods<unknown> = {
    status: () => member.status(),
    notices: (options) => streamNotices(node, name, options?.signal),
    addMember: async (added: string, second?: string | Endpoint | RequestOptions, third?: RequestOptions) =>
      isAddress(second) || third !== undefined
        ? member.add(added, endpointOf(second), third ?? {})
        : member.add(added, undefined, second ?? {}),
    removeMember: (removed, options = {}) => member.remove(removed, options),
  };
  return { ...Object.fromEntries([...commands, ...queries]), ...group } as RaftClient<M>;
}

/** A command without an input would ignore a `requestId` in that place, and would run again on each retry. */
function refuseOptionsAsInput(name: string, input: unknown): void {
  if (typeof input !== 'object' || input === null || !('requestId' in input)) return;
  throw invalid(
    `the options are the second argument: call ${name}(undefined, { requestId }), or ${name}(input, {}) if this is its input`,
  );
}

const REQUEST_ID_LENGTH_MAX = 200;

/** The clients of one member share its limit of calls in flight. */
const membersByNode = new WeakMap<RunningNode, Map<string, Member>>();

type Reply = RaftMessageOf<'proposed' | 'propose-failed' | 'read-done' | 'read-failed'>;

/** Sends requests to the Raft actor on one node. */
class Member {
  readonly #limit = new InFlightLimit();

  constructor(
    private readonly node: RunningNode,
    private readonly actor: string,
  ) {}

  status(): GroupStatus {
    const status = this.node.stateOf(this.actor, statusOf);
    if (status !== undefined && !this.node.signal.aborted) return status;
    throw new RequestError('stopped', (this.node.signal.reason as Error).message, false);
  }

  /** Proposes a command, and retries with the same request id until it has a result or the call fails. */
  async command(name: string, input: unknown, options: CommandOptions = {}): Promise<unknown> {
    checkOptions(name, options, ['requestId', ...REQUEST_OPTIONS]);
    const { requestId: id = crypto.randomUUID() } = options;
    if (typeof id !== 'string' || id === '' || id.length > REQUEST_ID_LENGTH_MAX)
      throw invalid(`requestId must be a string of 1 to ${REQUEST_ID_LENGTH_MAX} characters`);
    const call = callOf(name, input);
    const requestId = `${name}:${id}`;
    const marked: Call = options.requestId === undefined ? call : { ...call, hasCallerId: true };
    const write: Write<RaftMessage, Outcome> = {
      prepare: () => {
        const after = this.node.stateOf(this.actor, ({ applied }: RaftState) => applied) ?? 0;
        return { type: 'propose', requestId, command: { after, ...marked } };
      },
      send: (request, attempt) =>
        this.#ask(request, attempt, (detail) => detail.replace(JSON.stringify(requestId), () => JSON.stringify(id))),
    };
    const size = { what: name, bytes: estimatedBytes(call) };
    return resultOf(await this.#limit.run(size, options, (timed) => writeOnce(name, timed, write)), 'command');
  }

  async query(name: string, input: unknown, options: RequestOptions = {}): Promise<unknown> {
    checkOptions(name, options, REQUEST_OPTIONS);
    const query = callOf(name, input);
    const send = async (attempt: AttemptOptions): Promise<Outcome> => {
      const read = await this.#ask({ type: 'read', query }, attempt);
      if (read.notReady !== undefined) throw new RequestError('unavailable', read.notReady, false);
      return read;
    };
    const size = { what: name, bytes: estimatedBytes(query) };
    const outcome = await this.#limit.run(size, options, (timed) => retryRead(name, timed, send));
    return resultOf(outcome, 'query');
  }

  /** Takes at least two attempts of `retry`: one adds a learner, and a later one promotes it when it has caught up. */
  async add(added: string, address: Endpoint | undefined, options: RequestOptions): Promise<void> {
    checkOptions('addMember', options, REQUEST_OPTIONS);
    if (address !== undefined) checkNewPeer(this.node, added, address);
    else if (!this.#isKnown(added))
      throw invalid(`${added} is not a peer; pass its address, as in addMember(id, address)`);
    // Another group may have learned the address, and would drop it when the node leaves that group.
    const isListed = address !== undefined || isLearnedPeer(this.node, added);
    await retry(`addMember(${added})`, options, async (attempt, mayHaveHappened) => {
      if (isListed) await listAddress(this.node, this.actor, added, address, attempt);
      // The address stays, even if the rest of the call fails.
      if (isListed && !mayHaveHappened) throw new RequestError('unavailable', `only the address is stored`, true);
      const { voters, learners } = await this.#currentStatus(attempt);
      const isMember = voters.includes(added) || learners.includes(added);
      // The reply also shows that a changed address is right.
      if (!isMember || (address !== undefined && added !== this.node.node)) await this.#checkFounders(added, attempt);
      await this.#change(isMember ? 'add-voter' : 'add-learner', added, attempt);
      if (!isMember) throw new RequestError('unavailable', `${added} is a learner, and is catching up`, true);
    });
  }

  /**
   * Removes a member. A retry succeeds if an earlier attempt has already removed it. While the remaining voters would
   * have no quorum, as far as this node's connections show, each attempt fails as `unavailable` and is retried.
   */
  async remove(removed: string, options: RequestOptions): Promise<void> {
    checkOptions('removeMember', options, REQUEST_OPTIONS);
    const { node } = this;
    await retry(`removeMember(${removed})`, options, async (attempt, mayHaveHappened) => {
      // A member that has just removed itself can no longer read.
      if (mayHaveHappened && removed === node.node && !this.#isMember()) return;
      const { voters, learners } = await this.#currentStatus(attempt);
      if (![...voters, ...learners].includes(removed)) {
        // Any change of the configuration makes the group forget a node that has failed to join.
        if (isLearnedPeer(node, removed)) return this.#change('remove', removed, attempt);
        // It was removed already, unless the name is a typo.
        if (mayHaveHappened || this.#isKnown(removed)) return;
        throw invalid(`${removed} is not a member; the members are ${[...voters, ...learners].join(', ')}`);
      }
      const remaining = voters.filter((voter) => voter !== removed);
      const down = remaining.filter((voter) => voter !== node.node && !node.isConnectedTo(voter));
      const keepsQuorum = down.length === 0 || down.length < remaining.length / 2;
      if (!keepsQuorum)
        throw new RequestError('unavailable', `the others would have no quorum, because of ${down.join(', ')}`, false);
      await this.#change('remove', removed, attempt);
    });
  }

  #isKnown(id: string): boolean {
    return id === this.node.node || Object.hasOwn(this.node.peers, id);
  }

  #isMember(): boolean {
    const { voters, learners } = this.status();
    return [...voters, ...learners].includes(this.node.node);
  }

  /** The members with which the group was first started. */
  #founders(): readonly string[] {
    return this.node.stateOf(this.actor, ({ parameters }: RaftState) => parameters.members) ?? [];
  }

  /**
   * Returns the status after a linearizable read. A change that is based on a stale view could turn a voter back into a
   * learner.
   */
  async #currentStatus(attempt: AttemptOptions): Promise<GroupStatus> {
    await this.#ask({ type: 'read', query: null }, attempt).catch(withoutEffect);
    return this.status();
  }

  /**
   * Throws unless the new node was started with this group's founders. Otherwise it may have a log of its own, which
   * Raft could mistake for this group's.
   */
  async #checkFounders(added: string, attempt: AttemptOptions): Promise<void> {
    const { members } = await this.node
      .ask(`${added}/${this.actor}`, { type: 'get-founders' }, attempt)
      .catch((error: unknown) => {
        if (!(error instanceof RequestError) || error.code !== 'timeout') return withoutEffect(error);
        const message = `${added} does not respond; check that it is running, and that its address is right`;
        throw new RequestError('unavailable', message, false);
      });
    const theirs = (members as readonly string[]).toSorted().join(', ');
    const ours = this.#founders().toSorted().join(', ');
    if (theirs === ours) return;
    throw invalid(`${added} has members [${theirs}]; start it with members [${ours}] and an empty data directory`);
  }

  async #change(change: 'add-learner' | 'add-voter' | 'remove', node: string, attempt: AttemptOptions): Promise<void> {
    const requestId = crypto.randomUUID();
    const changes = [{ change, node }];
    await this.#ask({ type: 'change-configuration', requestId, changes, transition: 'simple' }, attempt);
  }

  /** @param reword Puts the caller's own names into Raft's error. */
  async #ask(
    request: RaftMessage,
    attempt: AttemptOptions,
    reword = (detail: string): string => detail,
  ): Promise<Outcome> {
    const reply = (await this.node.ask(this.actor, request, attempt)) as Reply;
    if ('result' in reply) return reply.result as Outcome;
    if (reply.error === 'invalid') throw invalid(reword(reply.detail));
    if (reply.reason === 'request-ids-full') throw new FinalRequestError('unavailable', reply.detail, false);
    throw new RequestError('unavailable', reword(this.#explain(reply)), reply.error === 'unknown');
  }

  /** Rewords Raft's error, whose own text is written for clients that can try another member. */
  #explain({ reason, detail }: Exclude<Reply, { result: unknown }>): string {
    const self = this.node.node;
    if (this.node.signal.aborted) return detail;
    if (!this.#isMember()) return `${self} is not a member of the group; add it with addMember() on a member`;
    if (reason !== 'disk-unknown') return detail;
    return `${self} waits for the founders [${this.#founders().join(', ')}] to start, or it has lost its data directory`;
  }
}

function invalid(message: string): RequestError {
  return new RequestError('invalid', message, false);
}

function statusOf(state: RaftState): GroupStatus {
  const { role, term, leader, configuration, applied } = state;
  const { voters, learners } = configuration;
  const version = replicaOfMember(state).agreed?.version;
  return { role, term, leader: leader === '' ? undefined : leader, voters, learners, appliedIndex: applied, version };
}

function callOf(name: string, input: unknown): Call {
  try {
    return { name, ...encode(input, 'input') };
  } catch (error) {
    throw new RequestError('invalid', `${name} was not sent: ${(error as Error).message}`, false, { cause: error });
  }
}

/** Returns a call's result, or throws what its function threw. Before version 15, a command that threw keeps its changes. */
function resultOf(outcome: Outcome, kind: 'command' | 'query'): unknown {
  if (outcome.isDropped === true && outcome.isUndone === true)
    throw new RequestError(
      'failed',
      'the command has already run and thrown, but its large error is no longer stored',
      false,
    );
  if (outcome.isDropped === true)
    throw new RequestError('failed', 'the command has already run, but its large result is no longer stored', true);
  if (outcome.thrown === undefined) return decode(outcome);
  const { message, fields } = outcome.thrown;
  const mayHaveHappened = kind === 'command' && outcome.isUndone !== true;
  throw new RequestError('failed', message, mayHaveHappened, { cause: Object.assign(new Error(message), fields) });
}

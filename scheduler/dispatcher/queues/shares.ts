import { addKey, emptyKeys, removeKey, type SortedKeys } from '../../../protocols/store/index.js';

/*
 * Weighted fair queuing. Within a priority, namespaces take turns. Within a namespace, fairness keys take turns. Within
 * a fairness key, the queue with the oldest run goes first.
 *
 * Each namespace and key has a virtual time for its next turn. The lowest time goes first, and a start adds 1 / weight
 * to it. A newcomer starts one turn after the last start, so it can neither save up turns nor starve the others. Every
 * function here takes logarithmic time.
 *
 * One tree holds all due queues, and each limit has a tree of its own queues. While a limit is full, other work advances
 * the first tree. The limit's flows must not save up those turns, but must keep their distances from each other. So they
 * all move by the same offset, which each flow applies when its turn comes.
 */

/** The priority, namespace and fairness key of a run, with their weights. */
export interface Flow {
  /** The names of the three nodes in `Shares`, from the priority down to the fairness key. */
  readonly path: readonly [priority: string, namespace: string, key: string];
  readonly weights: readonly [priority: 1, namespace: number, key: number];
}

/** A priority, a namespace or a fairness key. */
interface Share {
  /** The number of queues below this node. A blocked queue counts too, so that it does not lose its turn. */
  members: number;
  /** The virtual time of this node's next turn. */
  nextTurn: number;
  /** The virtual time of the last turn that one of this node's children took. */
  lastTurn: number;
  /** In the tree of a limit: add this to a child's virtual time to get its time in the tree of all due queues. */
  offset: number;
  /** This node's entry in its parent's `waiting`, or '' if no queue below it waits for a turn. */
  rank: string;
  /** The ranks of the children that wait for a turn. For a fairness key, the heads of its queues. */
  readonly waiting: SortedKeys;
}

/** The nodes of the tree, by name. */
export type Shares = Map<string, Share>;

const KEY_LEVEL = 2;
const TURN_LENGTH = 20;
/** Smaller differences between virtual times are rounding errors. */
const TURN_PRECISION = 1e-6;
/** A head starts with its priority and due time. The older head wins if two nodes have the same virtual time. */
const TIE_LENGTH = 17;

export function flowOf(priority: string, namespace = '', key = '', namespaceWeight = 1, keyWeight = 1): Flow {
  const ofNamespace = `${priority}/${namespace}`;
  return { path: [priority, ofNamespace, `${ofNamespace}/${key}`], weights: [1, namespaceWeight, keyWeight] };
}

export function withNamespaceWeight({ path, weights }: Flow, byNamespace: ReadonlyMap<string, number>): Flow {
  const namespace = path[1].slice(path[0].length + 1);
  return { path, weights: [1, byNamespace.get(namespace) ?? 1, weights[KEY_LEVEL]] };
}

export function isSameFlow(left: Flow, right: Flow): boolean {
  return left.path[KEY_LEVEL] === right.path[KEY_LEVEL];
}

/** Adds a queue to a flow. The queue gets no turns until `offer` is called. */
export function join(shares: Shares, { path, weights }: Flow): void {
  let lastTurn = 0;
  path.forEach((name, level) => {
    let share = shares.get(name);
    if (share === undefined) {
      share = {
        members: 0,
        nextTurn: lastTurn + 1 / weights[level]!,
        lastTurn: 0,
        offset: 0,
        rank: '',
        waiting: emptyKeys(),
      };
      shares.set(name, share);
    }
    share.members++;
    ({ lastTurn } = share);
  });
}

export function leave(shares: Shares, { path }: Flow): void {
  for (const name of path) if (--shares.get(name)!.members === 0) shares.delete(name);
}

/** Lets a queue wait for its flow's turn. `head` is the queue's sort key. */
export function offer(shares: Shares, { path }: Flow, head: string): void {
  let share = shares.get(path[KEY_LEVEL])!;
  addKey(share.waiting, head);
  for (let level = KEY_LEVEL; level > 0 && share.rank === ''; level--) {
    const parent = shares.get(path[level - 1]!)!;
    share.nextTurn = Math.max(share.nextTurn, parent.lastTurn);
    rank(parent, share, head.slice(0, TIE_LENGTH) + path[level]!);
    share = parent;
  }
}

export function withdraw(shares: Shares, { path }: Flow, head: string): void {
  let share = shares.get(path[KEY_LEVEL])!;
  removeKey(share.waiting, head);
  for (let level = KEY_LEVEL; level > 0 && share.waiting.blocks.length === 0; level--) {
    const parent = shares.get(path[level - 1]!)!;
    removeKey(parent.waiting, share.rank);
    share.rank = '';
    share = parent;
  }
}

/** Counts one start against a flow. */
export function charge(shares: Shares, { path, weights }: Flow): void {
  for (let level = 1; level <= KEY_LEVEL; level++)
    takeTurn(shares.get(path[level - 1]!)!, shares.get(path[level]!)!, weights[level]!);
}

/** Call when a limit has unblocked a queue of this flow. Moves the limit's flows past the turns that they missed. */
export function skipMissedTurns(due: Shares, ofLimit: Shares, { path }: Flow): void {
  for (let level = 1; level <= KEY_LEVEL; level++) {
    const [share, limited] = [due.get(path[level]!)!, ofLimit.get(path[level]!)!];
    const parent = ofLimit.get(path[level - 1]!)!;
    const turn = share.members === limited.members ? share.nextTurn : due.get(path[level - 1]!)!.lastTurn;
    parent.offset = Math.max(parent.offset, turn - Math.max(limited.nextTurn, parent.lastTurn));
  }
}

/**
 * Applies a limit's offset to a flow, and returns whether that postponed its turn. A node that also has queues outside
 * the limit stays where it is, because the limit did not block it.
 */
export function applyOffset(due: Shares, ofLimit: Shares, { path }: Flow): boolean {
  for (let level = 1; level <= KEY_LEVEL; level++) {
    const [share, limited] = [due.get(path[level]!)!, ofLimit.get(path[level]!)!];
    const turn = limited.nextTurn + ofLimit.get(path[level - 1]!)!.offset;
    if (share.members !== limited.members || turn <= share.nextTurn + TURN_PRECISION) continue;
    share.nextTurn = turn;
    rerank(due.get(path[level - 1]!)!, share);
    return true;
  }
  return false;
}

/** Counts one start in a limit's tree. Call it after the start has been counted in `due`. */
export function chargeLimit(due: Shares, ofLimit: Shares, { path, weights }: Flow): void {
  for (let level = 1; level <= KEY_LEVEL; level++) {
    const [share, limited] = [due.get(path[level]!)!, ofLimit.get(path[level]!)!];
    const parent = ofLimit.get(path[level - 1]!)!;
    const { lastTurn } = due.get(path[level - 1]!)!;
    // A flow that was new or idle may take its turn later than the limit's tree expected.
    if (share.members === limited.members) limited.nextTurn = lastTurn - parent.offset;
    takeTurn(parent, limited, weights[level]!);
    // Other flows can advance this tree faster than `due`. That must not postpone anyone.
    parent.offset = Math.min(parent.offset, lastTurn - parent.lastTurn);
  }
}

function takeTurn(parent: Share, share: Share, weight: number): void {
  parent.lastTurn = Math.max(parent.lastTurn, share.nextTurn);
  share.nextTurn = parent.lastTurn + 1 / weight;
  rerank(parent, share);
}

function rerank(parent: Share, share: Share): void {
  if (share.rank === '') return;
  removeKey(parent.waiting, share.rank);
  rank(parent, share, share.rank.slice(TURN_LENGTH));
}

function rank(parent: Share, share: Share, suffix: string): void {
  share.rank = share.nextTurn.toFixed(6).padStart(TURN_LENGTH, '0') + suffix;
  addKey(parent.waiting, share.rank);
}

/** The head of the queue whose turn it is in this priority. */
export function headInTurn(shares: Shares, priority: string): string | undefined {
  let first = shares.get(priority)?.waiting.blocks[0]?.[0];
  for (let level = 0; level < KEY_LEVEL && first !== undefined; level++) {
    first = shares.get(first.slice(TURN_LENGTH + TIE_LENGTH))!.waiting.blocks[0]![0];
  }
  return first;
}

/** The head of the oldest queue that waits for this flow's turn. */
export function oldestHead(shares: Shares, { path }: Flow): string | undefined {
  return shares.get(path[KEY_LEVEL])?.waiting.blocks[0]?.[0];
}

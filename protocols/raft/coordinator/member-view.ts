import { watchClient } from '../../coordinator/index.js';
import { coordinatorAddress, type Client, type CoordinatorMessageOf, type CoordinatorTurn } from './state.js';

const VIEW_TIMER = 'member-view';
const VIEW_INTERVAL_MS = 1000;

/**
 * Subscribes a client to the list of members that the leader can reach. The list is best effort; safety does not depend
 * on it.
 */
export function onWatchMembers(turn: CoordinatorTurn): void {
  const { context, state } = turn;
  const client: Client = context.sender;
  state.memberViewers.add(client);
  watchClient(context, client);
  context.reply(membersOf(turn));
}

/** Leader: broadcasts the reachable members to all coordinators, now and periodically in case of message loss. */
export function leadView(turn: CoordinatorTurn, inContact: readonly string[]): void {
  const { context, state } = turn;
  applyView(turn, state.term, inContact);
  broadcastView(turn);
  context.setTimer(VIEW_TIMER, VIEW_INTERVAL_MS, { type: 'member-view-due' });
}

export function onMemberViewDue(turn: CoordinatorTurn): void {
  const { context, state } = turn;
  if (context.sender !== context.self || state.role !== 'leader' || state.isSole) return;
  broadcastView(turn);
  context.setTimer(VIEW_TIMER, VIEW_INTERVAL_MS, { type: 'member-view-due' });
}

export function stopView({ context }: CoordinatorTurn): void {
  context.cancelTimer(VIEW_TIMER);
}

function broadcastView(turn: CoordinatorTurn): void {
  const { context, state } = turn;
  for (const member of known(turn)) {
    if (member === context.node) continue;
    const view = { type: 'member-view', term: state.viewTerm, alive: state.alive } as const;
    context.send(coordinatorAddress(member), view);
  }
}

/** Stores the list of reachable members that the leader has sent. Returns true if the list changed. */
export function onMemberView(turn: CoordinatorTurn, message: CoordinatorMessageOf<'member-view'>): boolean {
  return applyView(turn, message.term, message.alive);
}

function applyView(turn: CoordinatorTurn, term: number, alive: readonly string[]): boolean {
  const { context, state } = turn;
  if (term < state.viewTerm) return false;
  const isSame = alive.length === state.alive.length && alive.every((member, i) => member === state.alive[i]);
  state.viewTerm = term;
  state.alive = alive;
  if (isSame) return false;
  for (const viewer of state.memberViewers) context.send(viewer, membersOf(turn));
  return true;
}

/** The initial members, and any others that are currently alive. */
function known({ state }: CoordinatorTurn): readonly string[] {
  return [...new Set([...state.options.members, ...state.alive])];
}

function membersOf(turn: CoordinatorTurn): {
  readonly type: 'members';
  readonly members: readonly { readonly node: string; readonly alive: boolean }[];
} {
  const { state } = turn;
  return {
    type: 'members',
    members: known(turn).map((node) => ({ node, alive: state.alive.includes(node) })),
  };
}

import { actor } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import { messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { brokenPromise } from '../broken-promise.js';
import { listener } from './listener.js';

const keeperMessages = messages('keeper', {
  tick: {},
  alarm: { n: t.int },
  question: { n: t.int },
  answer: { n: t.int },
});

type KeeperContext = Context<MessageOf<typeof keeperMessages>>;

interface KeeperState extends KeeperParams {
  /** The number of handler calls (actor turns) that wrote to storage, counted across restarts. */
  writes: number;
  /** A counter that gives each timer and each `ask` request a number. It resets on restart. */
  count: number;
  said: number;
  tickDueMs: number;
  alarm: { readonly n: number; readonly dueMs: number } | null;
  readonly asked: Set<number>;
}

type KeeperParams = {
  readonly peers: readonly string[];
  /** The interval between ticks is random, from 1 ms up to this value. */
  readonly tickMaxMs: number;
};

const ANSWER_TIMEOUT_MS = 8;
/** The maximum number of pending `ask` requests. At most one starts per millisecond, and none outlasts its timeout. */
const QUESTIONS_MAX = ANSWER_TIMEOUT_MS + 2;
/** A tolerance for rounding, because clocks have microsecond resolution. */
const ROUNDING_MS = 0.002;

const initialState = ({ peers, tickMaxMs }: KeeperParams, writes: number): KeeperState => ({
  peers,
  tickMaxMs,
  writes,
  count: 0,
  said: 0,
  tickDueMs: 0,
  alarm: null,
  asked: new Set<number>(),
});

/**
 * Uses storage, timers, local messages and `ask` requests at random, and reports any violation of the runtime's
 * guarantees.
 */
export const keeper = actor(keeperMessages, {
  init: (params: KeeperParams) => initialState(params, 0),
  recover: ({ cells }, params) => initialState(params, (cells.get('writes') as number | undefined) ?? 0),
  start(context, state) {
    context.observe({ type: 'keeper-began', writes: state.writes });
    setTick(context, state);
  },
  on: {
    tick(context, state) {
      write(context, state);
      changeAlarm(context, state);
      sendLocalMessages(context, state);
      ask(context, state);
      setTick(context, state);
    },
    alarm(context, state, { n }) {
      const { alarm } = state;
      state.alarm = null;
      if (alarm?.n !== n)
        context.observe(brokenPromise('timers-as-set', `alarm ${n} fired after it was cancelled or replaced`));
      else if (context.nowMs() < alarm.dueMs - ROUNDING_MS) {
        context.observe(brokenPromise('timers-as-set', `alarm ${n} fired early`));
      }
    },
    question(context, _state, { n }) {
      context.reply({ type: 'answer', n });
    },
    answer(context, state, { n }) {
      if (context.answerTag !== n || !state.asked.delete(n)) {
        const how = `the reply to ask ${n} was delivered for ask ${JSON.stringify(context.answerTag)}`;
        context.observe(brokenPromise('answers-fit-questions', how));
      } else context.observe({ type: 'keeper-answered' });
    },
  },
  signals: {
    askTimedOut(context, state, { tag }) {
      if (state.asked.delete(Number(tag))) return;
      context.observe(brokenPromise('answers-fit-questions', `ask ${String(tag)} timed out, but was not pending`));
    },
  },
});

function setTick(context: KeeperContext, state: KeeperState): void {
  const delayMs = context.random('ticks').between(1, state.tickMaxMs);
  state.tickDueMs = context.nowMs() + delayMs;
  context.setTimer('tick', delayMs, { type: 'tick' });
}

/**
 * Performs random storage operations within one handler call. Some of them use log indexes at or beyond the end of the
 * log.
 */
function write(context: KeeperContext, state: KeeperState): void {
  const random = context.random('writes');
  const { storage } = context;
  const value = 'x'.repeat(random.between(0, 30));
  state.writes++;
  storage.put('writes', state.writes);
  switch (random.between(0, 7)) {
    case 0:
      storage.put(`cell-${random.between(0, 3)}`, value);
      break;
    case 1:
      storage.delete(`cell-${random.between(0, 3)}`);
      break;
    case 2:
      truncate(context, Math.max(1, storage.lastIndex() + 1 - random.between(0, 3)));
      break;
    case 3:
      compact(context, Math.max(0, storage.lastIndex() + 1 - random.between(0, 4)));
      break;
    case 4:
      storage.snapshot({ writes: state.writes, value });
      break;
    default:
      for (let n = random.between(1, 3); n > 0; n--) storage.append({ writes: state.writes, value });
  }
  context.observe({ type: 'keeper-wrote', writes: state.writes });
}

function truncate(context: KeeperContext, fromIndex: number): void {
  const expected = Math.min(context.storage.lastIndex(), fromIndex - 1);
  context.storage.truncate(fromIndex);
  expectLastIndex(context, expected, `truncation from ${fromIndex}`);
}

function compact(context: KeeperContext, uptoIndex: number): void {
  const expected = Math.max(context.storage.lastIndex(), uptoIndex);
  context.storage.compact(uptoIndex);
  expectLastIndex(context, expected, `compaction up to ${uptoIndex}`);
}

function expectLastIndex(context: KeeperContext, expected: number, after: string): void {
  const found = context.storage.lastIndex();
  if (found === expected) return;
  context.observe(
    brokenPromise('log-ends-where-written', `the last index after ${after} is ${found}, expected ${expected}`),
  );
}

function changeAlarm(context: KeeperContext, state: KeeperState): void {
  const { alarm, tickDueMs } = state;
  if (alarm !== null && alarm.dueMs < tickDueMs - ROUNDING_MS) {
    context.observe(
      brokenPromise('timers-as-set', `alarm ${alarm.n} was due before the current tick, but did not fire`),
    );
  }
  const random = context.random('alarms');
  const choice = random.between(0, 3);
  if (choice > 1) return;
  state.alarm = null;
  if (choice === 0) return context.cancelTimer('alarm');
  const delayMs = random.between(0, 9);
  const n = ++state.count;
  state.alarm = { n, dueMs: context.nowMs() + delayMs };
  context.setTimer('alarm', delayMs, { type: 'alarm', n });
}

/**
 * Sends several messages from one handler call, so that some are still queued while the receiver handles or stashes
 * others.
 */
function sendLocalMessages(context: KeeperContext, state: KeeperState): void {
  const random = context.random('words');
  const to = listener.at(context.node, 'listener');
  for (let left = random.between(0, 5); left > 0; left--) {
    context.send(
      to,
      random.between(0, 3) === 0 ? { type: 'free' } : { type: 'said', n: ++state.said, writes: state.writes },
    );
  }
}

function ask(context: KeeperContext, state: KeeperState): void {
  const { peers, asked } = state;
  const peer = peers[context.random('questions').between(0, peers.length - 1)]!;
  // Request numbers are unique across restarts, so a late reply to an old request cannot be mistaken for the reply to a
  // pending one.
  const n = context.incarnation * 1_000_000 + ++state.count;
  asked.add(n);
  context.ask(keeper.at(peer, 'keeper'), { type: 'question', n }, { timeoutMs: ANSWER_TIMEOUT_MS, tag: n });
  if (asked.size <= QUESTIONS_MAX) return;
  context.observe(
    brokenPromise('answers-fit-questions', `${asked.size} asks are pending, so some have missed their timeout`),
  );
}

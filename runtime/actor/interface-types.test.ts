import { describe, expect, it } from 'vitest';
import { actor, type ActorSpec } from './actor.js';
import type { Context } from './context.js';
import { asPlain, type Plain } from '../schema/data.js';
import type { LocalClient } from '../node/local-clients.js';
import type { Observation } from './observation.js';
import { combineMessages, messages, t } from '../schema/schema.js';

interface Limit {
  readonly perMinute: number;
  readonly hosts?: readonly string[];
}

/** An interface, which TypeScript does not treat as having an index signature. */
interface Settings {
  readonly step: number;
  readonly limit: Limit;
  readonly others: readonly Limit[];
  readonly key: Uint8Array;
}

interface Dated {
  readonly when: Date;
}

const settings: Settings = { step: 2, limit: { perMinute: 3 }, others: [], key: Uint8Array.of(1) };

const Counter = messages('counter', { add: { by: t.int }, page: { words: t.plain } });
const counter = actor(Counter, {
  init: ({ step, limit }: Settings) => ({ total: step, limit }),
  start(context, _state, { others }) {
    if (others.length > 0) context.setTimer('t', 1, { type: 'add', by: 1 });
  },
  on: {
    add(context, state, { by }) {
      state.total += by;
      context.observe({ type: 'added', limit: state.limit, by });
    },
  },
});

export const spec: ActorSpec = { name: 'counter', definition: counter, params: settings };
export const withoutParams = actor(Counter, { init: () => ({ total: 0 }), on: {} });
export const withNumber = actor(Counter, { init: (first: number) => ({ total: first }), on: {} });

// @ts-expect-error: a Map is not plain data
export const ofMap = actor(Counter, { init: (names: Map<string, number>) => ({ names }), on: {} });
// @ts-expect-error: a Date is not plain data at any depth
export const ofDate = actor(Counter, { init: ({ when }: Dated) => ({ when }), on: {} });

interface Seen {
  readonly type: 'seen';
  readonly limit: Limit;
}

/** This function and those below are never called. They only have to compile. */
export function interfacesFit(context: Context, client: LocalClient, seen: Seen): void {
  context.observe(seen);
  context.storage.put('settings', settings);
  context.storage.append([seen]);
  context.storage.snapshot({ settings });
  context.startWork('shell', settings, seen);
  context.spawn('child', counter, settings);
  context.ask('n1/any', { type: 'any' }, { timeoutMs: 1, tag: settings });
  context.send(counter.at('n1', 'counter'), { type: 'page', words: asPlain(settings) });
  client.ask('counter', seen);
}

export function whatIsNotPlainDoesNotCompile(context: Context, dated: Dated, anything: unknown): void {
  // @ts-expect-error: a Date
  context.observe({ type: 'x', dated });
  // @ts-expect-error: no type
  context.observe({ n: 1 });
  // @ts-expect-error: a Date
  context.storage.put('cell', dated);
  // @ts-expect-error: a Map
  context.storage.append(new Map());
  // @ts-expect-error: unknown is not plain data
  context.startWork('shell', anything);
  // @ts-expect-error: a Date
  asPlain(dated);
  // @ts-expect-error: a field is missing
  context.spawn('child', counter, { step: 1 });
}

/** A type parameter constrained to plain data is accepted too. */
export function genericsFit<T extends Plain, O extends Observation>(context: Context, value: T, observation: O): void {
  context.storage.put('cell', value);
  context.startWork('shell', value);
  context.observe(observation);
}

const Clock = messages('clock', { tick: { n: t.int } });
const Mail = messages('mail', { letter: { text: t.string }, tick: { n: t.string } });
const Bell = messages('bell', { bell: {} });
const Radio = messages('radio', { song: { notes: t.array(t.int) } });
/** Two message sets can be passed as explicit type arguments. */
export const pair = combineMessages<typeof Clock, typeof Bell>('pair', Clock, Bell);
const house = combineMessages('house', Clock, Bell, Radio, combineMessages('post', Mail));

export const keeper = actor(house, {
  init: () => ({ heard: 0, texts: [''] }),
  on: {
    tick: (_context, state, { n }) => void (state.heard = Number(n)),
    letter: (_context, state, { text }) => void state.texts.push(text),
    song: (_context, state, { notes }) => void (state.heard += notes.length),
    bell(context) {
      // @ts-expect-error: none of the sets has it
      context.setTimer('t', 1, { type: 'knock' });
    },
    // @ts-expect-error: none of the sets has it
    knock: undefined,
  },
});

describe('combined message sets', () => {
  it('validate a message with the first set that declares it', () => {
    expect([...house.types].sort()).toEqual(['bell', 'letter', 'song', 'tick']);
    expect(house.check({ type: 'song', notes: [1] })).toBeUndefined();
    expect(house.check({ type: 'song', notes: ['la'] })).toBe(
      'radio.song.notes[0]: expected a safe integer, got string',
    );
    expect(house.check({ type: 'tick', n: 1 })).toBeUndefined();
    expect(house.check({ type: 'tick', n: 'one' })).toBe('clock.tick.n: expected a safe integer, got string');
    expect(house.check({ type: 'letter' })).toBe('mail.letter.text: missing');
    expect(house.check({ type: 'knock' })).toBe('house.type: unknown message type "knock"');
  });
});

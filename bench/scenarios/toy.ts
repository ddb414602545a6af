import { actor } from '../../runtime/actor/actor.js';
import type { NodeId } from '../../runtime/actor/address.js';
import { messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { scenario, type Scenario, type Setup } from '../../sim/index.js';

/**
 * A `token` message has four scalar fields. A `batch` message has a list of entries, like a real protocol message, and
 * the runtime must copy that list between nodes.
 */
const Toy = messages('toy', {
  token: { hops: t.int, from: t.int, sum: t.int, salt: t.int },
  batch: { hops: t.int, entries: t.array(t.object({ index: t.int, term: t.int, command: t.string })) },
});

/** Forwards every token to the next node in the ring. This is the smallest possible message-passing workload. */
const relay = actor(Toy, {
  init: (params: Omit<ToyShape, 'nodes'> & { readonly next: NodeId }) => ({ ...params, seen: 0 }),
  start(context, state) {
    for (let i = 0; i < state.tokens; i++) context.send(`${state.next}/relay`, firstOf(state.payload, i));
  },
  on: {
    token(context, state, { hops, from, sum, salt }) {
      state.seen++;
      let mixed = salt;
      for (let i = 0; i < state.work; i++) mixed = Math.imul(mixed ^ i, 0x9e3779b1);
      context.send(`${state.next}/relay`, {
        type: 'token',
        hops: hops + 1,
        from,
        sum: (sum + state.seen) | 0,
        salt: mixed,
      });
    },
    batch(context, state, { hops, entries }) {
      state.seen++;
      context.send(`${state.next}/relay`, { type: 'batch', hops: hops + 1, entries });
    },
  },
});

function firstOf(payload: ToyShape['payload'], from: number): MessageOf<typeof Toy> {
  if (payload === 'scalars') return { type: 'token', hops: 0, from, sum: 0, salt: 1 };
  const entries = [1, 2].map((index) => ({ index, term: from, command: `set key-${from} to ${index}` }));
  return { type: 'batch', hops: 0, entries };
}

/** A ring of `nodes` relays, each with `tokens` messages in flight. Each handler runs `work` busy-loop iterations. */
export type ToyShape = {
  readonly nodes: number;
  readonly tokens: number;
  readonly work: number;
  readonly payload: 'scalars' | 'entries';
};

const DEFAULT_SHAPE: ToyShape = Object.freeze({ nodes: 5, tokens: 100, work: 0, payload: 'scalars' });

function toySetup({ nodes, tokens, work, payload }: ToyShape): Setup {
  const ids = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
  return {
    workload: [],
    nodes: ids.map((id, index) => ({
      id,
      program: 'relay',
      params: { next: ids[(index + 1) % nodes] ?? id, tokens, work, payload },
      role: 'server' as const,
    })),
  };
}

/** Runs the ring for one simulated second. The run's parameters override the default shape. */
export const toyScenario: Scenario = scenario({
  name: 'toy',
  programs: { relay: (_node, params) => [{ name: 'relay', definition: relay, params }] },
  setup: (_random, params) => toySetup({ ...DEFAULT_SHAPE, ...(params as Partial<ToyShape> | null) }),
  latencyMs: { min: 1, max: 5 },
  faultMs: 1000,
  healMs: 0,
  faults: 'none',
  properties: { always: {}, eventually: {}, sometimes: {} },
});

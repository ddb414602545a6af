import { describe, expect, it } from 'vitest';
import { actor, type ActorSpec, type AnyActorDefinition } from './actor.js';
import type { Context } from './context.js';
import { HandDrivenNode } from './hand-driven-node.fixture.js';
import { messages } from '../schema/schema.js';

const Probe = messages('probe', { tick: {} });

function root(definition: AnyActorDefinition, supervision?: ActorSpec['supervision']): ActorSpec[] {
  return [{ name: 'a', definition, params: null, ...(supervision === undefined ? {} : { supervision }) }];
}

describe('values that cannot be sent', () => {
  /** Runs an action that the types forbid, and describes the resulting failure. */
  function failureOf(act: (context: Context) => void): string {
    const errors: unknown[] = [];
    const careless = actor(Probe, { init: () => ({}), on: { tick: (context) => act(context as Context) } });
    const bench = new HandDrivenNode(root(careless, { strategy: 'restart', maxRestarts: 1, withinMs: 1 }));
    bench.node.ports.diagnose = ({ error }) => void errors.push(error);
    bench.tell('n1/a', { type: 'tick' });
    return `${String(errors[0])} | ${bench.sent.length} sent`;
  }
  const deep = (levels: number): unknown => (levels === 0 ? 1 : [deep(levels - 1)]);

  it.each<[string, (context: Context) => void, string]>([
    ['a message without a type', (context) => context.send('n2/b', {} as never), 'message.type: expected a string'],
    ['a message that is an array', (context) => context.send('n2/b', [1] as never), 'message.type: expected a string'],
    [
      'a message that is nested too deeply',
      (context) => context.send('n2/b', { type: 'x', v: deep(64) } as never),
      'nested too deeply',
    ],
    [
      'a message to an undefined address',
      (context) => context.send(undefined as never, { type: 'x' }),
      'an address must be a string',
    ],
    [
      'an ask to a numeric address',
      (context) => void context.ask(7 as never, { type: 'x' }, { timeoutMs: 1 }),
      'an address must be a string',
    ],
    [
      'an incomplete ReplyTo',
      (context) => context.answer({ to: 'n2/b' } as never, { type: 'x' }),
      'needs the unmodified object that replyTo() returned',
    ],
    [
      'a bigint in an observation',
      (context) => context.observe({ type: 'x', n: [1n] } as never),
      'observation.n.0: bigint is not plain data',
    ],
    ['a deep observation', (context) => context.observe({ type: 'x', v: deep(64) } as never), 'nested too deeply'],
  ])('%s fails the turn', (_what, act, reason) => {
    const failure = failureOf(act);
    expect(failure).toContain('AssertionFailure');
    expect(failure).toContain(reason);
    expect(failure).toContain('| 0 sent');
  });

  it('spawn rejects an address that is too long', () => {
    const child = actor(Probe, { init: () => ({}), on: {} });
    const parent = (depth: number): AnyActorDefinition =>
      actor(Probe, {
        init: () => ({}),
        start: (context) => void context.spawn('c'.repeat(120), depth === 0 ? child : parent(depth - 1), null),
        on: {},
      });
    expect(new HandDrivenNode(root(parent(2))).halted).toBe('');
    const bench = new HandDrivenNode(root(parent(5)));
    const failed = bench.observed.filter(({ observation }) => observation.type === 'actor-failed');
    expect(failed).toHaveLength(1);
    expect(failed[0]?.observation['assertion']).toBe(true);
  });

  it('root actors need unique names and plain parameters', () => {
    const idle = actor(Probe, { init: () => ({}), on: {} });
    const halted = (...specs: readonly Partial<ActorSpec>[]): string =>
      new HandDrivenNode(specs.map((spec) => ({ name: 'a', definition: idle, params: null, ...spec }))).halted;
    expect(halted({}, { name: 'b' }, { name: 'with space' })).toBe('');
    expect(halted({}, {})).toContain('n1 has two actors named a; rename one');
    expect(halted({ name: '' })).toContain('the name must not be empty');
    expect(halted({ name: 'x'.repeat(600) })).toContain('the address must have at most 512');
    expect(halted({ params: { names: new Map() } })).toBe(
      'actor n1/a: params.names: Map is not plain data; use an array or a plain object',
    );
  });
});

import { describe, expect, it } from 'vitest';
import { actor, type ActorSpec, type MailboxOptions } from './actor.js';
import type { DeadLetter } from './dead-letter.js';
import { HandDrivenNode } from './hand-driven-node.fixture.js';
import { messages, t } from '../schema/schema.js';

const Mail = messages('mail', { go: { n: t.int }, open: {}, flood: {} });

/** An actor that stashes `go` until it receives `open`. */
function stasher(mailbox: MailboxOptions): ActorSpec {
  const definition = actor(Mail, {
    init: () => ({ isOpen: false, got: [] as number[] }),
    mailbox,
    on: {
      go(context, state, { n }) {
        if (state.isOpen) state.got.push(n);
        else context.stash();
      },
      open(context, state) {
        state.isOpen = true;
        context.unstashAll();
      },
    },
  });
  return { name: 'a', definition, params: null };
}

const flooder: ActorSpec = {
  name: 'flooder',
  definition: actor(Mail, {
    init: () => null,
    on: {
      flood(context) {
        for (let n = 1; n <= 4; n++) context.send('n1/a', { type: 'go', n });
      },
    },
  }),
  params: null,
};

describe('local mail', () => {
  it('stashes up to the mailbox capacity, and unstashes each message once', () => {
    const bench = new HandDrivenNode([stasher({ capacity: 2, overflow: 'drop-newest' })]);
    for (const n of [1, 2, 3]) bench.tell('n1/a', { type: 'go', n } as never);
    expect(Object.fromEntries(bench.node.deadLetterCounts)).toEqual({ 'mailbox-full': 1 });
    for (let i = 0; i < 2; i++) bench.tell('n1/a', { type: 'open' });
    expect(bench.node.stateOf('a')).toEqual({ isOpen: true, got: [1, 2] });
  });

  it('fails the actor on overflow if the policy is fail', () => {
    const bench = new HandDrivenNode([stasher({ capacity: 3, overflow: 'fail' }), flooder]);
    bench.tell('n1/flooder', { type: 'flood' });
    expect(bench.types()).toEqual(['actor-failed', 'actor-restarted']);
    expect(bench.node.deadLetterCounts.get('mailbox-full')).toBe(1);
  });

  it("counts messages left in a terminated actor's mailbox as dead letters", () => {
    const definition = actor(Mail, { init: () => null, on: { go: (context) => context.stop(context.self) } });
    const bench = new HandDrivenNode([{ name: 'a', definition, params: null }, flooder]);
    bench.tell('n1/flooder', { type: 'flood' });
    expect(Object.fromEntries(bench.node.deadLetterCounts)).toEqual({ 'no-such-actor': 3 });
    expect(bench.node.actorPaths()).toEqual(['flooder']);
  });

  it('reports unhandled messages, with a hint about handlers for undeclared types', () => {
    const on = { go: () => undefined, opne: () => undefined };
    const definition = { messages: Mail, init: () => null, on }; // actor() would refuse it.
    const bench = new HandDrivenNode([{ name: 'a', definition, params: null }]);
    const lost: DeadLetter[] = [];
    bench.node.ports.deadLetter = (letter) => void lost.push(letter);
    for (const type of ['open', 'go']) bench.tell('n1/a', { type });
    expect(lost).toMatchObject([
      { reason: 'unhandled', to: 'n1/a', detail: 'the actor has a handler for opne, which mail does not declare' },
    ]);
  });

  it('does not send to an invalid address', () => {
    const definition = actor(Mail, {
      init: () => null,
      on: { open: (context) => context.send('n2', { type: 'open' }) },
    });
    const bench = new HandDrivenNode([{ name: 'a', definition, params: null }]);
    bench.tell('n1/a', { type: 'open' });
    expect(bench.sent).toEqual([]);
    expect(Object.fromEntries(bench.node.deadLetterCounts)).toEqual({ 'no-such-actor': 1 });
  });

  it('counts messages to actors that do not exist', () => {
    const bench = new HandDrivenNode([flooder]);
    bench.tell('n1/flooder', { type: 'flood' });
    bench.tell('n1/nobody', { type: 'open' });
    expect(Object.fromEntries(bench.node.deadLetterCounts)).toEqual({ 'no-such-actor': 5 });
  });
});

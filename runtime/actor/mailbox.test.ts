import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Mailbox, type Delivery, type Letter } from './mailbox.js';

function messageOf(n: number): Delivery {
  const message = { type: 'm', n };
  const origin = { from: 'n/a', incarnation: 1, correlation: 0, tag: null, traceparent: '', stamp: 0 };
  return { kind: 'message', message, ...origin, timer: '', timerToken: 0 };
}

const durable: Letter = { kind: 'durable' };

describe('a mailbox', () => {
  it('behaves like a queue and counts its messages under any mix of operations', async () => {
    const command = fc.oneof(
      { weight: 4, arbitrary: fc.constant('push' as const) },
      { weight: 3, arbitrary: fc.constant('shift' as const) },
      fc.constantFrom('signal' as const, 'unshift' as const, 'drop' as const),
    );
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 60 }), (commands) => {
        const capacity = 3;
        const mailbox = new Mailbox(capacity, 'drop-newest');
        const model: Letter[] = [];
        commands.forEach((asked, n) => {
          if (asked === 'push' || asked === 'signal') {
            const letter = asked === 'push' ? messageOf(n) : durable;
            mailbox.push(letter);
            model.push(letter);
          } else if (asked === 'unshift') {
            const letters = [messageOf(n), durable, messageOf(-n)];
            mailbox.unshift(letters);
            model.unshift(...letters);
          } else if (asked === 'shift') {
            expect(mailbox.shift()).toBe(model.shift());
          } else {
            const oldest = model.findIndex(({ kind }) => kind === 'message');
            expect(mailbox.dropOldestMessage()).toBe(oldest < 0 ? undefined : model.splice(oldest, 1)[0]);
          }
          expect(mailbox.length).toBe(model.length);
          expect(mailbox.first).toBe(model[0]);
          expect(mailbox.isFull).toBe(model.filter(({ kind }) => kind === 'message').length >= capacity);
        });
      }),
    );
  });

  it('keeps its order and count after growing large', () => {
    const mailbox = new Mailbox(10, 'drop-newest');
    const letters = Array.from({ length: 3000 }, (_, n) => messageOf(n));
    for (const letter of letters) mailbox.push(letter);
    letters.forEach((letter, n) => {
      expect(mailbox.shift()).toBe(letter);
      expect(mailbox.length).toBe(2999 - n);
    });
    expect(mailbox.isFull).toBe(false);
  });
});

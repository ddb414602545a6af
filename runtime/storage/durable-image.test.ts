import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DurableImage, type LogWrite } from './durable-image.js';
import { WrittenState } from './written-state.js';

type Asked = { readonly kind: 'put' | 'delete' | 'append' | 'truncate' | 'compact'; readonly n: number };

const asked = fc.record<Asked>({
  kind: fc.constantFrom('put', 'delete', 'append', 'append', 'append', 'truncate', 'compact'),
  n: fc.nat(6),
});

/** A valid write for an actor whose log ends at `lastIndex`. */
function writeOf({ kind, n }: Asked, lastIndex: number): Exclude<LogWrite, { kind: 'snapshot' | 'incarnation' }> {
  const actor = 'a';
  switch (kind) {
    case 'put':
      return { kind, actor, cell: `c${n % 2}`, value: n };
    case 'delete':
      return { kind, actor, cell: `c${n % 2}` };
    case 'append':
      return { kind, actor, index: lastIndex + 1, entry: n };
    case 'truncate':
      return { kind, actor, fromIndex: Math.max(1, lastIndex + 2 - n) };
    case 'compact':
      return { kind, actor, uptoIndex: Math.max(0, lastIndex + 2 - n) };
  }
}

describe('the image of a log', () => {
  it('matches the reference model, and can be rebuilt from its own writes', async () => {
    await fc.assert(
      fc.property(fc.array(asked, { maxLength: 25 }), (commands) => {
        const image = new DurableImage();
        const written = new WrittenState();
        for (const command of commands) {
          const write = writeOf(command, written.lastIndexOf('a'));
          // Skip a truncation past the end of the log, because `ActorStorage.truncate` never produces one.
          if (write.kind === 'truncate' && write.fromIndex > written.lastIndexOf('a')) continue;
          expect(image.apply(write)).toBeUndefined();
          written.apply(write);
          expect(image.durables()).toEqual(written.durables());
        }
        const copy = new DurableImage();
        for (const write of image.writes()) expect(copy.apply(write)).toBeUndefined();
        expect(copy.durables()).toEqual(image.durables());
      }),
    );
  });

  it('accepts an entry only at the next index', () => {
    const image = new DurableImage();
    const append = (index: number): string | undefined =>
      image.apply({ kind: 'append', actor: 'a', index, entry: index });
    expect([append(0), append(2)].every((problem) => problem !== undefined)).toBe(true);
    expect(append(1)).toBeUndefined();
    expect(append(1)).toBe('a: log index 1, expected 2');
    image.apply({ kind: 'compact', actor: 'a', uptoIndex: 9 });
    expect(append(9)).toBe('a: log index 9, expected 10');
    expect(append(10)).toBeUndefined();
  });

  it('accepts only increasing incarnations', () => {
    const image = new DurableImage();
    const start = (incarnation: number): string | undefined => image.apply({ kind: 'incarnation', incarnation });
    expect([start(1), start(3)]).toEqual([undefined, undefined]);
    expect([start(3), start(2)]).toEqual(['incarnation 3 after 3', 'incarnation 2 after 3']);
    expect(image.incarnation).toBe(3);
    expect([...image.writes()]).toEqual([{ kind: 'incarnation', incarnation: 3 }]);
  });
});

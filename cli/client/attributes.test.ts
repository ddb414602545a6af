import { Command, InvalidArgumentError } from 'commander';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { addAttribute } from './attributes.js';

it('attributes are parsed unchanged, and the last value of a name wins', async () => {
  const anyName = fc.string({ minLength: 1 }).filter((text) => !text.includes('='));
  const name = fc.oneof(anyName, fc.constantFrom('region', '__proto__', 'constructor'));
  const value = fc.oneof(fc.string(), fc.constantFrom('', 'zürich', '=', 'a=b', ' eu '));
  await fc.assert(
    fc.property(fc.array(fc.tuple(name, value), { minLength: 1 }), (given) => {
      const command = new Command().exitOverride().option('--attribute <name=value>', '', addAttribute);
      const words = given.flatMap((pair) => ['--attribute', pair.join('=')]);
      const { attribute } = command.parse(words, { from: 'user' }).opts<{ attribute: object }>();
      expect(new Map(Object.entries(attribute))).toEqual(new Map(given));
    }),
  );
});

it('any string either parses without loss or is rejected with an example', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.string(), fc.string({ unit: fc.constantFrom('=', 'a', ' ', '\n') })), (text) => {
      const read = (): string[] => Object.entries(addAttribute(text, undefined) ?? {}).map((pair) => pair.join('='));
      if (/^[^=]+=/.test(text)) expect(read()).toEqual([text]);
      else expect(read).toThrow(new InvalidArgumentError('Expected name=value, such as region=eu.'));
    }),
  );
});

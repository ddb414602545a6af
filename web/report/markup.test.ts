import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { element, escapeText, textElement } from './markup.js';

it.each([
  ['terminal colour codes', 'expected \u001b[31m2\u001b[39m', 'expected ␛[31m2␛[39m'],
  ['NUL and BEL', 'a\0b\u0007', 'a␀b␇'],
  ['lone surrogates', 'a\ud800b\udc00c', 'a\ufffdb\ufffdc'],
  ['noncharacters', '\ufffe\uffff', '\ufffd\ufffd'],
  ['markup', `<a href="x">&'`, '&#60;a href=&#34;x&#34;&#62;&#38;&#39;'],
  ['a carriage return, which a parser would turn into a newline', 'a\r\nb', 'a&#13;\nb'],
  ['surrogate pairs, tabs and newlines unchanged', '😀\t\n', '😀\t\n'],
])('writes %s', (_, text, written) => {
  expect(escapeText(text)).toBe(written);
});

it('writes only valid XML 1.0 characters in content and attributes', async () => {
  const text = fc.string({ unit: fc.nat(0xffff).map((code) => String.fromCharCode(code)), maxLength: 50 });
  await fc.assert(
    fc.property(text, (input) => {
      const markup = element('g', { 'aria-label': input }, textElement(1, 2, input));
      expect(markup.isWellFormed()).toBe(true);
      expect(markup).not.toMatch(/[\0-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/);
    }),
    { numRuns: 300, seed: 5 },
  );
});

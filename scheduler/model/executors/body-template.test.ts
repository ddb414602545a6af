import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { withFieldsInBody } from './body-template.js';

function sent(body: string, reason: string, type?: string) {
  const headers = type === undefined ? {} : { 'Content-Type': type };
  return withFieldsInBody({ kind: 'http', url: '', method: 'POST', done: [], headers, body }, { reason, attempts: 2 });
}

it('any text arrives unchanged in JSON and in a form, with or without a content type', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'"\\\n&=+%a👍', '{{attempts}}', '$&') });
  const json = '{"a":"\\"{{reason}}","b":{{reason}},"c":{{attempts}}}';
  await fc.assert(
    fc.property(text, fc.constantFrom(undefined, 'application/json', 'text/plain'), (reason, type) => {
      expect(JSON.parse(sent(json, reason, type).body)).toEqual({ a: `"${reason}`, b: reason, c: 2 });
      expect(new URLSearchParams(sent('to=ann&text={{reason}}', reason).body).get('text')).toBe(reason);
    }),
  );
});

it.each([
  ['["{{reason}}"]', undefined, '["<\\""]', ['application/json']],
  ['<a>{{reason}}</a>', 'text/xml', '<a>&#60;&#34;</a>', ['text/xml']],
  ['[{{reason}}]', undefined, '[<"]', []],
])('%s with the type %s is sent as %s', (template, type, expected, types) => {
  const { body, headers } = sent(template, '<"', type);
  expect([body, Object.values(headers)]).toEqual([expected, types]);
});

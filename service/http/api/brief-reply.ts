import { createHash } from 'node:crypto';
import { z } from 'zod';
import { jsonOf } from '../../values/json.js';
import { withoutSecretValues } from '../access/hidden-values.js';
import { jsonReply, type Reply } from '../route.js';

const BRIEF_LENGTH = 2_000;
const START_LENGTH = 200;
/** The fields of runs, steps and signals that hold a user's value, or its types. */
const VALUE_FIELD = /^(input|result|payload|element|value|types)(Types)?$/;

export const briefQuery = z.strictObject({
  brief: z
    .stringbool()
    .default(false)
    .describe(`Replaces each value of more than ${BRIEF_LENGTH} characters with null, and lists it in "omitted".`),
});

const omittedValue = z.strictObject({
  path: z.array(z.string()),
  length: z.int().describe('The length of its JSON.'),
  start: z.string().describe('The start of its JSON.'),
  digest: z.string().describe('Changes when the value does.'),
});
export type OmittedValue = z.infer<typeof omittedValue>;
export const omittedField = { omitted: z.array(omittedValue).exactOptional().describe('Only with "brief".') };

/** Responds without the document's large values, so that a client can poll it cheaply. */
export function briefReply(document: object): Reply {
  const omitted: OmittedValue[] = [];
  const shorten = (value: unknown, path: string[]): unknown => {
    if (value !== undefined && VALUE_FIELD.test(path.at(-1) ?? '')) {
      const json = jsonOf(value);
      if (json.length <= BRIEF_LENGTH) return value;
      const digest = createHash('sha256').update(json).digest('hex').slice(0, 16);
      omitted.push({ path, length: json.length, start: json.slice(0, START_LENGTH), digest });
      return null;
    }
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
    if (Array.isArray(value)) return value.map((item, index) => shorten(item, [...path, String(index)]));
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, shorten(field, [...path, name])]));
  };
  return jsonReply({ ...(shorten(withoutSecretValues(document), []) as object), omitted });
}

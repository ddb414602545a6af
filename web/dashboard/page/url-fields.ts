import { findRange, RANGES } from './api/ranges.js';

/** Returns what the field expects, or undefined if the value is valid. */
type Rule = (value: string) => string | undefined;

/** The query fields that a view reads. */
export type Fields = Readonly<Record<string, Rule>>;

/** Either any string is valid, or the node validates it. */
const text: Rule = () => undefined;
/** With at most 15 digits, a number is exact, and a valid time. */
const count: Rule = (value) => (/^\d{1,15}$/.test(value) ? undefined : 'a whole number of at most 15 digits');

function oneOf(values: readonly string[]): Rule {
  return (value) => (values.includes(value) ? undefined : `one of ${values.join(', ')}`);
}

const RANGE_NAMES = RANGES.map(({ name }) => name);
const range = oneOf(RANGE_NAMES);

export const RUN_STATES = ['running', 'pending', 'failed', 'succeeded', 'cancelled'];

export const FIELDS = {
  overview: { range },
  runs: {
    state: oneOf(RUN_STATES),
    name: text,
    error: text,
    task: text,
    key: text,
    attributes: text,
    namespace: text,
    range: oneOf([...RANGE_NAMES, 'custom']),
    fromMs: count,
    toMs: count,
    limit: count,
    before: text,
  },
  run: { step: text, find: text, after: count },
  tasks: { range, name: text, sort: text, offset: count },
  task: { range },
  schedules: { after: text },
  limits: { pausedAfter: text, quotasAfter: text, rolloutsAfter: text },
  cluster: {},
} satisfies Record<string, Fields>;

export type InvalidField = { readonly field: string; readonly message: string };

/** Finds a field that the view would ignore or misread. The view would then show other data than the URL asks for. */
export function findInvalidField(fields: Fields, search: URLSearchParams): InvalidField | undefined {
  for (const [field, value] of search) {
    const rule = Object.hasOwn(fields, field) ? fields[field] : undefined;
    if (rule === undefined) {
      const known = Object.keys(fields).join(', ');
      return { field, message: `This view has no field "${field}".${known && ` Its fields are ${known}.`}` };
    }
    if (search.getAll(field).length > 1) return { field, message: `The URL has the field "${field}" twice.` };
    const expected = rule(value);
    if (expected !== undefined) return { field, message: `${field}=${value} is not valid. Use ${expected}.` };
  }
  const last = findRange(search.get('range') ?? undefined);
  if (last === undefined || !(search.has('fromMs') || search.has('toMs'))) return undefined;
  return { field: 'range', message: `range=${last.name} cannot be combined with fromMs or toMs.` };
}

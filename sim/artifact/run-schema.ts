import { isNodeId } from '../../runtime/actor/address.js';
import { t, type InferFields, type Type } from '../../runtime/schema/schema.js';
import { validateLogOptions, type WriteAheadLogOptions } from '../../runtime/storage/index.js';
import type { Violation } from '../properties/property.js';
import type { Setup } from '../setup.js';
import type { RunDigest } from '../trace/run-digest.js';

/** Longer than any simulated run. */
const DURATION_MAX_MS = 1e12;
const NODES_MAX = 10_000;

function refined<T>(base: Type<T>, describes: string, holds: (value: T) => boolean): Type<T> {
  return {
    describes,
    check(value, path) {
      const fault = base.check(value, path);
      if (fault !== undefined) return fault;
      return holds(value as T) ? undefined : `${path}: expected ${describes}, got ${shown(value)}`;
    },
  };
}

function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? typeof value;
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}

/** Like `t.object`, but allows further fields. A scenario's `setup` may return more than the simulator reads. */
function objectWith<F extends Readonly<Record<string, Type<unknown>>>>(fields: F): Type<InferFields<F>> {
  const type = t.object(fields);
  const names = Object.keys(fields);
  return {
    describes: type.describes,
    check(value, path) {
      if (typeof value !== 'object' || value === null || Array.isArray(value)) return type.check(value, path);
      return type.check(Object.fromEntries(names.map((name) => [name, Reflect.get(value, name)])), path);
    },
  };
}

const nodeId = refined(t.string, 'a node id (letters, digits, "-", "_", ".")', isNodeId);
export const durationMs = refined(
  t.number,
  'a non-negative number of milliseconds',
  (ms) => ms >= 0 && ms <= DURATION_MAX_MS,
);
export const count = refined(t.int, 'a non-negative integer', (n) => n >= 0);

/** A step is identified as `node:step`. The string is empty for a violation that occurs before the first step. */
const STEP = /^$|^[A-Za-z0-9][A-Za-z0-9._-]{0,63}:\d{1,16}$/;
export const stepAddress = refined(t.string, 'a step such as n1:17', (text) => STEP.test(text));

const nodePlan = objectWith({
  id: nodeId,
  program: t.string,
  params: t.plain,
  role: t.oneOf('server', 'client', 'store', 'sink'),
  hostName: t.optional(nodeId),
});

const nodeList = refined(
  t.array(nodePlan),
  `1 to ${NODES_MAX} nodes with distinct ids`,
  (nodes: readonly { readonly id: string }[]) =>
    nodes.length > 0 && nodes.length <= NODES_MAX && new Set(nodes.map(({ id }) => id)).size === nodes.length,
);

const message: Type<Setup['workload'][number]['message']> = {
  describes: 'a message',
  check(value, path) {
    const type = (value as { type?: unknown } | null)?.type;
    return typeof type === 'string' ? t.plain.check(value, path) : `${path}.type: expected a string`;
  },
};

const storage: Type<WriteAheadLogOptions> = {
  describes: 'write-ahead log sizes',
  check(value, path) {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return `${path}: expected an object`;
    const fault = validateLogOptions(value);
    return fault === undefined ? undefined : `${path}.${fault}`;
  },
};

export const setup: Type<Setup> = objectWith({
  nodes: nodeList,
  workload: t.array(objectWith({ atMs: durationMs, to: t.string, message })),
  storage: t.optional(storage),
  epochMs: t.optional(count),
});

export const violations: Type<readonly Violation[]> = t.array(
  t.object({
    property: t.string,
    kind: t.oneOf('always', 'eventually', 'crash'),
    step: stepAddress,
    atMs: durationMs,
    message: t.string,
    propertyError: t.optional(t.string),
  }),
);

const marks = refined(
  t.string,
  'hexadecimal digits, four for each mark',
  (text) => text.length % 4 === 0 && /^[0-9a-f]*$/.test(text),
);

export const runDigest: Type<RunDigest> = t.object({
  stride: refined(t.int, 'a positive integer', (n) => n >= 1),
  nodes: t.record(t.object({ steps: count, marks })),
  last: t.array(t.object({ step: t.string, atMs: t.string, text: t.string })),
});

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { defaultChangeOptions } from '../../../protocols/etcd/options.js';
import { DEFAULT_GOSSIP_OPTIONS } from '../../../protocols/gossip/options.js';
import { defaultMemberOptions } from '../../../protocols/lease/member/options.js';
import { defaultServerOptions } from '../../../protocols/lease/server/state.js';
import { RAFT_DEFAULTS } from '../../../protocols/raft/parameters.js';
import { defaultStoreLimits } from '../../../protocols/store/limits.js';
import { configSchema } from '../../../service/config/config.js';

const page = readFileSync('docs/reference/configuration.md', 'utf8');
const [nodeSettings = '', coordinatorOptions = ''] = page.split('\n## Coordinator options');

const namesIn = (tables: string): string[] => [...tables.matchAll(/^\| `([^`]+)` +\|/gm)].map(([, name = '']) => name);

/** The paths of a schema's leaf settings, in the page's notation. */
function settingsOf(schema: z.core.$ZodType, path: string): string[] {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault)
    return settingsOf(schema.unwrap(), path);
  if (schema instanceof z.ZodPipe) return settingsOf(schema.out, path);
  if (schema instanceof z.ZodObject)
    return Object.entries<z.core.$ZodType>(schema.shape).flatMap(([key, value]) =>
      settingsOf(value, path === '' ? key : `${path}.${key}`),
    );
  let elements: string[] = [];
  if (schema instanceof z.ZodArray) elements = settingsOf(schema.element, `${path}[]`);
  if (schema instanceof z.ZodRecord) elements = settingsOf(schema.valueType, `${path}.NAME`);
  return elements.length > 1 ? elements : [path];
}

it('has exactly one row for each setting of a node', () => {
  // `recording` has its own row in the settings table, because it can be a boolean as well as an object.
  expect(namesIn(nodeSettings).sort()).toEqual([...settingsOf(configSchema, ''), 'recording'].sort());
});

it.each([
  ['Raft', Object.keys(RAFT_DEFAULTS)],
  ['Member', Object.keys(defaultMemberOptions)],
  ['Lease store', Object.keys(defaultServerOptions).filter((key) => key !== 'limits')],
  ['Lease store', Object.keys(defaultStoreLimits).map((key) => `limits.${key}`)],
  ['etcd write', Object.keys(defaultChangeOptions)],
  ['Gossip', Object.keys(DEFAULT_GOSSIP_OPTIONS)],
])('has a row for each of the %s options', (title, options) => {
  const section = coordinatorOptions.split('\n### ').find((text) => text.startsWith(`${title} options`)) ?? '';
  expect(namesIn(section)).toEqual(expect.arrayContaining(options));
});

it.each([
  'reference/configuration',
  'operating/api',
  'operating/history',
  'operating/recordings',
  'operating/upgrading',
  'getting-started/cluster',
])('docs/%s.md shows only valid settings', (name) => {
  const required = { node: 'n1', cluster: 'shop', listen: '127.0.0.1:0', coordinator: 'raft', dataDirectory: 'n1' };
  const examples = [...readFileSync(`docs/${name}.md`, 'utf8').matchAll(/```yaml\n([^]*?)```/g)]
    .map(([, text = '']) => parse(text) as object)
    .filter((example) => !('version' in example));
  expect(examples).not.toEqual([]);
  for (const example of examples) expect(configSchema.safeParse({ ...required, ...example }).error).toBeUndefined();
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { FileFaultsError } from '../parsing/yaml-text.js';
import { damagedValue } from '../fuzz/damage.fixture.js';
import { readConfig, type NodeConfig } from './config.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-config-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const SECRET = 'correct-horse';
const LEAST = { node: 'n1', cluster: 'shop', coordinator: 'raft', listen: '127.0.0.1:7101', dataDirectory: 'data' };
const RICH = {
  ...LEAST,
  peers: { n2: '[::1]:7102' },
  members: ['n1', 'n2'],
  coordinatorOptions: { electionTimeoutMs: { min: 150, max: 300 } },
  http: { listen: '127.0.0.1:7200', tokens: 'tokens.json' },
  tasks: 'tasks.yaml',
  recording: true,
  sink: 'http://127.0.0.1:8080',
  executors: {
    shell: { environment: { PASSWORD: SECRET } },
    http: { allow: ['https://api.example.org'] },
    interpreters: { python: ['python3', '-u'] },
    threads: 'threads.js',
  },
  labels: ['gpu'],
  prefetch: 64,
  scaling: { cpuPercent: { low: 60, high: 80 } },
  healing: [{ when: 'heapPercent', above: 90, do: 'restart' }],
};

const format = fc.constantFrom('json', 'yaml');

function textOf(values: unknown, format: string): string {
  return format === 'json' ? JSON.stringify(values, null, 1) : stringify(values, { aliasDuplicateObjects: false });
}

/** Returns the parsed configuration or its validation errors. Any other error fails the test. */
function outcomeOf(text: string, format: string): NodeConfig | FileFaultsError {
  const file = join(folder, `n1.${format}`);
  writeFileSync(file, text);
  try {
    return readConfig(file);
  } catch (error) {
    if (error instanceof FileFaultsError) return error;
    throw error;
  }
}

it('a configuration is read as written, for any node names', async () => {
  // YAML could misread some of these names, and `constructor` exists on every object.
  const name = fc.oneof(fc.stringMatching(/^[a-z\d][\w.-]{0,20}$/), fc.constantFrom('null', '007', 'constructor'));
  const drawn = fc.record({
    names: fc.uniqueArray(name, { minLength: 1, maxLength: 4 }),
    cluster: fc.string({ minLength: 1 }),
    port: fc.nat(65_535),
    slots: fc.integer({ min: 1, max: 1024 }),
  });
  await fc.assert(
    fc.property(drawn, format, ({ names: [node, ...others], cluster, port, slots }, format) => {
      const peersAt = (address: unknown): object => Object.fromEntries(others.map((other) => [other, address]));
      const values = { ...LEAST, node, cluster, slots, listen: `127.0.0.1:${port}`, peers: peersAt(`[::1]:${port}`) };
      expect(outcomeOf(textOf(values, format), format)).toMatchObject({
        ...values,
        listen: { host: '127.0.0.1', port },
        peers: peersAt({ host: '::1', port }),
        dataDirectory: join(folder, 'data'),
      });
    }),
    { numRuns: 30 },
  );
});

it('a short form gives the same result or error as its long form', async () => {
  const word = fc.constantFrom('', 'a', '127.0.0.1:7200');
  const words = fc.oneof(word, fc.array(fc.oneof(word, fc.constantFrom(1, null)), { maxLength: 2 }));
  const interpreter = (python: unknown): object => ({ executors: { interpreters: { python } } });
  const forms = fc.oneof(
    word.map((file) => [{ tasks: file }, { tasks: { file } }]),
    word.map((listen) => [{ http: listen }, { http: { listen } }]),
    word.map((module) => [{ executors: { threads: module } }, { executors: { threads: { module } } }]),
    words.map((command) => [interpreter(command), interpreter({ command: [command].flat() })]),
  );
  await fc.assert(
    fc.property(forms, (both) => {
      const [short, long] = both
        .map((form) => outcomeOf(JSON.stringify({ ...LEAST, ...form }), 'json'))
        .map((outcome) =>
          outcome instanceof FileFaultsError ? outcome.faults.map(({ message }) => message) : outcome,
        );
      expect(short).toEqual(long);
    }),
    { numRuns: 30, examples: [[[interpreter([]), interpreter({ command: [] })]]] },
  );
});

it('a corrupted configuration is either read, or rejected with positions and without revealing secrets', async () => {
  expect(outcomeOf(textOf(RICH, 'yaml'), 'yaml')).toMatchObject({ node: 'n1' });
  const changed = fc.tuple(damagedValue(RICH), format).map(([values, format]) => {
    // Writing deeply nested values as YAML is slow, and JSON is valid YAML.
    return [JSON.stringify(values), format] as const;
  });
  const cutOff = fc.tuple(fc.nat(), format).map(([length, format]) => {
    const text = textOf(RICH, format);
    return [text.slice(0, length % text.length), format] as const;
  });
  await fc.assert(
    fc.property(fc.oneof({ weight: 3, arbitrary: changed }, cutOff), ([text, format]) => {
      const outcome = outcomeOf(text, format);
      if (!(outcome instanceof FileFaultsError)) return void expect(outcome.dataDirectory).toMatch(/^\//);
      expect(outcome.message).toMatch(/n1\.\w+:\d+:\d+: /);
      expect(outcome.message).not.toContain(SECRET);
      for (const { line } of outcome.faults) expect(text.split('\n')[line - 1]).toBeDefined();
    }),
  );
});

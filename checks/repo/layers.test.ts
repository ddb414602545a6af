import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { cruiseLayers, type LayerReport } from './layers.js';

const repository = resolve(import.meta.dirname, '../..');

/** An importing file, its only line, and the rule that must report it. */
const forbidden: readonly (readonly [from: string, line: string, rule: string])[] = [
  ['runtime/to-protocol.ts', `import '../protocols/raft/index.js';`, 'runtime-core'],
  ['runtime/to-edge.ts', `import './node/index.js';`, 'runtime-core'],
  ['runtime/to-builtin.ts', `import 'node:fs';`, 'runtime-core'],
  ['runtime/to-builtin-type.ts', `import type { Stats } from 'node:fs';\nexport type S = Stats;`, 'runtime-core'],
  ['runtime/to-pool.ts', `import 'piscina';`, 'runtime-core'],
  ['runtime/node/to-sim.ts', `import '../../sim/index.js';`, 'runtime-node'],
  ['protocols/raft/to-edge.ts', `import '../../runtime/node/index.js';`, 'protocols'],
  ['protocols/raft/to-scheduler.ts', `import '../../scheduler/index.js';`, 'protocols'],
  ['protocols/raft/to-inner.ts', `import '../lease/inner.js';`, 'protocol-through-its-index'],
  ['scheduler/to-service.ts', `import '../service/node/index.js';`, 'scheduler-core'],
  ['scheduler/to-sim.ts', `import '../sim/index.js';`, 'scheduler-core'],
  ['scheduler/to-library.ts', `import 'yaml';`, 'scheduler-core'],
  ['service/node/to-sim.ts', `import '../../sim/index.js';`, 'service'],
  ['service/node/to-props.ts', `import '../../props/index.js';`, 'service'],
  ['service/node/to-web.ts', `import '../../web/index.js';`, 'service'],
  ['sim/to-protocol.ts', `import '../protocols/raft/index.js';`, 'sim-core'],
  ['sim/to-hunt.ts', `import './hunt/index.js';`, 'sim-core'],
  ['sim/to-builtin.ts', `import 'node:worker_threads';`, 'sim-core'],
  ['sim/hunt/to-edge.ts', `import '../../runtime/node/index.js';`, 'sim-edge'],
  ['sim/to-calendar.ts', `import '../runtime/node/calendar.js';`, 'sim-core'],
  ['sim/hunt/to-props.ts', `import '../../props/index.js';`, 'sim-edge'],
  ['sim/placement/to-pool.ts', `import 'piscina';`, 'piscina-in-hunt-only'],
  ['props/to-service.ts', `import '../service/node/index.js';`, 'props-core'],
  ['props/to-vitest.ts', `import 'vitest';`, 'props-core'],
  ['props/to-cli.ts', `import '../cli/main.js';`, 'props-core'],
  ['testing/to-vitest.ts', `import 'vitest';`, 'vitest-in-one-module'],
  ['testing/to-product.ts', `import '../props/product/scenarios.js';`, 'testing-without-self-tests'],
  ['props/product/to-testing.ts', `import '../../testing/index.js';`, 'props-edge'],
  ['props/to-product.ts', `import './product/scenarios.js';`, 'props-core'],
  ['service/node/to-tasks.ts', `import '../../tasks/index.js';`, 'service'],
  ['tasks/to-sim.ts', `import '../sim/index.js';`, 'tasks'],
  ['tasks/replay/to-library.ts', `import '../index.js';`, 'tasks-lowest-parts'],
  ['protocols/node/to-scheduler.ts', `import '../../scheduler/index.js';`, 'protocols-node'],
  ['protocols/raft/to-client.ts', `import '../node/index.js';`, 'protocols'],
  ['sim/races/access/to-search.ts', `import '../search/block.js';`, 'sim-order'],
  ['scheduler/model/to-store.ts', `import '../store/keys.js';`, 'scheduler-order'],
  ['scheduler/unlisted/to-store.ts', `import '../store/keys.js';`, 'scheduler-order'],
  ['service/config/to-node.ts', `import '../node/index.js';`, 'service-order'],
  ['service/node/to-keys.ts', `import '../../scheduler/store/keys.js';`, 'scheduler-through-its-indexes'],
  ['service/node/to-testing.ts', `import '../../testing/index.js';`, 'below-testing'],
  ['testing/to-cli.ts', `import '../cli/main.js';`, 'cli-is-a-leaf'],
  ['sim/run.ts', `import './world/state.js';`, 'sim-order'],
  ['sim/faults/to-type.ts', `export type { State } from '../world/state.js';`, 'sim-order'],
  ['service/node/up.fixture.ts', `import '../../testing/index.js';`, 'below-testing'],
  ['protocols/raft/up.fixture.ts', `import '../../scheduler/index.js';`, 'protocol-fixtures'],
  ['testing/up.fixture.ts', `import '../bench/first.js';`, 'below-checks'],
  ['test-support/to-runtime.ts', `import '../runtime/index.js';`, 'test-support'],
  ['service/node/to-support.ts', `import '../../test-support/ports.js';`, 'no-test-support-in-the-product'],
  ['terminal/to-sim.ts', `import '../sim/index.js';`, 'terminal'],
  ['cli/to-nowhere.ts', `import './nowhere.js';`, 'no-unresolvable'],
  ['cli/to-test.ts', `import './some.test.js';`, 'no-test-outside-tests'],
  ['cli/to-fixture.ts', `import './some.fixture.js';`, 'no-fixture-in-shipped-code'],
  ['cli/to-development.ts', `import 'typescript';`, 'no-development-library-in-shipped-code'],
];

const allowed: readonly (readonly [from: string, line: string])[] = [
  ['runtime/index.ts', `import 'seedrandom';`],
  ['runtime/node/index.ts', `import 'node:fs';\nimport '../index.js';\nimport 'msgpackr';`],
  ['protocols/lease/inner.ts', `import '../../runtime/index.js';`],
  ['protocols/lease/index.ts', `import './inner.js';`],
  ['protocols/raft/index.ts', `import '../lease/index.js';`],
  ['scheduler/index.ts', `import '../protocols/raft/index.js';`],
  [
    'service/node/index.ts',
    `import 'node:http';\nimport '../../scheduler/index.js';\nimport '../../runtime/node/index.js';`,
  ],
  ['sim/index.ts', `import '../runtime/index.js';`],
  ['runtime/node/calendar.ts', `import '../index.js';`],
  [
    'sim/hunt/index.ts',
    `import 'piscina';\nimport 'node:worker_threads';\nimport '../index.js';\nimport '../../runtime/node/calendar.js';`,
  ],
  ['props/index.ts', `import 'fast-check';\nimport '../sim/index.js';\nimport '../scheduler/index.js';`],
  ['scheduler/store/keys.ts', ''],
  ['scheduler/store/index.ts', `import './keys.js';`],
  ['scheduler/worker/state.ts', `import '../store/keys.js';`],
  ['testing/index.ts', `import '../scheduler/store/index.js';`],
  ['web/index.ts', ''],
  ['tasks/index.ts', `import '../service/node/index.js';`],
  ['props/product/scenarios.ts', `import 'node:fs';\nimport '../../tasks/index.js';`],
  ['protocols/node/index.ts', `import '../lease/inner.js';\nimport '../../runtime/node/index.js';`],
  ['sim/races/search/block.ts', ''],
  ['sim/world/state.ts', 'export type State = 1;'],
  ['sim/scenario.ts', `import type { State } from './world/state.js';\nexport type S = State;`],
  ['test-support/ports.ts', `import 'node:net';`],
  ['service/node/ports.fixture.ts', `import '../../test-support/ports.js';`],
  ['cli/main.ts', `import '../props/index.js';\nimport '../sim/hunt/index.js';\nimport 'node:fs';`],
  ['cli/some.test.ts', `import '../protocols/lease/inner.js';\nimport './some.fixture.js';\nimport 'vitest';`],
  ['cli/some.fixture.ts', ''],
];

/** The real subfolders, and two that the rules do not list. In the test's tree, each imports all of its siblings. */
const siblings = ['sim', 'sim/process'].map((top) => {
  const real = readdirSync(join(repository, top), { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return { top, folders: [...real.map(({ name }) => name), 'unlisted', 'also-unlisted'] };
});

describe('on a tree with forbidden imports', () => {
  const tree = mkdtempSync(join(tmpdir(), 'orrery-layers-'));
  let report: LayerReport;

  function write(path: string, text: string): void {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    writeFileSync(join(tree, path), `${text}\nexport {};\n`);
  }

  beforeAll(async () => {
    for (const [path, line] of [...allowed, ...forbidden]) write(path, line);
    for (const { top, folders } of siblings) {
      for (const folder of folders) {
        write(`${top}/${folder}/imported.ts`, '');
        write(`${top}/${folder}/importer.ts`, folders.map((other) => `import '../${other}/imported.js';`).join('\n'));
      }
    }
    write('bench/first.ts', `import './second.js';`);
    write('bench/second.ts', `import './first.js';`);
    symlinkSync(join(repository, 'node_modules'), join(tree, 'node_modules'), 'junction');
    copyFileSync(join(repository, 'package.json'), join(tree, 'package.json'));
    report = await cruiseLayers(repository, tree);
  });
  afterAll(() => rmSync(tree, { recursive: true, force: true }));

  test('every module of the tree is cruised', () => {
    expect(report.moduleCount).toBe(
      allowed.length + forbidden.length + 2 + 2 * siblings.flatMap(({ folders }) => folders).length,
    );
  });

  test.each(forbidden)('%s is reported: %s', (from, _line, rule) => {
    expect(
      report.violations.filter((violation) => violation.from === from).map((violation) => violation.rule),
    ).toContain(rule);
  });

  test('a cycle is reported', () => {
    expect(report.violations).toContainEqual({ rule: 'no-cycles', from: 'bench/first.ts', to: 'bench/second.ts' });
  });

  test.each(siblings)('a cycle between any two folders of $top is reported', ({ top, folders }) => {
    const reported = new Set(
      report.violations.filter(({ rule }) => rule.endsWith('-order')).map(({ from, to }) => `${from} ${to}`),
    );
    const mayImport = (from: string, to: string): boolean =>
      !reported.has(`${top}/${from}/importer.ts ${top}/${to}/imported.ts`);
    const cycles = folders.flatMap((a) =>
      folders.filter((b) => a < b && mayImport(a, b) && mayImport(b, a)).map((b) => [a, b]),
    );
    expect(cycles).toEqual([]);
  });

  test('allowed imports are not reported', () => {
    const allowedPaths = allowed.map(([from]) => from);
    expect(report.violations.filter(({ from }) => allowedPaths.includes(from))).toEqual([]);
  });
});

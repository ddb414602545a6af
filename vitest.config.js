import { availableParallelism } from 'node:os';
import { configDefaults, defineConfig } from 'vitest/config';
import { BaseSequencer } from 'vitest/node';
import { builtModules } from './checks/vitest/built-modules.js';
import { QUICK_FILES } from './checks/vitest/quick-files.ts';
import edgeProject from './tsconfig.edge.json' with { type: 'json' };
import pureProject from './tsconfig.pure.json' with { type: 'json' };

const SOURCE_FOLDERS = [...new Set([...pureProject.include, ...edgeProject.include].map((glob) => glob.split('/')[0]))];
const NOT_TESTS = [...configDefaults.exclude, 'dist/**', 'coverage/**', 'orrery-out/**', 'checks/compatibility/**'];
/** The numbered examples are written as users' projects, so their tests have no layer suffix. */
const EXAMPLES = 'examples/[0-9]*/*.test.ts';
/** Nodes and simulations make mostly short-lived objects, which a larger young generation collects more cheaply. */
const LARGE_YOUNG_HEAP = ['--max-semi-space-size=64'];

/**
 * The test layers, in the order in which they start. CONTRIBUTING.md says which one to use. Most files share a process,
 * because loading the simulator or a node takes longer than running a typical file.
 */
const LAYERS = [
  { name: 'node', include: ['**/*.node.test.ts'], isolate: false, execArgv: LARGE_YOUNG_HEAP },
  { name: 'isolated', include: ['**/*.isolated.test.ts', EXAMPLES], isolate: true },
  { name: 'sim', include: ['**/*.sim.test.ts'], isolate: false, execArgv: LARGE_YOUNG_HEAP },
  {
    name: 'unit',
    include: ['**/*.test.ts'],
    exclude: ['**/*.{sim,isolated,node}.test.ts', EXAMPLES],
    isolate: false,
    // The package's own name resolves to `dist/`, which this layer must not need.
    alias: [{ find: /^orrery$/, replacement: `${import.meta.dirname}/runtime/index.ts` }],
  },
];

/**
 * Starts with the tests of real nodes, because they take longest. Ends with the short
 * unit tests, which keep every core busy until the last one.
 */
class LayerSequencer extends BaseSequencer {
  async sort(files) {
    const rank = ({ project }) => LAYERS.findIndex(({ name }) => name === project.name);
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

/** The options of every layer. `maxWorkers` is not among them, because it would override `--maxWorkers`. */
const LAYER_OPTIONS = {
  // Use processes, not threads, so that a test can start, watch and terminate its own worker threads.
  pool: 'forks',
  // Let Node load the compiled modules without transforming them again.
  server: { deps: { external: [/\/dist\//] } },
  // These timeouts are generous, because a CI machine can be busy and four times slower than a laptop.
  testTimeout: 400_000,
  hookTimeout: 600_000,
  expect: { poll: { timeout: 60_000 } },
  setupFiles: ['./checks/vitest/fixed-seed.ts', './checks/vitest/quick-equality.ts', './checks/vitest/source-maps.ts'],
};

// Node parses these certificates at every start, which triples its start-up time. The tests connect only to loopback.
delete process.env.NODE_EXTRA_CA_CERTS;
// The TypeScript compiler prefers this variable to the real path, which differs behind a symbolic link.
process.env.PWD = process.cwd();

/** `--mode quick` selects the files of `npm test`, and `--mode rest` all others. By default, every file is selected. */
function filesOf({ name, include, exclude = [] }, mode) {
  const quick = name === 'unit' ? include : QUICK_FILES[name];
  return {
    include: mode === 'quick' ? quick : include,
    exclude: [...NOT_TESTS, ...exclude, ...(mode === 'rest' ? quick : [])],
  };
}

export default defineConfig(({ mode }) => {
  if (mode === 'long') process.env.ORRERY_LONG_RUN = 'true';
  const tags = [
    { name: 'long', description: 'Runs only in `npm run test:long`.', skip: process.env.ORRERY_LONG_RUN !== 'true' },
  ];
  return {
    test: {
      // Tests of real nodes spend much of their time waiting for elections and leases, so use more workers than cores.
      maxWorkers: Math.ceil(1.5 * availableParallelism()),
      sequence: { sequencer: LayerSequencer },
      reporters: ['default', ['./checks/vitest/tally.ts', { isQuick: mode === 'quick' }]],
      projects: LAYERS.map((layer) => ({
        plugins: [builtModules(import.meta.dirname, SOURCE_FOLDERS)],
        test: { ...LAYER_OPTIONS, ...layer, ...filesOf(layer, mode), tags },
      })),
    },
  };
});

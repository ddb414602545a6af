// The layers: what each folder may import. Tests may import anything. The linter keeps sources from importing dist/.
import pureProject from './tsconfig.pure.json' with { type: 'json' };

const test = '\\.test\\.ts$';
const fixture = '\\.fixture\\.ts$';
/** The parts of pure folders that may use Node's APIs. */
const edges = pureProject.exclude
  .filter((place) => !place.startsWith('*'))
  .map((place) => (place.endsWith('.ts') ? `${place.replace('.', '\\.')}$` : `${place}/`));
const simEdge = `^(${edges.filter((place) => place.startsWith('sim/')).join('|')})`;
/** A folder without its edges. */
const coreOf = (folder) => `^(?!${edges.join('|')})${folder}/`;
const anyLibrary = ['(^|/)node_modules/'];
const coreLibraries = ['(^|/)node_modules/(seedrandom|@types/seedrandom|msgpackr|@noble/hashes)/'];
const propsLibraries = [...coreLibraries, '(^|/)node_modules/fast-check/'];

/** A rule that lets the files matching `from` import only the files matching `may`. */
function only(name, comment, from, may, { builtins = false } = {}) {
  return {
    name,
    comment,
    severity: 'error',
    from,
    to: builtins ? { pathNot: may, dependencyTypesNot: ['core'] } : { pathNot: may },
  };
}

/** The subfolders and top-level files of these folders, lowest first. Each may import only earlier ones. `a|b` is one part. */
const ORDER = {
  scheduler: `model options observations store definitions task-files capacity election clock effects requests rollouts retention durable
    discovery dispatcher worker remote-client remote retries workflows schedules forecast api-actor upgrade program promise fault-points index`,
  service: `packaging parsing log process values journal config tracing client lifecycle certificates membership status backup
    autoscaling self-healing definitions etcd metrics run-logs executors control archive recording http grpc node`,
  sim: `setup fate scenario run arbitrary-workload draw-setup process-nodes clock disk network timing properties checkers define-scenario protocol-checks faults races/ordering
    races/access trace usage guard world minimise exploration artifact races/search explanation races/cause recording index loading process
    races/bull-queues races/footprints database|races/changes placement user-index races/cause-of-failure races/operations hunt saved-run`,
  'sim/process': `observe messages addresses event-loop microtasks process globals host resource-watch randomness durations modules stacks
    isolation fs timing tracing tracer builtins net http http2 crypto threads obstacles kernel-node loader warm-code builtin-table simulated-process machine
    shared-blocks search-cache node-process inline-client`,
};
/** These parts describe the input and the result of a whole run, so they may import types from later parts. */
const RUN_TYPES = ['sim/scenario', 'sim/run'];

function orderRules([top, list]) {
  const parts = list.split(/\s+/);
  const pathOf = (names) => `^${top}/(${names.join('|')})(/|\\.ts$)`;
  const rule = (from, allowed) => ({
    name: `${top.replace('/', '-')}-order`,
    comment: `A part of ${top}/ imports only itself and the parts before it in ORDER. Add a new part to that list.`,
    severity: 'error',
    from,
    to: { path: `^${top}/`, ...allowed },
  });
  return [
    ...parts.map((part, index) =>
      rule(
        { path: pathOf([part]), pathNot: [test, fixture] },
        {
          pathNot: pathOf(parts.slice(0, index + 1)),
          ...(RUN_TYPES.includes(`${top}/${part}`) && { dependencyTypesNot: ['type-only'] }),
        },
      ),
    ),
    rule({ path: `^${top}/`, pathNot: [test, fixture, pathOf(parts)] }, {}),
  ];
}

const layers = [
  ...Object.entries(ORDER).flatMap(orderRules),
  {
    name: 'scheduler-through-its-indexes',
    comment: 'Other folders import the top-level files of scheduler/ and the index of each subfolder.',
    severity: 'error',
    from: { pathNot: [test, fixture, '^scheduler/'] },
    to: { path: '^scheduler/[^/]+/', pathNot: ['^scheduler/[^/]+/index\\.ts$', fixture] },
  },
  {
    name: 'cli-is-a-leaf',
    comment: 'Nothing imports from cli/, except for its fixtures. Shared code belongs in testing/ or terminal/.',
    severity: 'error',
    from: { pathNot: [test, fixture, '^cli/'] },
    to: { path: '^cli/', pathNot: fixture },
  },
  {
    name: 'below-testing',
    comment: 'The product and the simulator do not import the test harnesses or terminal output.',
    severity: 'error',
    from: { path: '^(service|tasks|web)/', pathNot: test },
    to: { path: '^(testing|terminal|cli)/|^props/(coordination|mutation|product|trials)/' },
  },
  {
    name: 'below-checks',
    comment: 'Neither shipped code nor its fixtures import checks or benchmarks.',
    severity: 'error',
    from: { path: '^(?!checks/|bench/)[^/]+/', pathNot: test },
    to: { path: '^(checks|bench)/' },
  },
  only(
    'test-support',
    'The tests of every layer use test-support/, so it imports no other folder.',
    { path: '^test-support/', pathNot: test },
    ['^test-support/', ...anyLibrary],
    { builtins: true },
  ),
  {
    name: 'no-test-support-in-the-product',
    comment: 'The product imports test-support/ only in its tests and fixtures.',
    severity: 'error',
    from: { path: '^(service|tasks|web)/', pathNot: [test, fixture] },
    to: { path: '^test-support/' },
  },
  only(
    'terminal',
    'Terminal output imports only libraries, the list of control characters, assertions and the duration parser.',
    { path: '^terminal/', pathNot: [test, fixture] },
    ['^terminal/', '^service/parsing/', '^runtime/(assert|parsing/duration)', ...anyLibrary],
    { builtins: true },
  ),
  only('runtime-core', 'The runtime core imports itself only.', { path: coreOf('runtime'), pathNot: test }, [
    coreOf('runtime'),
    ...coreLibraries,
  ]),
  only(
    'runtime-node',
    'runtime/node imports the runtime, node:* and libraries.',
    { path: '^runtime/node/', pathNot: test },
    ['^runtime/', ...anyLibrary],
    { builtins: true },
  ),
  only(
    'protocols',
    'A protocol imports the runtime core and protocols.',
    { path: coreOf('protocols'), pathNot: [test, fixture] },
    [coreOf('runtime'), coreOf('protocols'), ...coreLibraries],
  ),
  only(
    'protocols-node',
    'The clients for async code import the runtime and protocols, and nothing of the scheduler.',
    { path: '^protocols/node/', pathNot: [test, fixture] },
    ['^runtime/', '^protocols/'],
  ),
  only(
    'protocol-fixtures',
    'The fixtures of a protocol may also import fast-check.',
    { path: `${coreOf('protocols')}.*${fixture}` },
    [coreOf('runtime'), coreOf('protocols'), ...propsLibraries],
  ),
  {
    name: 'protocol-through-its-index',
    comment: 'Another protocol is imported through its index only.',
    severity: 'error',
    from: { path: '^protocols/([^/]+)(?:/|$)', pathNot: [test, '^protocols/node/'] },
    to: { path: '^protocols/[^/]+/', pathNot: ['^protocols/$1/', '^protocols/[^/]+/index\\.ts$'] },
  },
  only(
    'scheduler-core',
    'The scheduler core imports the runtime core, protocols and itself.',
    { path: coreOf('scheduler'), pathNot: test },
    [coreOf('runtime'), coreOf('protocols'), coreOf('scheduler'), ...coreLibraries],
  ),
  {
    name: 'service',
    comment: 'service/ imports neither the library that is built on it, nor sim, props and web.',
    severity: 'error',
    from: { path: '^service/', pathNot: test },
    to: { path: '^(tasks|sim|props|web)/' },
  },
  {
    name: 'tasks',
    comment: 'tasks/ imports the runtime, protocols, the scheduler and service/.',
    severity: 'error',
    from: { path: '^tasks/', pathNot: test },
    to: { path: '^(sim|props|web)/' },
  },
  {
    name: 'tasks-lowest-parts',
    comment: 'The replay engine, the outbox and the guards import nothing else from tasks/.',
    severity: 'error',
    from: { path: '^tasks/(replay|outbox|guards)/', pathNot: [test, fixture] },
    to: { path: '^tasks/', pathNot: '^tasks/$1/' },
  },
  only(
    'sim-core',
    'The simulator imports the runtime core and its own core; threads, files and the inspector live in its edge folders.',
    { path: coreOf('sim'), pathNot: [test, fixture] },
    [coreOf('runtime'), coreOf('sim'), ...coreLibraries],
  ),
  only(
    'sim-fixtures',
    "The fixtures of the simulator's core may also import fast-check.",
    { path: `${coreOf('sim')}.*${fixture}` },
    [coreOf('runtime'), coreOf('sim'), ...propsLibraries],
  ),
  only(
    'sim-kernel-node',
    'The startNode of a simulated process shares its asks, clients and work with the real one.',
    { path: '^sim/process/kernel-node/', pathNot: test },
    ['^runtime/', '^sim/'],
    { builtins: true },
  ),
  only(
    'sim-edge',
    'The edge of the simulator imports the runtime core, its calendar, heap limits and readText, the simulator, node:* and libraries.',
    { path: simEdge, pathNot: [test, '^sim/process/kernel-node/'] },
    [coreOf('runtime'), '^runtime/node/(calendar|heap/heap-limits|read-text)\\.ts$', '^sim/', ...anyLibrary],
    { builtins: true },
  ),
  {
    name: 'piscina-in-hunt-only',
    comment: 'Only sim/hunt imports the worker pool.',
    severity: 'error',
    from: { path: '^sim/', pathNot: [test, '^sim/hunt/'] },
    to: { path: '(^|/)node_modules/piscina/' },
  },
  only(
    'props-core',
    'Properties import the runtime core, protocols, the scheduler core and the simulator.',
    { path: coreOf('props'), pathNot: test },
    [coreOf('runtime'), coreOf('protocols'), coreOf('scheduler'), '^sim/', coreOf('props'), ...propsLibraries],
  ),
  {
    name: 'props-edge',
    comment: "The tests of Orrery itself do not import the users' test tools.",
    severity: 'error',
    from: { path: '^props/', pathNot: test },
    to: { path: '^testing/' },
  },
  {
    name: 'testing-without-self-tests',
    comment: "The users' test tools import the properties, but not the code that only tests Orrery.",
    severity: 'error',
    from: { path: '^testing/', pathNot: [test, fixture] },
    to: { path: '^props/(coordination|mutation|product|trials)/' },
  },
  {
    name: 'vitest-in-one-module',
    comment: 'Of the shipped code, only testing/vitest.ts imports vitest.',
    severity: 'error',
    from: { path: '^(props|testing)/', pathNot: [test, fixture, '^testing/vitest\\.ts$'] },
    to: { path: '(^|/)node_modules/vitest/' },
  },
];

const hygiene = [
  {
    name: 'no-cycles',
    comment: 'No cycles, not even of types.',
    severity: 'error',
    from: { pathNot: test },
    to: { circular: true },
  },
  {
    name: 'no-unresolvable',
    comment: 'The other rules cannot see an import that does not resolve.',
    severity: 'error',
    from: {},
    to: { couldNotResolve: true },
  },
  {
    name: 'no-undeclared-library',
    comment: 'Every imported library is listed in package.json.',
    severity: 'error',
    from: {},
    to: {
      dependencyTypes: ['npm-no-pkg', 'npm-unknown'],
      // A peer that is also a development dependency is reported as both declared and undeclared.
      dependencyTypesNot: ['npm', 'npm-dev', 'npm-optional'],
    },
  },
  {
    name: 'no-development-library-in-shipped-code',
    comment: 'Shipped code imports only dependencies that a user installs.',
    severity: 'error',
    from: {
      path: '^(runtime|protocols|scheduler|service|tasks|sim|props|test-support|testing|terminal|cli)/',
      // Fixtures are not shipped. The two modules import optional peers.
      pathNot: [test, '\\.fixture\\.[jt]s$', '^testing/vitest\\.ts$', '^service/tracing/spans\\.ts$'],
    },
    to: { dependencyTypes: ['npm-dev'], dependencyTypesNot: ['type-only'] },
  },
  {
    name: 'no-test-outside-tests',
    comment: 'Nothing but a test imports a test.',
    severity: 'error',
    from: { pathNot: test },
    to: { path: test },
  },
  {
    name: 'no-fixture-in-shipped-code',
    comment: 'Fixtures serve tests, benchmarks and checks, and are left out of the package.',
    severity: 'error',
    from: { pathNot: [test, fixture, '^bench/', '^checks/', '^vitest\\.config\\.js$'] },
    to: { path: fixture },
  },
];

export default {
  forbidden: [...layers, ...hygiene],
  options: {
    doNotFollow: { path: 'node_modules' },
    // These programs have their own package.json, which `npm ci` does not install.
    exclude: {
      path: '^(dist|coverage|orrery-out|(bench/bugs|checks/database-clients|checks/older-peers)/programs|checks/applications/tests|checks/compatibility)/',
    },
    tsPreCompilationDeps: true,
    detectProcessBuiltinModuleCalls: true,
    skipAnalysisNotInRules: true,
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['types', 'import', 'node', 'default'],
      // Each import is tried with every extension, and the default list is long.
      extensions: ['.js', '.ts', '.tsx', '.d.ts'],
      cachedInputFileSystem: { cacheDuration: 600_000 },
    },
  },
};

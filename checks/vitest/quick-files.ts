/**
 * The files that `npm test` runs in addition to the `unit` layer. Each must be fast, install nothing, and either pass or
 * skip itself on Linux, macOS and Windows.
 */
export const QUICK_FILES = {
  sim: [
    'props/frozen-fingerprints.sim.test.ts',
    'sim/checkers/linearizability/linearizability.sim.test.ts',
    'props/raft/raft.sim.test.ts',
    'scheduler/features-together.sim.test.ts',
    'sim/minimise/minimiser.sim.test.ts',
    'sim/process/packages/servers.sim.test.ts',
    'sim/world/run-inline.sim.test.ts',
    'testing/clock/test-scheduler.sim.test.ts',
  ],
  node: [
    'cli/commands/task/durable.node.test.ts',
    'runtime/node/async-interface.node.test.ts',
    'service/http/api/api.node.test.ts',
    'service/http/api/members.node.test.ts',
    'tasks/everyday.node.test.ts',
    'sim/disk/disk-in-threads.node.test.ts',
    'testing/handlers/databases.node.test.ts',
  ],
  isolated: ['examples/01-counter/counter.test.ts', 'tasks/fake-timers.isolated.test.ts'],
} as const;

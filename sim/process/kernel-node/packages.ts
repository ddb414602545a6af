/*
 * All processes use the thread's copy of the packages that define actors. That saves evaluating them at each start, and
 * the kernel needs its own copy of the runtime's classes. So those packages must keep no state in their modules, and
 * must take their timers from `runtime/node/real-time.ts`.
 */
import { createRequire } from 'node:module';
import { required } from '../../../runtime/assert.js';
import type { StartOptions } from '../../../runtime/node/node-options.js';
import { followProcesses, type VirtualTime } from '../../../runtime/node/real-time.js';
import type { Embedding } from '../../world/host/machine.js';
import { Globals, onHost, runningProcess } from '../globals.js';
import { refusedFunction } from '../host/host-modules.js';
import type { OperatingSystem, Process } from '../process.js';
import { GuestHistory, type Guests } from './guests.js';
import { startKernelNode } from './kernel-node.js';
import { timeOf } from './process-time.js';

/** The packages that define actors, by their paths from this file. */
const SHARED_PACKAGES = {
  orrery: '../../../runtime/index.js',
  'orrery/node': '../../../runtime/node/index.js',
  'orrery/coordinator': '../../../protocols/node/coordinator/index.js',
  'orrery/raft': '../../../protocols/node/raft/index.js',
  'orrery/lease': '../../../protocols/lease/index.js',
  'orrery/lease-replicated': '../../../protocols/lease/replicated/index.js',
  'orrery/gossip': '../../../protocols/node/gossip/index.js',
  'orrery/scheduler': '../../../scheduler/index.js',
};

/** These functions of `orrery/node` would use the real disk or heap. */
const REFUSED = ['findLeaks', 'makeDirectory', 'openDirectoryDisk', 'readJournal'];
const REMEDY = "the simulator keeps the node's data, so leave this call out of the simulation";

/** The clocks of the processes that use the shared packages. */
const times = new WeakMap<Process, VirtualTime>();

followProcesses(() => {
  const process = runningProcess();
  return process && times.get(process);
});

const load = createRequire(import.meta.url);

/** The packages that the system's process gets instead of loading them. */
export function sharedPackages(system: OperatingSystem, guests: Guests): Embedding['packages'] {
  const exportsOf = (name: string, path: string): object => {
    const process = required(system.process, 'the process that imports a package');
    if (!times.has(process)) times.set(process, timeOf(process));
    const exports = onHost(() => load(path) as object);
    if (name !== 'orrery/node') return { ...exports };
    system.device(GuestHistory).expectsGuests = true;
    // See sim/races/operations/programs/replica.ts.
    process.local(Globals).object[Symbol.for('orrery.needsNodeId')] = true;
    return {
      ...exports,
      ...Object.fromEntries(REFUSED.map((key) => [key, refusedFunction(process, `${key}()`, REMEDY)])),
      startNode: (options: StartOptions) => startKernelNode(process, guests, options),
    };
  };
  return new Map(Object.entries(SHARED_PACKAGES).map(([name, path]) => [name, () => exportsOf(name, path)]));
}

import { createHook } from 'node:async_hooks';
import { performance, sleep } from '../real-time.js';
import { callsHere, type Leak } from './leak.js';
import { leakSearch } from './search.js';
import { WatchedActors } from './watched-actors.js';

/** Descriptions, by Node's async resource type. */
const HANDLES: Readonly<Record<string, string>> = Object.freeze({
  TCPSERVERWRAP: 'TCP server',
  TCPWRAP: 'TCP socket',
  PIPESERVERWRAP: 'local server',
  PIPEWRAP: 'pipe or local socket',
  UDPWRAP: 'UDP socket',
  PROCESSWRAP: 'child process',
  WORKER: 'worker thread',
  FSEVENTWRAP: 'file watcher',
  STATWATCHER: 'file watcher',
});
/**
 * `server.listen()` creates its handle asynchronously, after a DNS lookup and a `nextTick`. These two resource types
 * are tracked only so that the handle inherits the caller's stack trace.
 */
const DETOURS = Object.freeze(['TickObject', 'GETADDRINFOREQWRAP']);
const POLL_MS = 10;

interface Resource {
  hasRef?(): boolean | undefined;
  readonly _idleTimeout?: number;
  readonly _repeat?: number | null;
}

/**
 * Runs a function that should stop everything it starts, and returns what it left running: actors and their timers,
 * Node timers, sockets, servers, child processes, threads and file watchers. Resources that other code creates in the
 * meantime are ignored.
 *
 * The function runs more slowly than usual, because a stack trace is captured for each resource. Rejects if `run`
 * throws or rejects.
 * @param graceMs How long resources may take to close after `run` has finished. Default 1,000.
 */
export async function findLeaks(run: () => unknown, graceMs = 1000): Promise<readonly Leak[]> {
  const nodes: WatchedActors[] = [];
  const watchNode = (): WatchedActors => {
    const watched = new WatchedActors();
    nodes.push(watched);
    return watched;
  };
  const open = new Map<number, Omit<Leak, 'holdsProcess'> & { readonly resource: Resource }>();
  const places = new Map<number, Leak['madeAt']>();
  const hook = createHook({
    init(id, type, causeId, resource: Resource) {
      const kind = type === 'Timeout' ? 'timer' : 'handle';
      const what = kind === 'timer' ? describeTimer(resource) : HANDLES[type];
      if (what === undefined && !DETOURS.includes(type)) return;
      if (leakSearch.getStore() !== watchNode && !places.has(causeId)) return;
      // Node creates some resources itself, such as accepted sockets. Such a resource gets the stack trace of the call
      // that caused it.
      const calls = callsHere();
      const madeAt = calls.length > 0 ? calls : (places.get(causeId) ?? []);
      places.set(id, madeAt);
      if (what !== undefined) open.set(id, { kind, what, madeAt, resource });
    },
    destroy(id) {
      places.delete(id);
      open.delete(id);
    },
  });
  const left = (): readonly Leak[] => [
    ...nodes.flatMap((node) => node.left()),
    ...[...open.values()].map(({ resource, ...leak }) => ({ ...leak, holdsProcess: resource.hasRef?.() === true })),
  ];
  // Node opens stdout and stderr on first use and never closes them. Open them now, so that they are not reported as
  // leaks.
  void [process.stdout, process.stderr];
  hook.enable();
  try {
    await leakSearch.run(watchNode, run);
    const untilMs = performance.now() + graceMs;
    do await sleep(POLL_MS);
    while (left().length > 0 && performance.now() < untilMs);
    return left();
  } finally {
    hook.disable();
  }
}

function describeTimer({ _repeat, _idleTimeout }: Resource): string {
  return `${typeof _repeat === 'number' ? 'interval' : 'time-out'} of ${_idleTimeout} ms`;
}

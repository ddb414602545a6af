import { parentPort, threadId, workerData } from 'node:worker_threads';
import { createCalendar } from '../../runtime/node/calendar.js';
import { threadGuard, type ThreadGuard } from '../guard/guard.js';
import { copyState } from '../properties/copy-state.js';
import { Group } from '../world/group.js';
import { loadScenario } from '../loading/load-scenario.js';
import { disposeExceptDatabases } from './database-calls.js';
import { NO_NODE, positionedTurns, RunPosition } from './run-position.js';
import type { GroupOrder, StateCopy, ThreadResponse, ThreadRequest } from './thread-messages.js';
import { onCompile } from '../process/host/thread-control.js';

// The entry point of a worker thread. It hosts one group of nodes at a time and serves requests from the main thread.

const port = parentPort;
if (port === null) throw new Error('sim/placement/worker is the entry of a worker thread; use runInThreads');
const position = new RunPosition((workerData as { readonly position: SharedArrayBuffer }).position);

// The nondeterminism guard needs source maps to report locations. If an actor's promise rejects, the thread must
// survive long enough to report the promise.
process.setSourceMapsEnabled(true);
process.on('unhandledRejection', () => undefined);

onCompile((durationMs) => position.addCompileTime(durationMs));

let guard: ThreadGuard | undefined;
let order: GroupOrder | undefined;
let group: Group | undefined;

async function build(wanted: GroupOrder): Promise<ThreadResponse> {
  const scenario = await loadScenario(wanted.scenario);
  guard = wanted.isGuarded ? threadGuard() : undefined;
  guard?.takeEscapes();
  const calendar = createCalendar();
  group?.dispose();
  order = wanted;
  group = new Group({
    prepared: { ...wanted.prepared, scenario },
    hosted: wanted.hosted,
    settings: wanted.settings,
    hooks: {
      guard: positionedTurns(position, guard),
      calendar: guard?.exempt(calendar) ?? calendar,
      beforeNode: (nodeIndex) => position.enterNode(nodeIndex),
    },
  });
  return { kind: 'built', threadId, nextWindow: group.nextWindow };
}

function copyStates(built: Group, { hosted, prepared }: GroupOrder): readonly StateCopy[] {
  return hosted.flatMap((nodeIndex) => {
    const actorNode = built.hostOf(nodeIndex)?.actorNode;
    return (actorNode?.actorPaths() ?? []).map((actorPath) => {
      try {
        return {
          nodeIndex,
          actorPath,
          state: copyState(actorNode?.stateOf(actorPath), prepared.setup.nodes[nodeIndex]!.id, actorPath),
        };
      } catch (error) {
        return { nodeIndex, actorPath, fault: (error as Error).message };
      }
    });
  });
}

async function respond(request: ThreadRequest): Promise<ThreadResponse> {
  if (request.kind === 'build') return build(request.order);
  if (group === undefined || order === undefined) throw new Error(`${request.kind} came before build`);
  if (request.kind === 'run') {
    const report = group.run(request.plan, request.arrivals);
    position.enterNode(NO_NODE);
    return { kind: 'ran', report };
  }
  const ended = {
    kind: 'ended',
    lanes: group.lanes(),
    states: copyStates(group, order),
    deadLetters: order.hosted.map(
      (nodeIndex) => [nodeIndex, group?.hostOf(nodeIndex)?.deadLetters.all() ?? []] as const,
    ),
    waits: order.hosted.map((nodeIndex) => [nodeIndex, group?.hostOf(nodeIndex)?.waits() ?? []] as const),
    usedNames: group.usedNames(),
    escapes: (guard?.takeEscapes() ?? []).map(({ call, message }) => ({ call, message })),
  } as const;
  const databases = disposeExceptDatabases(group, order.hosted);
  group = undefined;
  return { ...ended, databases };
}

port.on('message', (request: ThreadRequest) => {
  respond(request)
    .then((done) => port.postMessage(done, done.kind === 'ended' && done.databases ? [done.databases.port] : []))
    // This also catches a failure to post the response, which must be reported to the main thread.
    .catch((error: unknown) => {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      port.postMessage({ kind: 'failed', text } satisfies ThreadResponse);
    });
});

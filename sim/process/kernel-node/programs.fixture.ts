// Small programs that call `startNode`, on the kernel and as real processes.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { threadGuard } from '../../guard/guard.js';
import { processScenario, simulate, writeProject, type Simulated } from '../simulate.fixture.js';

export const PRELUDE = `
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { actor, messages, t } from 'orrery';
import { coordinatorClient } from 'orrery/coordinator';
import { leaseCoordinator } from 'orrery/lease';
import * as orrery from 'orrery/node';
import { raftClient, raftCoordinator, raftMember, stateMachine } from 'orrery/raft';
const Messages = messages('probe', { add: { n: t.int }, act: {}, work: { kind: t.string }, ignore: {} });
const probe = (act = () => {}, more = {}) => ({ name: 'probe', params: null, definition: actor(Messages, {
  init: () => ({ total: 0, asker: null }),
  on: {
    add(context, state, { n }) { state.total += n; context.save(state); context.reply({ type: 'added', total: state.total }); },
    act(context, state) { context.reply({ type: 'acted', value: act(context, state) ?? null }); },
    work(context, state, { kind }) { state.asker = context.replyTo(); context.startWork(kind, 2); },
    ignore() {},
  },
  signals: {
    workDone: (context, { asker }, _work, result) => context.answer(asker, { type: 'worked', result }),
    stopping: (context) => context.observe({ type: 'stopping' }),
  },
  ...more,
}) });
const start = (actors, options) => orrery.startNode({
  node: 'n1', cluster: 'c', listen: { host: '127.0.0.1', port: 0 }, peers: {}, dataDirectory: 'data', actors, ...options,
});
const show = (value) => console.log(JSON.stringify(value));
const outcome = (promise) => promise.then(show, (e) => show([e.name, e.code, e.mayHaveHappened, e.message]));
const pair = { n1: { host: 'n1', port: 7100 }, n2: { host: 'n2', port: 7100 } };
const startInPair = (actors, options) => start(actors, { node: hostname(), listen: pair[hostname()], peers: pair, allowPlaintext: true, ...options });
`;

export function run(program: string, nodes = ['n1'], options = {}, scenarioFields = {}): Promise<Simulated> {
  const folder = writeProject({ 'main.mjs': PRELUDE + program });
  const mains = Object.fromEntries(nodes.map((id) => [id, ['main.mjs', options] as const]));
  const scenario = { ...processScenario(folder, mains), faultMs: 8000, healMs: 0, ...scenarioFields };
  return simulate(scenario, { seed: 1 }, { guard: threadGuard() });
}

/** `startMember` starts the process's node, `say` prints a line of it, and `restart` starts the process again. */
const CLUSTER_PRELUDE = `
const { ID: id, PEERS } = process.env;
const peers = JSON.parse(PEERS);
const startMember = (actors, options) =>
  start(actors, { node: id, listen: peers[id], peers, dataDirectory: 'data-' + id, limits: { maxBackoffMs: 50 }, ...options });
const say = (...values) => console.log(id, JSON.stringify(values));
const restart = () => process.exit(75);
const until = async (holds) => { while (!(await holds())) await sleep(10); };
const PATIENT = { timeoutMs: 60_000 };
`;
const RESTART_CODE = 75;
const STARTS_MAX = 3;

/** Runs the program once for each node in `ports`, in both ways. Returns the lines of one node after the other. */
export async function runClusterBothWays(
  program: string,
  ports: Readonly<Record<string, number>>,
): Promise<{ readonly real: readonly string[]; readonly simulated: readonly string[] }> {
  const cwd = writeProject({ 'main.mjs': PRELUDE + CLUSTER_PRELUDE + program });
  const ids = Object.keys(ports);
  const peers = Object.fromEntries(ids.map((id) => [id, { host: '127.0.0.1', port: ports[id] }]));
  const envOf = (id: string): Record<string, string> => ({ ID: id, PEERS: JSON.stringify(peers) });
  const mains = Object.fromEntries(ids.map((id) => [id, ['main.mjs', { env: envOf(id), restart: true }] as const]));
  const { lines, violation } = await simulate(processScenario(cwd, mains));
  if (violation !== undefined) throw new Error(violation);
  const outputOf = async (id: string, startsLeft: number): Promise<string> => {
    try {
      const options = { cwd, env: envOf(id), timeout: 120_000 };
      return (await promisify(execFile)(process.execPath, ['main.mjs'], options)).stdout;
    } catch (error) {
      const { code, stdout } = error as { code: unknown; stdout: string };
      if (code !== RESTART_CODE || startsLeft === 1) throw error;
      return stdout + (await outputOf(id, startsLeft - 1));
    }
  };
  const outputs = await Promise.all(ids.map((id) => outputOf(id, STARTS_MAX)));
  return {
    real: outputs.join('').split('\n').slice(0, -1),
    simulated: ids.flatMap((id) => lines.filter((line) => line.startsWith(`${id} `))),
  };
}

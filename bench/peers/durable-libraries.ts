import { requirePeer, type Role } from './libraries.js';

export const STEPS_PER_RUN = 10;

/** Starts one run of a durable function with ten steps, and resolves when its result is on disk. */
export type RunFunction = () => Promise<unknown>;

/** Connects to the library and registers the durable function. Every step calls `step` with its index. */
export function openDurable(role: Role, step: (index: number) => number): Promise<RunFunction> {
  if (role.library === 'orrery') return orrery(role, step);
  return dbos(role.port, step);
}

async function orrery(
  { settings, slots }: Extract<Role, { library: 'orrery' }>,
  step: (index: number) => number,
): Promise<RunFunction> {
  const { Scheduler } = await import('../../tasks/index.js');
  const scheduler = new Scheduler({ ...settings, slots });
  const task = scheduler.durable('steps', async (_input: null, run) => {
    for (let index = 0; index < STEPS_PER_RUN; index++) await run.step('step', () => step(index));
  });
  await scheduler.start();
  return async () => (await task.submit(null)).result();
}

interface Dbos {
  setConfig(config: object): void;
  launch(): Promise<void>;
  registerWorkflow(body: () => Promise<void>, config: { name: string }): () => Promise<void>;
  runStep(body: () => Promise<number>, config: { name: string }): Promise<number>;
}

async function dbos(port: number, step: (index: number) => number): Promise<RunFunction> {
  const { DBOS } = requirePeer('@dbos-inc/dbos-sdk') as { DBOS: Dbos };
  const steps = async (): Promise<void> => {
    for (let index = 0; index < STEPS_PER_RUN; index++) await DBOS.runStep(async () => step(index), { name: 'step' });
  };
  // Calling a workflow directly is the fastest way to run it. A DBOS queue would add polling.
  const workflow = DBOS.registerWorkflow(steps, { name: 'steps' });
  const systemDatabaseUrl = `postgres://postgres@127.0.0.1:${port}/postgres`;
  DBOS.setConfig({ name: 'bench', systemDatabaseUrl, logLevel: 'error' });
  await DBOS.launch();
  return workflow;
}

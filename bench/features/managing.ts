// Features that read or change many runs or schedules.
import { setImmediate } from 'node:timers/promises';
import { mapInBatches } from '../../service/client/map-in-batches.js';
import type { Scheduler } from '../../tasks/index.js';
import type { Clients } from './clients.js';
import { countAll, INTERFACES, invoices, PATIENT, totalOf, type Feature, type Invoice } from './feature.js';

const DAY_MS = 86_400_000;
/** The most runs that `orrery task list` prints. */
const LISTED_MAX = 1000;

type Changed = { readonly results: readonly unknown[] };

function cronOf(index: number): string {
  return `${index % 60} ${index % 24} 29 2 *`;
}

function definitions(count: number): string {
  const tasks = invoices(count).map(
    (invoice, index) => `  - id: invoice-${index}
    schedule: { cron: '${cronOf(index)}' }
    run: { function: total, input: ${JSON.stringify(invoice)} }`,
  );
  return ['version: 1', 'tasks:', ...tasks, ''].join('\n');
}

async function postDefinitions(clients: Clients, text: string): Promise<number> {
  return (await clients.request<{ accepted: unknown[] }>('tasks', text, 'application/yaml')).accepted.length;
}

/** Fills a scheduler with runs of the task `total` that are in `state`. */
async function withRuns(scheduler: Scheduler, count: number, state: 'PENDING' | 'FAILED'): Promise<void> {
  const declined = (_: Invoice): never => {
    throw new Error('declined');
  };
  const task = scheduler.handle('total', declined, { ...PATIENT, retry: { maxAttempts: 1 } });
  await scheduler.start();
  const runs = await task.submitMany(invoices(count), state === 'PENDING' ? { delayMs: DAY_MS } : {});
  if (state === 'FAILED') await Promise.allSettled(runs.map((run) => run.result()));
}

function listing(state: 'PENDING' | 'FAILED', error?: string): Feature {
  const filter = { state: state.toLowerCase(), ...(error !== undefined && { error }) };
  const flags = Object.entries(filter).flatMap(([name, value]) => [`--${name}`, value]);
  return {
    size: LISTED_MAX / 10,
    interfaces: INTERFACES,
    async prepare(scheduler, count, clients) {
      await withRuns(scheduler, count, state);
      return {
        library: () => countAll(scheduler.runs({ ...filter, state })),
        async cli() {
          const args = ['task', 'list', '--limit', String(LISTED_MAX), ...flags];
          const { open, done } = await clients.commandJson<Record<'open' | 'done', unknown[]>>(...args);
          return open.length + done.length;
        },
        http: () => clients.countPages(`tasks?limit=200&${new URLSearchParams(filter)}`, 'tasks', 'before'),
      };
    },
  };
}

function bulkChange(change: 'cancel' | 'retry', state: 'PENDING' | 'FAILED'): Feature {
  const word = state.toLowerCase();
  return {
    size: 300,
    interfaces: INTERFACES,
    async prepare(scheduler, count, clients) {
      await withRuns(scheduler, count, state);
      // Retries then wait, so that running them is not measured.
      await clients.request('tasks/total/pause', '');
      return {
        async library() {
          const listed = await Array.fromAsync(scheduler.runs({ state }));
          return (await mapInBatches<{ id: string }, unknown>(listed, ({ id }) => scheduler.run(id)[change]())).length;
        },
        cli: async () =>
          (await clients.commandJson<Changed>('task', change, '--task', 'total', '--state', word)).results.length,
        http: () => clients.countPages(`bulk/${change}-matching?task=total&state=${word}`, 'results', 'cursor', ''),
      };
    },
  };
}

const addSchedules: Feature = {
  size: 100,
  interfaces: INTERFACES,
  async prepare(scheduler, count, clients) {
    const task = scheduler.handle('total', totalOf, PATIENT);
    await scheduler.start();
    const text = definitions(count);
    const add = ([index, invoice]: [number, Invoice]): Promise<unknown> =>
      task.schedule(`invoice-${index}`, { cron: cronOf(index) }, invoice);
    return {
      library: async () => (await mapInBatches([...invoices(count).entries()], add)).length,
      cli: async () => (await clients.commandJson<unknown[]>('task', 'submit', clients.file('t.yaml', text))).length,
      http: () => postDefinitions(clients, text),
    };
  },
};

const listSchedules: Feature = {
  size: 100,
  interfaces: INTERFACES,
  async prepare(scheduler, count, clients) {
    await scheduler.start();
    await postDefinitions(clients, definitions(count));
    return {
      library: () => countAll(scheduler.schedules.list()),
      cli: async () => (await clients.commandJson<unknown[]>('schedule', 'list')).length,
      http: () => clients.countPages('schedules?limit=200', 'schedules', 'after'),
    };
  },
};

const readLogs: Feature = {
  size: 300,
  interfaces: INTERFACES,
  async prepare(scheduler, count, clients) {
    const task = scheduler.handle(
      'print',
      async (_: null, { log }) => {
        for (const invoice of invoices(count)) {
          log.info(`printing ${invoice.number}`);
          await setImmediate();
        }
      },
      PATIENT,
    );
    await scheduler.start();
    const run = await task.submit(null);
    await run.result();
    return {
      library: () => countAll(run.logs()),
      cli: async () => (await clients.command('task', 'logs', run.id)).trimEnd().split('\n').length,
      http: () => clients.countPages(`tasks/${run.id}/logs?limit=1000`, 'lines', 'after'),
    };
  },
};

export const MANAGING: Readonly<Record<string, Feature>> = {
  'list-pending': listing('PENDING'),
  'search-failed': listing('FAILED', 'declined'),
  'cancel-many': bulkChange('cancel', 'PENDING'),
  'retry-many': bulkChange('retry', 'FAILED'),
  'add-schedules': addSchedules,
  'list-schedules': listSchedules,
  'read-logs': readLogs,
};

// Features that run work. Only the library has most of them.
import type { Scheduler, SubmitOptions } from '../../tasks/index.js';
import { invoices, PATIENT, totalOf, type Feature, type Invoice } from './feature.js';

/** A feature of the library alone. `define` registers handlers, and returns the measured work. */
function ofLibrary(
  size: number,
  define: (scheduler: Scheduler) => (inputs: Invoice[]) => Promise<readonly unknown[]>,
): Feature {
  return {
    size,
    interfaces: ['library'],
    async prepare(scheduler, count) {
      const work = define(scheduler);
      await scheduler.start();
      return { library: async () => (await work(invoices(count))).length };
    },
  };
}

/** Runs a task for each invoice. Every two of them share a key. */
function withKeys(optionsOf: (key: string) => SubmitOptions): Feature {
  return ofLibrary(300, (scheduler) => {
    const task = scheduler.handle('total', totalOf, PATIENT);
    return (inputs) =>
      Promise.all(inputs.map(async (input, at) => (await task.submit(input, optionsOf(`k${at >> 1}`))).result()));
  });
}

const signals: Feature = {
  size: 100,
  interfaces: ['library', 'http'],
  async prepare(scheduler, count, clients) {
    const collect = scheduler.durable(
      'collect',
      async (_: null, run) => {
        for (let received = 0; received < count; received++) await run.waitFor('invoice');
        return count;
      },
      PATIENT,
    );
    await scheduler.start();
    const run = await collect.submit(null);
    const sendAll = async (send: (payload: Invoice) => Promise<unknown>): Promise<number> => {
      for (const invoice of invoices(count)) await send(invoice);
      return run.result();
    };
    return {
      library: () => sendAll((payload) => run.signal('invoice', payload)),
      http: () =>
        sendAll((payload) => clients.request(`tasks/${run.id}/signal`, JSON.stringify({ name: 'invoice', payload }))),
    };
  },
};

export const RUNNING: Readonly<Record<string, Feature>> = {
  tasks: withKeys(() => ({})),
  'dedupe-keys': withKeys((key) => ({ key })),
  'order-keys': withKeys((orderKey) => ({ orderKey })),
  'concurrency-limits': withKeys((key) => ({ limit: { key, concurrency: 1 } })),
  'rate-limits': withKeys((key) => ({ limit: { key, starts: 1, perMs: 1000 } })),
  namespaces: withKeys((namespace) => ({ namespace })),
  'durable-steps': ofLibrary(300, (scheduler) => {
    const sum = scheduler.durable(
      'sum',
      async (inputs: Invoice[], run) => {
        const totals: number[] = [];
        for (const input of inputs) totals.push(await run.step(input.number, () => totalOf(input)));
        return totals;
      },
      PATIENT,
    );
    return async (inputs) => (await sum.submit(inputs)).result();
  }),
  'durable-children': ofLibrary(300, (scheduler) => {
    const child = scheduler.handle('total', totalOf, PATIENT);
    const sum = scheduler.durable(
      'sum',
      (inputs: Invoice[], run) => Promise.all(inputs.map((input) => run.call(input.number, child, input))),
      PATIENT,
    );
    return async (inputs) => (await sum.submit(inputs)).result();
  }),
  compensations: ofLibrary(100, (scheduler) => {
    const refunded: Invoice[] = [];
    const charge = scheduler.durable(
      'charge',
      async (inputs: Invoice[], run) => {
        for (const input of inputs)
          await run.step(input.number, () => totalOf(input), { undo: () => void refunded.push(input) });
        throw new Error('declined');
      },
      { ...PATIENT, retry: { maxAttempts: 1 } },
    );
    return async (inputs) => (await charge.submit(inputs)).result().catch(() => refunded);
  }),
  'workflow-each': ofLibrary(100, (scheduler) => {
    const printed: string[] = [];
    // A step can pass on only 32 kB, so the list has the invoices' numbers.
    const workflow = scheduler
      .workflow<number>('print')
      .step('list', [], (count) => invoices(count).map(({ number }) => number))
      .each('pages', 'list', (number) => printed.push(number));
    return async (inputs) => (await workflow.submit(inputs.length)).result().then(() => printed);
  }),
  signals,
};

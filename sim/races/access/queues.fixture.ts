// Queues in an application's memory. Each source defines `enqueue(task)`, which runs one task at a time.
// Some send the task's two statements themselves, with a second argument.

const drained = (drain: string): string => `
  const line = [];
  const drain = async () => { ${drain} };
  const next = () => (line.shift(), line.length > 0 && drain());
  const enqueue = (task) => new Promise((resolve) => line.push({ task, resolve }) === 1 && drain());`;

const locked = (enqueue: string): string => `
  const line = [];
  const acquire = () => new Promise((resolve) => line.push(resolve) === 1 && resolve());
  const release = (value) => (line.shift(), line[0]?.(value));
  const enqueue = ${enqueue};`;

const worker = (run: string): string => `
  const line = [];
  let wake;
  (async () => {
    for (;;) {
      await new Promise((resolve) => (wake = resolve));
      for (; line.length > 0; line.shift()) { ${run} }
    }
  })();
  const enqueue = (task) => new Promise((resolve) => wake(line.push({ task, resolve })));`;

const AWAIT = 'line[0].resolve(await line[0].task());';
const ADOPT = 'const result = line[0].task(); line[0].resolve(result); await result;';

/** Their promises show whose task runs. */
export const TRACEABLE_QUEUES: Readonly<Record<string, string>> = {
  'a loop': drained(`for (; line.length > 0; line.shift()) ${AWAIT}`),
  recursion: drained(`${AWAIT} await next();`),
  'a chain of callbacks': drained('line[0].task().then(line[0].resolve).finally(next);'),
  'a queue that goes on before it resolves': drained(
    'const [{ task, resolve }] = line; await task(); next(); resolve();',
  ),
  "a queue that resolves with the task's promise": drained(`${ADOPT} next();`),
  "a worker that resolves with the task's promise": worker(ADOPT),
  'a promise chain': 'let tail = Promise.resolve(); const enqueue = (task) => (tail = tail.then(task));',
  'a mutex': locked('async (task) => { await acquire(); await task(); release(); }'),
  'a mutex that is released after an early result': locked(
    '(_, query) => new Promise(async (resolve) => { await acquire(); resolve(await query()); release(await query()); })',
  ),
  'a mutex that is taken for each statement': locked(
    'async (_, query) => { for (const _ of [1, 2]) { await acquire(); release(await query()); } }',
  ),
  'a pool that hands over a promise': locked(
    'async (_, query) => { await acquire(); await query(); release(Promise.resolve()); await query(); }',
  ),
  'p-queue': `const queue = new (await import('p-queue')).default({ concurrency: 1 });
    const enqueue = (task) => queue.add(() => task());`,
};

export const OPAQUE_QUEUES: Readonly<Record<string, string>> = {
  'a worker from start-up': worker(AWAIT),
  'a queue that returns nothing': `const line = [];
    const drain = async () => { for (; line.length > 0; line.shift()) await line[0](); };
    const enqueue = (task) => (line.push(task) === 1 && drain(), sleep(1000));`,
  'a queue that takes the newest task first': drained(`await sleep(50);
    for (const { task, resolve } of line.splice(0).reverse()) resolve(await task());`),
  'a batcher': drained(`await sleep(50);
    const batch = line.splice(0);
    for (const { task } of batch) await task();
    for (const { resolve } of batch) resolve();`),
};

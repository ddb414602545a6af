import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

const dist = (path: string): string => JSON.stringify(new URL(`../../../dist/${path}`, import.meta.url).href);

/** Runs a script in a new process, and returns what it prints as JSON. */
function resultOf(script: string, NODE_OPTIONS: string, ...flags: string[]): unknown {
  const options = { env: { ...process.env, NODE_OPTIONS }, encoding: 'utf8', timeout: 120_000 } as const;
  return JSON.parse(execFileSync(process.execPath, [...flags, '-e', `(async () => { ${script} })()`], options));
}

it.each([
  ['--max-old-space-size=1000', []],
  ['', ['--max_old_space_size=1000', '--max-semi-space-size=64']],
  ['', ['--max-old-space-size-percentage=30']],
])('a heap limit holds with the flags %j %j, and other threads keep the flags', (NODE_OPTIONS, flags) => {
  const script = `
    const { ThreadHeapLimit } = await import(${dist('runtime/node/heap/heap-limits.js')});
    const report = 'require("worker_threads").parentPort.postMessage(require("v8").getHeapStatistics().heap_size_limit)';
    const heapMb = async (resourceLimits) =>
      (await events.once(new worker_threads.Worker(report, { eval: true, resourceLimits }), 'message'))[0] / 2 ** 20;
    const before = await heapMb();
    const [first, second] = [new ThreadHeapLimit(32), new ThreadHeapLimit(64)];
    first.release();
    first.release();
    const limited = await heapMb(second.resourceLimits);
    second.release();
    console.log(JSON.stringify([limited, (await heapMb()) - before]));`;
  expect(resultOf(script, NODE_OPTIONS, ...flags)).toEqual([64 + 48, 0]);
});

it('definitions in a request get 413 although a heap flag allows more memory', () => {
  const script = `
    const { DefinitionsReader } = await import(${dist('service/http/definitions/definitions-reader.js')});
    const reader = new DefinitionsReader(100_000);
    console.log(JSON.stringify(await reader.read({ body: '[' + '[],'.repeat(800_000) + ']', type: 'application/json' })));
    await reader.close();`;
  expect(resultOf(script, '--max-old-space-size=1000')).toMatchObject({
    status: 413,
    body: expect.stringContaining('192 MB'),
  });
});

it('a file that would not fit in the heap is refused while it is parsed', () => {
  const script = `
    const { parseSource } = await import(${dist('service/parsing/source-text.js')});
    const errorOf = (file) => { try { parseSource(file, '[' + '[0],'.repeat(500_000) + '0]') } catch (error) { return error.message } };
    console.log(JSON.stringify(['a.yaml', 'a.json'].map(errorOf)));`;
  expect(resultOf(script, '--max-old-space-size=64')).toEqual(
    ['a.yaml', 'a.json'].map((file) => expect.stringContaining(`${file}: parsing this file needs more than 48 MB`)),
  );
});

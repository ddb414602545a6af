import { expect, test } from 'vitest';
import { simulateProgram } from '../simulate.fixture.js';
import { runRepeatably, withFault } from './repeat.fixture.js';

const GRPC = `import grpc from '@grpc/grpc-js'; import { setTimeout as sleep } from 'node:timers/promises';
  const [encode, decode] = [(value) => Buffer.from(JSON.stringify(value)), JSON.parse];
  const method = (path, isStream) => ({ path, requestStream: isStream, responseStream: isStream,
    requestSerialize: encode, responseSerialize: encode, requestDeserialize: decode, responseDeserialize: decode });
  const service = { wait: method('/s/wait', false), echo: method('/s/echo', true) };`;

test.each([
  ['without TLS', 'createInsecure()', 'createInsecure()'],
  ['with TLS', `createSsl(null, [{ private_key: Buffer.from('k'), cert_chain: Buffer.from('c') }])`, 'createSsl()'],
])('gRPC %s calls, streams, times out and reconnects after a crash', async (_name, serverSide, clientSide) => {
  const programs = {
    server: `${GRPC} const server = new grpc.Server();
      server.addService(service, { echo: (call) => call.pipe(call),
        wait: ({ request: { ms } }, done) => setTimeout(done, ms, ms < 0 ? { code: 3 } : null, 'waited') });
      server.bindAsync('0.0.0.0:50051', grpc.ServerCredentials.${serverSide}, () => {});`,
    client: `${GRPC} await sleep(100);
      const client = new (grpc.makeGenericClientConstructor(service))('server:50051', grpc.credentials.${clientSide}, { 'grpc.keepalive_time_ms': 2000 });
      const wait = (ms, timeoutMs) => new Promise((done) => client.wait({ ms }, new grpc.Metadata({ waitForReady: true }),
        { deadline: Date.now() + timeoutMs }, (error, reply) => done(console.log(reply ?? grpc.status[error.code]))));
      await wait(1, 900); await wait(-1, 900); await wait(900, 100);
      const echo = client.echo();
      echo.write('a'); echo.end('b'.repeat(200_000));
      console.log((await echo.toArray()).map(({ length }) => length));
      await wait(9000, 20_000); await wait(1, 20_000);
      client.close();`,
  };
  const lines = await runRepeatably(programs, withFault('crash', 'server', 5000, 1000));
  expect(lines).toEqual(['waited', 'INVALID_ARGUMENT', 'DEADLINE_EXCEEDED', '[ 1, 200000 ]', 'UNAVAILABLE', 'waited']);
});

test('a secure HTTP/2 server also serves HTTP/1.1 if that is allowed', async () => {
  const { lines } = await simulateProgram(`import http2 from 'node:http2'; import https from 'node:https';
    http2.createSecureServer({ allowHTTP1: true }, (request, response) => response.end(request.httpVersion + '\\n')).listen(443);
    http2.connect('https://n1').request().on('end', () => https.get('https://n1', (response) => response.pipe(process.stdout))).on('data', (text) => process.stdout.write(text));`);
  expect(lines).toEqual(['2.0', '1.1']);
});

test.each([
  ['runs out of work', ''],
  ['exits before the thread has started', 'process.exit()'],
  ['exits from a promise callback', 'await new Promise((done) => setTimeout(done, 500)); process.exit()'],
])("pino's transports get every line of a program that %s", async (_name, ending) => {
  const { lines, violation } = await simulateProgram({
    'main.mjs': `import pino from 'pino';
      const logger = pino({ base: null, timestamp: false, transport: { targets: [{ target: './upper.mjs' }, { target: 'pino/file' }] } });
      logger.info('first'); process.prependListener('exit', () => logger.fatal('last')); ${ending}`,
    'upper.mjs': `import build from 'pino-abstract-transport'; import { writeSync } from 'node:fs';
      export default () => build(async (source) => { for await (const { msg } of source) writeSync(1, msg.toUpperCase() + '\\n'); });`,
  });
  expect(violation).toBeUndefined();
  expect(lines.toSorted()).toEqual(['FIRST', 'LAST', '{"level":30,"msg":"first"}', '{"level":60,"msg":"last"}']);
});

test('the seed decides a race between threads', async () => {
  const program = `import { Worker } from 'node:worker_threads';
    for (const name of 'ab') new Worker('console.log(require("worker_threads").workerData)', { eval: true, workerData: name });`;
  const orders = new Set<string>();
  for (let seed = 1; seed <= 12; seed++) orders.add((await simulateProgram(program, {}, { seed })).lines.join(''));
  expect(orders).toEqual(new Set(['ab', 'ba']));
});

test.each([
  ['throw new Error("bad")', /process-failed.* at \S+worker.mjs:3: Error: bad/],
  ['(await import("node:child_process")).exec("")', /child_process.exec\(\) cannot be simulated \(\S+worker.mjs:3\)/],
  [
    'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)',
    /without a timeout cannot be simulated \(\S+worker.mjs:3\)/,
  ],
])('%s in a worker fails the run with its line', async (statement, message) => {
  const { violation } = await simulateProgram({
    'main.mjs': `import { Worker } from 'node:worker_threads'; new Worker('./worker.mjs', { workerData: new SharedArrayBuffer(4) });`,
    'worker.mjs': `await null;\n\n${statement}`,
  });
  expect(violation).toMatch(message);
});

test("Orrery's own node takes over its directory after a crash", async () => {
  const n1 = `import { Scheduler } from 'orrery/tasks';
    const scheduler = new Scheduler({ folder: '/data' });
    const stamp = scheduler.handle('stamp', () => process.pid);
    await scheduler.start();
    console.log(process.pid, await (await stamp.submit(null, { key: 'once' })).result());
    if (process.pid > 101) await scheduler.close();`;
  const { lines, violation } = await simulateProgram(n1, {}, withFault('crash', 'n1', 5000, 1000));
  expect({ lines, violation }).toEqual({ lines: ['101 101', '102 101'], violation: undefined });
});

import { expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const PRELUDE = `
  import threads, { Worker, receiveMessageOnPort } from 'node:worker_threads'; import { once } from 'node:events';
  import fs from 'node:fs'; import net from 'node:net'; import { text } from 'node:stream/consumers';
  const { log } = console;
  const start = (main, options) => new Worker('(' + main + ')(require("node:worker_threads"))', { eval: true, ...options });
  const newCells = () => new Int32Array(new SharedArrayBuffer(16));
  const watch = (worker) => new Promise((done) => worker.on('online', () => (worker.wasOnline = true)).on('message', log)
    .on('error', ({ name, message, code }) => log(name, message, code)).on('exit', (code) => done(log('exit', code, worker.threadId, worker.wasOnline))));`;

const PROGRAMS = {
  'a worker has its own globals, and its own order of callbacks': `
    globalThis.mine = BigInt.prototype.mine = 1;
    process.env.A = 'a';
    threads.setEnvironmentData('key', [1]);
    await watch(start(({ parentPort, workerData, isMainThread, threadId, getEnvironmentData }) => {
      const say = (value) => () => parentPort.postMessage(value);
      say([workerData, isMainThread, threadId, getEnvironmentData('key'), typeof mine, 1n.mine, process.env.A, process.argv.slice(2)])();
      process.env.A = 'changed';
      setImmediate(() => { setImmediate(say(4)); Promise.resolve().then(() => process.nextTick(say(3))).then(say(2)); process.nextTick(say(1)); });
    }, { workerData: new Map([[1, new Date(0)]]), argv: [7] }));
    await watch(start(() => (process.env.B = 2), { env: threads.SHARE_ENV }));
    log(process.env.A, process.env.B, await text(start(() => console.log('captured'), { stdout: true }).stdout));`,
  'the ways for a worker to end': `
    await watch(start(() => { throw Object.assign(new TypeError('bad'), { code: 'E_BAD' }); }));
    await watch(start(async () => { await null; throw new Error('rejected'); }));
    await watch(start(({ parentPort }) => { parentPort.postMessage('last'); process.exit(3); }));
    await watch(new Worker(new URL('data:text/javascript,import "node:fs"; await null; process.exitCode = 4')));
    log((await once(new Worker('./missing.js'), 'error'))[0].code);
    const server = start(({ parentPort }) => require('net').createServer((socket) => socket.write('hi')).listen(0, '127.0.0.1', function () { parentPort.postMessage(this.address().port); }));
    const [port] = await once(server, 'message'), socket = net.connect(port, '127.0.0.1');
    await once(socket, 'data');
    log(await Promise.all([server.terminate(), once(socket, 'close')]), (await once(net.connect(port, '127.0.0.1'), 'error'))[0].code);
    start(() => setInterval(() => {}, 1000)).unref();`,
  'ports, transfers and broadcasts': `
    const { port1, port2 } = new MessageChannel(), bytes = new Uint8Array([1, 2]);
    port1.postMessage('before the move');
    const worker = start(({ parentPort }) => parentPort.once('message', ({ nested: [port], bytes }) => {
      port.onmessage = ({ data }) => port.postMessage([data, bytes, port instanceof MessagePort]);
      port.on('close', () => { const news = new BroadcastChannel('news'); news.postMessage('closed'); news.close(); });
    }));
    worker.postMessage({ nested: [port2], bytes }, [port2, bytes.buffer]);
    log(bytes.length, await once(port1, 'message'), port1.hasRef());
    try { port1.postMessage(() => {}); } catch ({ name }) { log(name); }
    const news = new BroadcastChannel('news');
    news.onmessage = ({ data }) => { log(data); news.close(); };
    port1.close();`,
  'the main thread waits for an async worker, and its own callbacks do not run meanwhile': `
    const cells = newCells(), { port1, port2 } = new MessageChannel();
    globalThis.who = 'main';
    const worker = start(async ({ workerData: { cells, port2, fd } }) => {
      globalThis.who = 'worker';
      const fs = await import('node:fs');
      fs.writeSync(fd, 'shared descriptor');
      await new Promise((done) => setTimeout(done, 5));
      for await (const line of fs.createReadStream('file', 'utf8')) port2.postMessage([line, await fs.promises.readFile('file', 'utf8')]);
      require('stream').Readable.from([1]).map(() => who).toArray().then((seen) => port2.postMessage(seen));
      await new Promise(setImmediate);
      Atomics.store(cells, 1, 1); Atomics.notify(cells, 1);
    }, { workerData: { cells, port2, fd: fs.openSync('file', 'w') }, transferList: [port2] });
    Promise.resolve().then(() => log('promise', who)); process.nextTick(log, 'tick');
    log(Atomics.wait(cells, 1, 0) !== 'timed-out', receiveMessageOnPort(port1), Atomics.wait(cells, 0, 0, 5), Atomics.wait(cells, 1, 0));
    log(await once(port1, 'message'));`,
  'a worker waits for the main thread': `
    const cells = newCells();
    const worker = start(async ({ workerData: cells, parentPort }) => {
      parentPort.ref();
      parentPort.postMessage(await Atomics.waitAsync(cells, 0, 0, 5).value);
      Atomics.wait(cells, 0, 0);
      parentPort.postMessage(cells[0]);
      Atomics.wait(cells, 1, 0);
    }, { workerData: cells });
    log(await once(worker, 'message'), Atomics.notify(newCells(), 0));
    cells[0] = 9; Atomics.notify(cells, 0);
    log(await once(worker, 'message'), await worker.terminate());`,
};

test.each(Object.entries(PROGRAMS))('%s', async (_name, program) => {
  const { real, simulated } = await runBothWays(PRELUDE + program);
  expect(real.exit).toBe(0);
  expect(simulated).toEqual(real);
});

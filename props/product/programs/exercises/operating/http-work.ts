// Tasks that send HTTP requests, to servers in this process.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createServer, type ClientRequest } from 'node:http';
import { hostname } from 'node:os';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunRecord } from '../../../../../scheduler/model/index.js';
import type { Scheduler } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { TARGET_PORTS } from '../../environment.js';
import { api, submitFile } from '../api.js';
import { expect, expectGaps, expectMs, expectSoon, REACTION_MS, resultsOf } from '../expect.js';

const ORIGINS = TARGET_PORTS.map((port) => `http://${hostname()}:${port}`);
/** The server does not respond to a request for this status. */
const NO_RESPONSE = 0;
/** The diagnostics channel on which Node publishes each outgoing HTTP request. */
const REQUEST_CHANNEL = 'http.client.request.start';

/** The status of a response decides whether an HTTP task succeeds, fails or is retried, and when. */
export async function httpTasks(scheduler: Scheduler): Promise<void> {
  // The server responds to a first attempt with the status in the path. Without `lastStatus`, the run fails.
  const cases: [status: number, lastStatus: number | undefined, gapsMs: number[]][] = [
    [201, 201, []],
    [409, 409, []],
    [404, undefined, []],
    [429, 200, [1_000]],
    [500, 200, [300]],
    [302, 200, [300]],
    [NO_RESPONSE, 200, [300]],
  ];
  const arrivals: { runId: unknown; atMs: number }[] = [];
  // The network can delay the server's view of an abort. If the client is in this process, its own time is used.
  let abortedMs: number | undefined;
  let isClosed = false;
  const watchForAbort = (message: unknown): void => {
    const { request } = message as { request: ClientRequest };
    if (request.path === `/${NO_RESPONSE}`) request.on('close', () => (abortedMs ??= performance.now()));
  };
  subscribe(REQUEST_CHANNEL, watchForAbort);
  const server = createServer((request, response) => {
    const { headers, method, url } = request;
    const status = headers['orrery-attempt'] === '1' ? Number(url?.slice(1)) : 200;
    const arrival = { runId: headers['idempotency-key'], atMs: performance.now() };
    arrivals.push(arrival);
    // The timeout starts before the request arrives, so the backoff is measured from the abort.
    if (status === NO_RESPONSE) {
      response.on('close', () => {
        arrival.atMs = abortedMs ?? performance.now();
        isClosed = true;
      });
    }
    expect(
      'a request',
      [method, headers['x-team'], Number(headers['orrery-fencing-token']) > 0],
      ['POST', 'shop', true],
    );
    if (status !== NO_RESPONSE)
      void text(request).then((body) =>
        response.writeHead(status, status === 429 ? { 'retry-after': '1' } : { location: '/' }).end(body),
      );
  }).listen(TARGET_PORTS[0]);
  const retry = { maxAttempts: 2, initial: '300ms', jitterPercent: 0, never: ['4xx'], later: [429] };
  const define = (url: string, index: number): object => ({
    id: `request${index}`,
    schedule: 'now',
    route: {},
    timeout: '1s',
    retry,
    run: { http: { url, json: ['я'], headers: { 'x-team': 'shop' }, done: ['2xx', 409] } },
  });
  // The allow list does not have this name of the same server.
  const urls = [...cases.map(([status]) => `${ORIGINS[0]}/${status}`), `http://localhost:${TARGET_PORTS[0]}/200`];
  const ids = await submitFile(urls.map(define));
  const results = await resultsOf(ids.map((id) => scheduler.run(id)));
  expect('a request that is not allowed', results.at(-1), 'FAILED');
  await expectSoon('whether the request without a response was aborted', () => isClosed, true);
  for (const [index, [first, status, gapsMs]] of cases.entries()) {
    expect(`the result after status ${first}`, results[index], status ? { status, output: '["я"]' } : 'FAILED');
    expectGaps(
      `requests after status ${first}`,
      arrivals.flatMap(({ runId, atMs }) => (runId === ids[index] ? atMs : [])),
      gapsMs,
    );
  }
  const { history } = await api<RunRecord>(`GET tasks/${ids[cases.length - 1]}`);
  const { startedMs, endedMs } = itemAt(history, 0);
  expectMs('an attempt without a response', endedMs - startedMs, 1_000);
  unsubscribe(REQUEST_CHANNEL, watchForAbort);
  server.close().closeAllConnections();
}

/** The registry balances among a service's instances, and leaves out the unhealthy and the expired ones. */
export async function services(scheduler: Scheduler): Promise<void> {
  const registry = scheduler.services;
  const service = 'billing';
  // The status with which each instance responds, to health checks and to tasks.
  const statuses = [200, 200];
  const servers = TARGET_PORTS.map((port, index) =>
    createServer((_, response) => response.writeHead(itemAt(statuses, index)).end(`i${index}`)).listen(port),
  );
  const health = async (): Promise<string[]> => (await registry.list(service)).map((one) => one.health);
  const chooseTwice = async (options = {}): Promise<string> =>
    [await registry.choose(service, options), await registry.choose(service, options)]
      .map((one) => String(one?.instance))
      .sort()
      .join();
  // Nobody renews this instance, so it must be gone at the end.
  await api(`POST services/brief/register?instance=one&origin=${ORIGINS[0]}&ttlMs=1000`);
  for (const [index, url] of ORIGINS.entries())
    await registry.register({
      service,
      instance: `i${index}`,
      url,
      ttlMs: 1_500,
      load: () => 9 - index,
      check: { path: '/', everyMs: 1_000, timeoutMs: 500, failures: 2 },
    });
  await expectSoon('the health of new instances', health, ['healthy', 'healthy']);
  expect('the choices in turn', await chooseTwice(), 'i0,i1');
  expect('the choices by load', await chooseTwice({ balance: 'least-loaded' }), 'i1,i1');
  expect('whether one key gets both instances', (await chooseTwice({ hashKey: 'key' })) === 'i0,i1', false);
  statuses[0] = 500;
  await sleep(900);
  expect('the health after one failed check', await health(), ['healthy', 'healthy']);
  await sleep(1_100 + REACTION_MS);
  expect('the health after two failed checks', await health(), ['unhealthy', 'healthy']);
  const ids = await submitFile(
    ['bill1', 'bill2'].map((id) => ({
      id,
      schedule: 'now',
      route: {},
      retry: { maxAttempts: 1 },
      run: { http: `service://${service}/` },
    })),
  );
  expect(
    'the requests to a service',
    await resultsOf(ids.map((id) => scheduler.run(id))),
    ids.map(() => ({ status: 200, output: 'i1' })),
  );
  statuses[0] = 200;
  await expectSoon('the health after a recovery', health, ['healthy', 'healthy']);
  expect('an instance that was not renewed', await registry.list('brief'), []);
  for (const [index, server] of servers.entries()) {
    await registry.deregister(service, `i${index}`);
    server.close().closeAllConnections();
  }
}

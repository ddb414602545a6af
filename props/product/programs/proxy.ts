// A load balancer. During the fault phase it also cuts and repeats requests, responds with pages of its own, and
// restarts.
import { randomInt } from 'node:crypto';
import { createServer, get, request, type IncomingMessage, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { itemAt, required } from '../../required.js';
import { FAULT_MS, PROXY_DOWN_MS } from '../application/application.js';
import { API_PORT, application } from './environment.js';
import { report } from '../application/observations.js';

const cluster = required(application.cluster, 'the cluster');
const { buffers, maxBodyBytes, failurePercent, stopsAfter } = cluster.proxy;
const members = [...application.members, ...cluster.spares];
/** The proxy sends a page of its own before or after forwarding, drops the response, or forwards the request twice. */
const FAILURES = ['page-before', 'page-after', 'cut', 'repeat'] as const;
/** The statuses of the proxy's own pages. A client must not mistake any of them for a member's response. */
const STATUSES = [200, 302, 400, 401, 403, 404, 429, 500, 502, 503, 504];
/** A member is avoided for this long after a failed connection. */
const AVOID_MS = 3_000;
const avoidedUntilMs = new Map<string, number>();
const CHECK_EVERY_MS = 1_000;
/** The members that have responded with 503, and have not passed a health check since. */
const unready = new Set<string>();
let submissionCount = 0;

function randomItem<T>(items: readonly T[]): T {
  return itemAt(items, randomInt(items.length));
}

async function avoidUntilReady(host: string): Promise<void> {
  if (unready.has(host)) return;
  unready.add(host);
  while (!(await isReady(host))) await sleep(CHECK_EVERY_MS);
  unready.delete(host);
}

function isReady(host: string): Promise<boolean> {
  const options = { host, port: API_PORT, path: '/health/ready', signal: AbortSignal.timeout(CHECK_EVERY_MS) };
  return new Promise((resolve) => {
    get(options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false));
  });
}

/** With `isDeclined`, the page has a Retry-After header, which promises that the request was not forwarded. */
function sendPage(response: ServerResponse, status = randomItem(STATUSES), isDeclined = false): void {
  if (response.headersSent) return void response.destroy();
  response.writeHead(status, { 'content-type': 'text/html', ...(isDeclined && { 'retry-after': '1' }) });
  response.end(`<html><h1>${status}</h1></html>`);
}

/** Sends the request to a random healthy member, and tries another if the connection is refused. */
async function forward(
  incoming: IncomingMessage,
  body: Buffer,
  response: ServerResponse,
  tries = members.length,
): Promise<IncomingMessage> {
  const healthy = members.filter(
    (member) => !unready.has(member) && (avoidedUntilMs.get(member) ?? 0) <= performance.now(),
  );
  const host = randomItem(healthy.length > 0 ? healthy : members);
  const { method, url: path, headers } = incoming;
  try {
    return await new Promise((resolve, reject) => {
      const upstream = request({ host, port: API_PORT, method, path, headers }, resolve).on('error', reject).end(body);
      upstream.on('response', ({ statusCode }) => {
        if (statusCode === 503) void avoidUntilReady(host);
      });
      response.on('close', () => {
        if (!response.writableFinished) upstream.destroy();
      });
    });
  } catch (error) {
    avoidedUntilMs.set(host, performance.now() + AVOID_MS);
    if ((error as NodeJS.ErrnoException).code !== 'ECONNREFUSED' || tries === 1) throw error;
    return forward(incoming, body, response, tries - 1);
  }
}

async function serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
  const body = await buffer(incoming);
  if (body.length > maxBodyBytes) return sendPage(response, 413);
  const fails = performance.now() < FAULT_MS && randomInt(100) < failurePercent;
  const failure = fails ? randomItem(FAILURES) : undefined;
  if (failure === 'page-before') return sendPage(response, undefined, randomInt(4) === 0);
  if (failure === 'repeat') (await forward(incoming, body, response)).destroy();
  const upstream = await forward(incoming, body, response);
  // The proxy restarts after a member has accepted a submission, and before the client hears of it.
  const isSubmission = upstream.statusCode === 200 && body.includes('"submit"');
  if (isSubmission) submissionCount++;
  if (isSubmission && submissionCount === stopsAfter && performance.now() < FAULT_MS) return restart();
  if (failure === 'page-after' || failure === 'cut') {
    upstream.destroy();
    return failure === 'cut' ? void response.destroy() : sendPage(response);
  }
  const whole = buffers ? await buffer(upstream) : undefined;
  response.writeHead(required(upstream.statusCode, 'the status'), upstream.headers);
  if (whole !== undefined) return void response.end(whole);
  response.flushHeaders();
  upstream.on('error', () => response.destroy()).pipe(response);
}

function restart(): void {
  report({ type: 'phase', phase: 'proxy-down' });
  server.close().closeAllConnections();
  setTimeout(() => server.listen(API_PORT), PROXY_DOWN_MS);
}

const server = createServer(
  (incoming, response) => void serve(incoming, response).catch(() => sendPage(response, 502)),
).listen(API_PORT);

import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { scenario, type ScenarioDefinition } from '../../define-scenario.js';
import type { FaultPlan } from '../../faults/plan.js';
import { explore } from '../../hunt/explore.js';
import { fromEventLoop } from '../../process/microtasks.js';
import { nodeProcess } from '../../process/node-process.js';
import { writeProject } from '../../process/simulate.fixture.js';
import type { Scenario } from '../../scenario.js';
import { describeCoverage } from '../../usage/coverage.js';
import { prepareHere } from '../../world/run-in-progress.js';
import { causeOfFailure } from '../cause-of-failure.js';
import { runPlan } from './search.fixture.js';

/** Counts the refunds, and answers every request with their number. */
const BANK = `let refunds = 0;
  require('http').createServer((request, response) => {
    if (request.url === '/refunds') refunds++;
    response.end(String(refunds));
  }).listen(80);`;

const HELPERS = `const http = require('http');
  const { setTimeout: sleep } = require('timers/promises');
  const url = 'http://bank/refunds';
  const post = (path, options) => new Promise((done, fail) => {
    const request = http.request('http://bank' + path, { method: 'POST', ...options }, (reply) => reply.resume().on('end', done));
    if (options?.timeout) request.on('timeout', () => request.destroy(new Error('timeout')));
    request.on('error', fail).end();
  });
  const within = (ms, call) => Promise.race([call, sleep(ms).then(() => Promise.reject(new Error('timeout')))]);
  const twice = (call) => call().catch(call);`;

/** The client asks for one refund, and later checks that the bank made one. */
function scenarioOf(refund: string, options: Partial<ScenarioDefinition> = { faults: {} }): Scenario {
  const folder = writeProject({
    'bank.cjs': BANK,
    'api.cjs': `${HELPERS} http.createServer(async (_, response) => { ${refund}; response.end(); }).listen(80);`,
    'client.cjs': `const get = (url) => new Promise((done) => require('http').get(url, (reply) => done(require('stream/consumers').text(reply))));
      get('http://api/refund').then(() => setTimeout(async () => require('assert').equal(await get('http://bank/'), '1'), 20_000));`,
  });
  const nodes = [{ id: 'bank', role: 'sink' }, { id: 'api' }, { id: 'client', role: 'client' }] as const;
  const programs = Object.fromEntries(nodes.map(({ id }) => [id, () => [nodeProcess(join(folder, `${id}.cjs`))]]));
  return scenario({ name: 'refund', programs, setup: () => ({ nodes }), ...options });
}

/** The seeds of the first block that get a late reply. */
async function lateSeeds(tested: Scenario): Promise<{ seed: number; plan: FaultPlan }[]> {
  const calendar = createCalendar();
  const seeds = Array.from({ length: 40 }, (_, index) => index + 1);
  const runs = await fromEventLoop(() => seeds.map((seed) => prepareHere(tested, { seed }, { calendar })));
  return runs.filter(({ plan }) => plan.faults.some(({ fault }) => fault === 'late-reply'));
}

async function verdictsOf(tested: Scenario): Promise<string[]> {
  const verdicts: string[] = [];
  for (const { seed, plan } of await lateSeeds(tested)) verdicts.push((await runPlan(tested, seed, plan)).verdict);
  return verdicts;
}

describe('the search for late replies', () => {
  it.each([
    ['fetch', `await twice(() => fetch(url, { method: 'POST', signal: AbortSignal.timeout(5000) }))`],
    ['axios', `await twice(() => require('axios').post(url, {}, { timeout: 30_000 }))`],
    ['a long timeout', `await twice(() => post('/refunds', { timeout: 80_000 }))`],
    ['a race that never aborts', `await twice(() => within(45_000, post('/refunds')))`],
    ['a background job', `setTimeout(() => twice(() => within(3000, post('/refunds'))), 2000)`],
  ])('finds a second refund after a timeout with %s', async (_, refund) => {
    expect(await verdictsOf(scenarioOf(refund))).toEqual(['failed']);
  });

  it('holds each reply on a connection that is kept alive', async () => {
    const refund = `for (const path of ['/rates', '/rates', '/refunds']) await twice(() => post(path, { timeout: 30_000 }))`;
    expect((await verdictsOf(scenarioOf(refund))).sort()).toEqual(['failed', 'passed', 'passed']);
  });

  it.each([
    ['a request', `await within(7000, post('/refunds')).catch(() => {})`],
    [
      'a job with other steps before the call',
      `http.createServer((_, reply) => setTimeout(() => reply.end(), 10)).listen(81);
      async function job() {
        for (let count = 0; count < 8; count++) await new Promise((done) => http.get('http://api:81', (reply) => done(reply.resume())));
        await post('/refunds');
      }
      setTimeout(() => within(7000, job()).catch(() => {}), 2000)`,
    ],
  ])('holds a reply until the deadline of %s, also without a retry', async (_, refund) => {
    const [late] = await lateSeeds(scenarioOf(refund));
    expect(Math.round(late!.plan.faults[0]!.forMs! / 1000)).toBe(8);
  });

  it.each([
    ['a caller without a timeout', `setInterval(() => {}, 9000); await fetch(url, { method: 'POST' })`, { faults: {} }],
    ['the default faults', `await twice(() => post('/refunds', { timeout: 5000 }))`, {}],
  ])('leaves %s alone', async (_, refund, options) => {
    expect(await lateSeeds(scenarioOf(refund, options))).toEqual([]);
  });

  it('says how many it has tried', async () => {
    const tested = scenarioOf(
      `for (const path of ['/rates', '/refunds']) await post(path, { timeout: 2000 }).catch(() => {})`,
    );
    const { races, warnings } = await explore({ ...tested, properties: {} }, { seeds: { first: 2, last: 2 } });
    expect(describeCoverage(races!)).toEqual(['tried 1 of 2 late replies', expect.stringMatching(/^left 1 untried/)]);
    expect(warnings.join()).not.toMatch(/statement/);
  });

  it('names the late reply as the cause', async () => {
    const tested = scenarioOf(`await twice(() => post('/refunds', { timeout: 5000 }))`);
    const [{ seed, plan }] = await lateSeeds(tested);
    const { setup, violations } = await runPlan(tested, seed, plan);
    const cause = await causeOfFailure(tested, { seed, setup, plan }, violations[0]!);
    expect(cause?.summary).toBe(
      "Cause: an injected fault. bank got api's POST /refunds, but its reply came late: api had none for 5 s, and sent the request again.",
    );
  });
});

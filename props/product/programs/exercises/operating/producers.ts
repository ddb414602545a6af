// Exercises of a remote producer whose requests or responses are lost.
import { setTimeout as sleep } from 'node:timers/promises';
import { SchedulerUnavailable, type Scheduler } from '../../../../../tasks/index.js';
import { Client } from '../../../../../tasks/remote/exports.js';
import { TOKEN } from '../../environment.js';
import { remoteScheduler } from '../api.js';
import { expect, expectGaps, expectMs, outcomeOf, REACTION_MS, recordingTask, resultsOf, HOLD } from '../expect.js';
import { resultOf } from './parts.js';
import { ScriptedProxy, type Fate } from './scripted-proxy.js';

const TIMEOUT_MS = 2_000;
/** The proxy declines the request, and asks the client to resend it after a second. */
const BUSY: Fate = { status: 503, headers: { 'retry-after': '1' } };

/** The setup of one script. The producer reaches the members only through the proxy. */
interface Stage {
  readonly scheduler: Scheduler;
  readonly proxy: ScriptedProxy;
  readonly producer: Pick<Client, 'task' | 'run'>;
  /** A task name that no other stage uses. */
  readonly name: string;
}

/** Describes how a call ended: `done`, `not done` or `unknown`, or else the name of its error. */
function verdictOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'done',
    (error: Error) =>
      error instanceof SchedulerUnavailable ? (error.mayHaveHappened ? 'unknown' : 'not done') : error.name,
  );
}

/** The library resends a request whose response is lost or comes from the proxy, and the request takes effect once. */
async function resentRequests({ scheduler, proxy, producer, name }: Stage): Promise<void> {
  const { seen } = recordingTask(scheduler, name);
  const task = producer.task(name);
  const fates: Fate[] = ['lose-response', 'repeat', { status: 200 }, { status: 403 }, BUSY];
  for (const [index, fate] of fates.entries()) {
    const timesMs = proxy.script('submit', fate);
    const run = await task.submit(index);
    expect(`whether a submission is a duplicate after ${JSON.stringify(fate)}`, run.isDuplicate, false);
    if (fate === BUSY) expectGaps('requests around Retry-After', timesMs, [1_000]);
    proxy.script('result', fate);
    expect(`the result after ${JSON.stringify(fate)}`, await run.result(), index);
  }
  // The retry keeps this delay.
  const run = await task.submit('retried', { delayMs: 5_000 });
  proxy.script('cancel', BUSY, 'lose-response');
  expect(
    'a cancellation without a response',
    [await verdictOf(run.cancel()), await run.state()],
    ['unknown', 'CANCELLED'],
  );
  proxy.script('retry-run', 'lose-response');
  await resultOf(run.retry());
  // The three submissions travel in one request, which is too large. The library must split it.
  proxy.rule = (_kind, body) => (body.length > 5_000 ? { status: 413 } : 'buffer');
  const outcomes = await Promise.all(
    ['small', 'large'.repeat(1_200), 'small'].map((input) => outcomeOf(resultOf(task.submit(input)))),
  );
  expect('the submissions behind a small proxy', outcomes, ['small', 'TaskRejected', 'small']);
  expect('the starts of resent submissions', seen.inputs, [...fates.keys(), 'retried', 'small', 'small']);
}

/** During an outage, a call times out and says truthfully whether it may have happened. */
async function outage({ scheduler, proxy, producer, name }: Stage): Promise<void> {
  const { seen, gate } = recordingTask(scheduler, name);
  const task = producer.task(name);
  const run = await task.submit(HOLD);
  const result = resultsOf([run]);
  proxy.script('submit', { lateMs: TIMEOUT_MS });
  const sentMs = performance.now();
  const stored = verdictOf(task.submit('stored'));
  await sleep(REACTION_MS);
  await proxy.hangUp();
  gate.open();
  const askedMs = performance.now();
  expect(
    'the calls during an outage',
    await Promise.all([task.submit('refused'), run.cancel(), run.state()].map(verdictOf)),
    Array(3).fill('not done'),
  );
  expectMs('the timeout of those calls', performance.now() - askedMs, TIMEOUT_MS);
  expect('a submission that was stored before an outage', await stored, 'unknown');
  expectMs('the timeout of that submission', performance.now() - sentMs, TIMEOUT_MS, 2 * TIMEOUT_MS + REACTION_MS);
  await proxy.start();
  expect('the result and starts after an outage', [await result, seen.inputs], [[HOLD], [HOLD, 'stored']]);
  proxy.script('submit', 'ignore');
  expect('a submission that a member ignored', await resultOf(task.submit('ignored')), 'ignored');
  // A member refuses the resent request, but the first one may have been stored.
  proxy.script('submit', 'lose-response', { status: 403, headers: { 'orrery-member': 'n1' } });
  expect('a refusal after a lost response', await verdictOf(task.submit('twice')), 'unknown');
}

/** Runs a script with a producer behind its own proxy, and then closes the producer during a submission. */
async function play(scheduler: Scheduler, script: (stage: Stage) => Promise<void>, isLight: boolean): Promise<void> {
  const proxy = await new ScriptedProxy().start();
  const settings = { url: proxy.url, token: TOKEN, requestTimeoutMs: TIMEOUT_MS };
  const producer = isLight ? new Client(settings) : remoteScheduler(settings);
  if ('start' in producer) await producer.start();
  const name = `${script.name}-${isLight}`;
  await script({ scheduler, proxy, producer, name });
  proxy.script('submit', { lateMs: 2 * REACTION_MS });
  const last = verdictOf(producer.task(name).submit('last'));
  await sleep(REACTION_MS);
  await producer.close();
  expect('a submission in flight at close()', await last, isLight ? 'unknown' : 'done');
  proxy.stop();
}

export async function producers(scheduler: Scheduler): Promise<void> {
  await Promise.all([resentRequests, outage].map((script) => play(scheduler, script, false)));
}

/** A `Client` differs from a `Scheduler` only in how it connects. */
export function lightClients(scheduler: Scheduler): Promise<void> {
  return play(scheduler, outage, true);
}

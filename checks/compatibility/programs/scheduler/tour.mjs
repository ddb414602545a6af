// tour.mjs embedded|remote|released: values, durable functions and flow control. The output is the same with a `folder`,
// with a `url`, and with the last release's library against this build's node.
import { nodeWith } from '../../support/processes.mjs';
import { all, digest, everyType, isText, largeValues, outcome, pick, say, typed } from '../../support/values.mjs';
import { inTime, until } from '../../support/waiting.mjs';

const HOUR = 3_600_000;
const ONCE = { retry: { maxAttempts: 1 } };
const resultOf = (submitting) => outcome(Promise.resolve(submitting).then((run) => run.result()));
const positive = {
  '~standard': {
    version: 1,
    vendor: 'compat',
    validate: (n) => (n > 0 ? { value: Number(n) } : { issues: [{ message: 'too small' }] }),
  },
};

async function placeOf(variant) {
  const library = await import(variant === 'released' ? '../../released-client/client.mjs' : 'orrery/tasks');
  if (variant === 'embedded')
    return {
      library,
      settings: { folder: 'data', abortGraceMs: 5_000, history: { hours: 48 }, archive: { successDays: 2 } },
    };
  const { url, tokens, node } = await nodeWith(['operator']);
  return { library, node, settings: { url, token: tokens.operator, leaseMs: 300_000, requestTimeoutMs: 120_000 } };
}

function values(scheduler, { defineTask }) {
  const echo = scheduler.handle('echo', (input) => input);
  const next = scheduler.handle(defineTask('next', { schema: positive }).returns(), (n) => n + 1);
  const unstorable = scheduler.handle('unstorable', () => () => 1);
  const resuming = scheduler.handle(
    'resuming',
    async (_input, { progress, checkpoint }) => {
      if (checkpoint !== undefined) return checkpoint;
      await progress({ at: new Date(5) });
      throw new Error('once more');
    },
    { retry: { initialMs: 1 } },
  );
  return async () => {
    say('every type', await resultOf(echo.submit(everyType())));
    say(
      'made plain',
      await resultOf(
        echo.submit([
          { toJSON: () => 'json' },
          new (class {
            cents = 5;
          })(),
          { gone: undefined },
        ]),
      ),
      await resultOf(echo.submit(undefined)),
    );
    // The last release's library resolves with a placeholder, where this one rejects.
    const unkept = await resultOf(unstorable.submit(null));
    const isPlaceholder = process.argv[2] === 'released' && unkept.notKept !== undefined;
    say('a function', await resultOf(echo.submit({ call() {} })), isPlaceholder ? 'throws ResultNotKept' : unkept);
    say('schema', await resultOf(next.submit('2')), await outcome(next.submit(0)));
    say('checkpoint', await resultOf(resuming.submit(null)));
  };
}

function runs(scheduler, { Snooze }) {
  let [snoozes, completed, told] = [0];
  const note = scheduler.handle(
    'note',
    (text, { log }) => (log.info('about %s', text), log.warn('careful'), text.length),
  );
  const snoozing = scheduler.handle(
    'snoozing',
    (_input, { attempt }) => {
      if (snoozes++ < 2) throw new Snooze({ ms: 1 });
      return attempt;
    },
    ONCE,
  );
  const failing = scheduler.handle('failing', () => Promise.reject(new Error('no paper')), {
    ...ONCE,
    onFailure: { task: 'tell' },
  });
  scheduler.handle('tell', (failure) => void (told = failure));
  const remind = scheduler.handle('remind', () => null, { dedupeWhileOpen: true });
  scheduler.on('completed', (event) => event.task === 'note' && (completed ??= event));
  return async () => {
    await note.pause();
    const [first, second] = [
      await note.submit('cats', { key: 'a key / ü' }),
      await note.submit('other', { key: 'a key / ü' }),
    ];
    say(
      'paused',
      await note.isPaused(),
      await first.state(),
      await until('a reason', async () => isText(await first.heldBack())),
    );
    await note.resume();
    say('any key', first.id, second.id === first.id, second.isDuplicate, await resultOf(second), await first.state());
    say(
      'logs',
      (await all(first.logs({ follow: true }))).map((line) => pick(line, 'stream text attempt')),
    );
    say('event', pick(await until('an event', () => completed), 'task input result'));
    say('snooze', await resultOf(snoozing.submit(null)), snoozes);
    say(
      'onFailure',
      await resultOf(failing.submit(7n, { key: 'f' })),
      pick(await until('a notification', () => told), 'task runId outcome attempts'),
    );
    say(
      'search',
      (await all(scheduler.runs({ error: 'NO PAPER', since: new Date(0) }))).map(({ id, input }) => [id, typed(input)]),
    );
    const again = () => remind.submit(null, { key: 'cart', delayMs: HOUR });
    const waiting = await again();
    say(
      'dedupeWhileOpen',
      (await again()).id === waiting.id,
      await waiting.cancel(),
      (await again()).id === waiting.id,
    );
    await note.schedule('yearly', { cron: '0 0 0 1 1 ? 2099' }, 'abc');
    say('schedule', await resultOf(scheduler.schedules.run('yearly')));
  };
}

function durable(scheduler) {
  const [calls, drawn, keys] = [[], new Set(), new Set()];
  let canUndo = false;
  const double = scheduler.handle('double', (n) => 2n * n);
  const order = scheduler.durable('order', async (cents, run) => {
    const fixed = `${+(await run.now())} ${await run.random()} ${await run.uuid()}`;
    const paidAt = await run.step(
      'charge',
      ({ attempt, idempotencyKey }) => {
        calls.push(`charge ${attempt}`);
        keys.add(idempotencyKey);
        if (attempt === 1) throw new Error('busy');
        return new Date(9);
      },
      { retry: { initialMs: 1 } },
    );
    drawn.add(fixed);
    const refused = await run
      .step('refused', () => Promise.reject(Object.assign(new RangeError('no'), { code: 7 })), ONCE)
      .catch((error) => pick(error, 'name message code'));
    await run.sleep('rest', { ms: 5 });
    run.deprecatePatch('old');
    return [
      paidAt,
      refused,
      run.patched('new'),
      await run.call('child', double, cents),
      await run.waitFor('never', { timeoutMs: 5 }),
      await run.waitFor('review'),
    ];
  });
  const cart = scheduler.durable('cart', async (items, run) => {
    const item = await run.waitFor('add');
    return item === null ? items : run.continueAsNew(new Set([...items, item]));
  });
  const trip = scheduler.durable('trip', async (fails, run) => {
    await run.step('flight', () => '12A', { undo: (seat) => void calls.push(`undo ${seat}`) });
    await run.step('hotel', () => (calls.push('hotel'), 'room'), {
      undo: (room) => (canUndo ? void calls.push(`undo ${room}`) : Promise.reject(new Error('closed'))),
      undoOptions: ONCE,
    });
    if (fails) throw new Error('no car');
    await run.step('booked', () => void calls.push('booked'));
    await run.sleep('long', { ms: HOUR });
  });
  return async () => {
    const placed = await order.submit(21n);
    await placed.signal('review', new Map([['by', 1n]]));
    say('durable', await resultOf(placed), calls.splice(0), drawn.size, keys.size);
    const shopping = await cart.submitWithSignal(new Set(), { name: 'add', payload: 1n }, { key: 'c' });
    for (const item of ['pen', 'a duplicate']) await cart.signal('c', 'add', item, { key: 'once' });
    await scheduler.run(shopping.id).signal('add', null);
    say('signals, continueAsNew', await resultOf(shopping));
    const failed = await trip.submit(true);
    say('an undo fails', await resultOf(failed), calls.splice(0));
    canUndo = true;
    say('and is retried', await resultOf(failed.retry()), calls.splice(0));
    for (const force of [false, true]) {
      const run = await trip.submit(false);
      await until('a booked trip', async () => calls.includes('booked') && (await run.state()) === 'PENDING');
      say(
        `cancelled, force ${force}`,
        await run.cancel({ force }),
        await resultOf(run),
        await run.state(),
        calls.splice(0),
      );
    }
  };
}

function flow(scheduler, { batched, PermanentFailure }) {
  const seen = [];
  const apply = scheduler.handle(
    'apply',
    (n, { attempt }) => {
      seen.push(n);
      if (n === 1 && attempt === 1) throw new Error('once more');
    },
    { retry: { initialMs: 200 } },
  );
  const share = scheduler.handle('share', (who) => void seen.push(who), { limit: { concurrency: 1 } });
  const reindex = scheduler.handle('reindex', (n) => n, { debounceMs: HOUR, debounceMaxWaitMs: 2 * HOUR });
  const lookUp = scheduler.handle(
    'look-up',
    batched((ids, { runs }) => ids.map((id) => (id < 0 ? new PermanentFailure('none') : `${id} of ${runs.length}`)), {
      maxSize: 3,
      maxWaitMs: HOUR,
    }),
    { timeoutMs: 2 * HOUR },
  );
  const results = async (submitting) => Promise.all((await submitting).map(resultOf));
  return async () => {
    await results(apply.submitMany([1, 2, 3], { orderKey: 'account 7' }));
    say('orderKey', seen.splice(0));
    await share.pause();
    const waiting = [
      ...(await share.submitMany(Array(30).fill('big'), { fairnessKey: 'big' })),
      await share.submit('small', { fairnessKey: 'small', fairnessWeight: 3 }),
    ];
    await share.resume();
    await results(waiting);
    say('fairnessKey', seen.length, seen.indexOf('small') < 20);
    const [first, second] = [await reindex.submit(1, { key: 'd' }), await reindex.submit(2, { key: 'd' })];
    await scheduler.task('reindex', { debounceMs: 1 }).submit(3, { key: 'd' });
    say('debounce', second.id === first.id, second.isDuplicate, await resultOf(first));
    say('batched', await results(lookUp.submitMany([1, -1, 3])));
  };
}

function largeValuesAndRetries(scheduler) {
  const [keys, failures, drawn, applied] = [{}, [], new Set(), []];
  let isMended = false;
  const work =
    (step, fails) =>
    ({ idempotencyKey }) => (
      (keys[step] ??= []).push(idempotencyKey),
      fails && !isMended ? Promise.reject(new Error('broken')) : step
    );
  const echo = scheduler.handle('large-echo', (input, { log }) => (log.info('echoing'), input));
  const apply = scheduler.handle('append', (n) => applied.push(n));
  const child = scheduler.durable('delivery', async (_input, run) => [
    await run.step('pack', work('pack')),
    await run.step('ship', work('ship', true), ONCE),
  ]);
  const trip = scheduler.durable('booking', async (_input, run) => {
    // A random value before both the kept charge and the compensated seat would refuse the retry.
    drawn.add(run.id);
    const charge = await run.step('charge', work('charge'));
    const caught = await run.step('caught', work('caught', true), ONCE).catch(() => 'fallback');
    // A retry would be refused if the child came after the compensated step.
    const [seat, delivery] = await Promise.all([
      run.step('seat', work('seat'), { undo() {} }),
      run.call('child', child, null),
    ]);
    return [charge, seat, caught, delivery, await run.waitFor('review')];
  });
  const big = scheduler.durable('copying', async (_input, run) => {
    const signalled = await run.waitFor('large');
    return run.call('echo', echo, await run.step('copy', () => signalled));
  });
  let release;
  const released = new Promise((done) => (release = done));
  const ordered = scheduler.durable('ordered', async (_input, run) => {
    await run.step('report', async ({ progress }) => (await progress({ done: 1n }), released), {
      timeoutMs: 3_600_000,
    });
    await Promise.all(
      [1, 2, 3].map((n) =>
        run.call(`apply-${n}`, apply, n, { orderKey: 'children', fairnessKey: 'shop', priority: n }),
      ),
    );
    return run.dueAt === undefined;
  });
  scheduler.on('stepFailed', ({ step, attempt, retryAt }) => failures.push(typed([step, attempt, retryAt])));
  return async () => {
    const values = largeValues();
    const isWhole = async (run, n) => digest(await inTime('a large result', run.result())) === digest(values[n]);
    const runs = await echo.submitMany(values);
    say('large results', await Promise.all(runs.map(isWhole)));
    say(
      'a large signal, step and child',
      await isWhole(await big.submitWithSignal(null, { name: 'large', payload: values[3] }, { key: 'k' }), 3),
    );
    const gaps = [];
    say(
      'logs without gaps',
      (await until('a line', async () => (await all(runs[0].logs({ onGap: (gap) => gaps.push(gap) })))[0])).text,
      gaps,
    );

    const failed = await trip.submit(null, { key: 'k' });
    say(
      'fails',
      await outcome(failed.result()),
      await until('two events', () => failures.length >= 2 && failures.filter(([step]) => step !== 'child')),
    );
    isMended = true;
    const retried = await failed.retry({ fromFailedStep: true });
    await trip.signal('k', 'review', 'good');
    say(
      'from the failed step',
      await outcome(retried.result()),
      await failed.state(),
      (await failed.retry({ fromFailedStep: true })).id === retried.id,
      drawn.size,
    );
    say(
      'calls and keys of each step',
      Object.fromEntries(Object.entries(keys).map(([step, used]) => [step, [used.length, new Set(used).size]])),
    );

    const running = await ordered.submit(null);
    say('progress', typed((await until('progress', () => running.progress())).value));
    release(null);
    say('ordered children', await outcome(running.result()), applied);
  };
}

const { library, settings, node } = await placeOf(process.argv[2]);
const scheduler = new library.Scheduler({ ...settings, concurrency: 8, log() {} });
// Each part registers its handlers before the start, and returns its checks. The first part counts all `stepFailed` events.
const parts = [largeValuesAndRetries, values, runs, durable, flow].map((part) => part(scheduler, library));
await scheduler.start();
for (const part of parts) await inTime('a part of the tour', part());
await scheduler.close();
await node?.stop();

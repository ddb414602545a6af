import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Run } from '../index.js';
import { BACKENDS, testScheduler } from '../open-schedulers.fixture.js';

const mail = z.object({ to: z.string(), cc: z.string().or(z.undefined()) });
const schema = z.object({ mails: z.array(mail), byId: z.map(z.number(), mail) });
const one = { to: 'a'.repeat(200), cc: undefined };
const input = { mails: [one], byId: new Map([[1, one]]) };
const fieldsOf = ({ mails }: { mails: object[] }): string => Object.keys(mails[0]!).join();
const resultOf = async (run: Promise<Run<unknown>>) => (await run).result();

test.each(BACKENDS)('a schema gets the undefined fields that it requires, on every path: %s', async (_, cluster) => {
  const { scheduler } = testScheduler(await cluster());
  const send = scheduler.handle('send', fieldsOf, { schema });
  const flow = scheduler.workflow('flow', { schema }).step('only', [], fieldsOf);
  const parent = scheduler.durable(
    'parent',
    async (given, run): Promise<string> =>
      given.mails.length === 0 ? run.continueAsNew(input) : run.call('send', send, given),
    { schema },
  );
  await scheduler.start();
  const run = await send.submit(input);
  expect(await run.result()).toBe('to,cc');
  expect(await resultOf(run.retry({ input, fresh: true }))).toBe('to,cc');
  expect(await resultOf(scheduler.task('send').submit(input))).toBe('to,cc');
  expect(await resultOf(flow.submit(input))).toEqual({ only: 'to,cc' });
  expect(await resultOf(parent.submit({ ...input, mails: [] }))).toBe('to,cc');
  await send.schedule('yearly', { cron: '@yearly' }, input);
  expect(await resultOf(scheduler.schedules.run('yearly'))).toBe('to,cc');
  await expect(send.submit({ ...input, mails: [{ to: 'a' } as never] })).rejects.toThrow('input.mails[0].cc');
});

test('an undefined field is dropped unless a schema requires it', async () => {
  const { scheduler } = testScheduler();
  scheduler.handle('plain', fieldsOf);
  scheduler.handle('strict', fieldsOf, { schema: z.object({ mails: z.array(z.strictObject({ to: z.string() })) }) });
  await scheduler.start();
  for (const name of ['plain', 'strict']) expect(await resultOf(scheduler.task(name).submit(input))).toBe('to');
  // The notes about these fields would exceed the size limit.
  const sparse = { mails: Array.from({ length: 30_000 }, () => ({ to: '', cc: undefined })) };
  expect(await resultOf(scheduler.task('plain').submit(sparse))).toBe('to');
});

test.each(BACKENDS)('a finished run lacks the fields that its schema strips: %s', async (_, cluster) => {
  const { scheduler } = testScheduler(await cluster());
  scheduler.handle('send', ({ text }) => text.length, { schema: z.object({ text: z.string() }) });
  await scheduler.start();
  for (const text of ['short', 'long'.repeat(10_000)]) {
    const run = await scheduler.task('send').submit({ text, password: 'hunter2' });
    expect(await run.result()).toBe(text.length);
    const listed = await Array.fromAsync(scheduler.runs());
    expect(listed.find(({ id }) => id === run.id)?.input).toEqual({ text });
  }
});

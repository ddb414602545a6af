// The functions of the stored tasks. A gated function waits for the file `gate`, so it was running when the data was saved.
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';

/** Records each call, for `checkCalls`. */
const noted = (name, work) => (input, context) => {
  appendFileSync(
    'calls.jsonl',
    `${JSON.stringify({ name, key: context.idempotencyKey, token: context.fencingToken })}\n`,
  );
  return work(input, context);
};
const gate = async ({ signal }) => {
  while (!existsSync('gate')) await wait(100, undefined, { signal });
};
const declined = () =>
  Object.assign(new Error('card-17-declined'), { name: 'Declined', stack: 'Declined: card-17-declined' });
const results = ({ steps = {} }) => Object.fromEntries(Object.entries(steps).map(([id, { result }]) => [id, result]));

export const echo = noted('echo', (input) => input);
export const decline = noted('decline', () => {
  throw declined();
});
export const second = noted('second', (input, { attempt }) => {
  if (attempt === 1) throw declined();
  return input;
});
export const gated = noted('gated', async (input, context) => (await gate(context), input));
export const paging = noted('paging', async (_input, context) => {
  if (!existsSync('saved')) context.progress({ page: 7 });
  await gate(context);
  return { from: context.checkpoint ?? null };
});
export const element = noted('element', async (input, context) => {
  const name = context.element ?? input;
  if (name !== 'a') await gate(context);
  return `${name}!`;
});
export const gather = noted('gather', (input, context) => ({ ...input, ...results(context) }));
export const gatedGather = noted(
  'gatedGather',
  async (input, context) => (await gate(context), { ...input, ...results(context) }),
);
export const gatedDecline = noted('gatedDecline', async (_input, context) => {
  await gate(context);
  throw declined();
});
export const stable = noted('stable', () => 'stable');
export const next = noted('next', () => 'next');

import { expect, it } from 'vitest';
import { AttemptOwners } from './attempt-owners.js';

const attemptOf = (executionId: string) => ({ executionId, attempt: 1, fencingToken: 7 });
/** A snoozed run has no record of its worker. */
const client = {
  ask: async () => ({ ok: true, result: { type: 'shown', execution: { attempt: 0, claim: null, history: [] } } }),
};

it('remembers the owner of a long attempt from the time of its snooze', async () => {
  const owners = new AttemptOwners();
  const sendOthers = (prefix: string) => {
    for (let index = 0; index < 10_000; index++) owners.remember(attemptOf(`${prefix}-${index}`), 'other');
  };
  owners.remember(attemptOf('long'), 'mailer');
  sendOthers('before');
  owners.rememberSnooze(attemptOf('long'), 'session');
  sendOthers('after');
  const wasGivenTo = (owner: string) => owners.wasGiven(client as never, attemptOf('long'), owner);
  expect([await wasGivenTo('mailer'), await wasGivenTo('other')]).toEqual([true, false]);
});

it.each([1, 2])("refuses lines of attempt %i under the fencing token of another worker's start", async (attempt) => {
  // A session id without a hash belongs to any token.
  const worker = '@w-0123456789';
  const execution = { attempt, claim: { worker }, history: [], snooze: { attempt: 1 } };
  const running = { ask: async () => ({ ok: true, result: { type: 'shown', execution } }) } as never;
  const owners = new AttemptOwners();
  owners.remember(attemptOf('a'), 'earlier');
  const wasGiven = (fencingToken: number) =>
    owners.wasGiven(running, { executionId: 'a', attempt, fencingToken }, 'later');
  expect([await wasGiven(7), await wasGiven(8)]).toEqual([false, true]);
});

import { beforeEach, expect, it, vi } from 'vitest';
import { responseTimeoutMs } from '../../../scheduler/remote/index.js';
import { UNREADY_HEADER } from '../../control/member-headers.js';
import { RECHECK_MS } from '../access/revocations.js';
import { WorkerPart } from './worker-part.js';

beforeEach(() => void vi.useFakeTimers());

const heartbeatTo = (member: string) => ({ type: 'heartbeat', session: '@w', epoch: 1, member });

/** The part of member n1, whose actor never responds by itself. */
function member() {
  const state = { outage: undefined as string | undefined, asks: 0, receive: (_id: number, _message: object) => {} };
  const part = new WorkerPart(undefined, () => state.outage, vi.fn());
  const connect = (receive) => ((state.receive = receive), { ask: () => ++state.asks, close: () => undefined });
  part.started({ node: 'n1', connect });
  async function send(request: object) {
    const asked = { body: JSON.stringify(request), type: 'application/json', query: new URLSearchParams(), named: {} };
    const { body, headers } = await part.route.respond({
      ...asked,
      headers: {},
      caller: { name: 'w', role: 'worker' },
    });
    return { ...JSON.parse(body), isUnready: headers?.[UNREADY_HEADER] !== undefined };
  }
  return { part, state, send };
}

it.each(['no leader', 'stopping'])(
  'with %s, a worker of this member must resume, and others may resend',
  async (cause) => {
    const { part, state, send } = member();
    const inFlight = send(heartbeatTo('n1'));
    await vi.advanceTimersByTimeAsync(0);
    if (cause === 'stopping') part.endWork();
    else state.outage = cause;
    await vi.advanceTimersByTimeAsync(RECHECK_MS);
    const refusal = { type: 'refused', code: 'unavailable', message: expect.stringContaining(cause) };
    expect([await inFlight, await send(heartbeatTo('n1')), await send(heartbeatTo('n2'))]).toEqual(
      [false, false, true].map((isUnready) => ({ ...refusal, isUnready })),
    );
    expect(state.asks).toBe(1);
  },
);

it('a request that the actor loses or never gets is refused for now, so that the session survives', async () => {
  const { state, send } = member();
  const responses = [1, 2, 3].map(() => send(heartbeatTo('n1')));
  await vi.advanceTimersByTimeAsync(0);
  state.receive(1, { type: 'dead-letter', reason: 'no-such-actor', detail: '' });
  state.receive(2, { type: 'dead-letter', reason: 'mailbox-full', detail: '' });
  await vi.advanceTimersByTimeAsync(responseTimeoutMs(heartbeatTo('n1')));
  expect(await Promise.all(responses)).toMatchObject(
    ['holds no sessions', 'mailbox-full', 'no response within'].map((words) => ({
      code: 'unavailable',
      message: expect.stringContaining(words),
    })),
  );
});

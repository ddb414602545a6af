import { expect, it, onTestFinished, vi } from 'vitest';
import { performance } from '../../../runtime/node/real-time.js';
import { Pacer, type Urgency } from './pacer.js';

/** Each request takes `costMs`. Resolves with the order in which they start. */
async function orderOf(costMs: number, requests: readonly Urgency[]): Promise<readonly Urgency[]> {
  const started: Urgency[] = [];
  const now = vi.spyOn(performance, 'now').mockImplementation(() => costMs * started.length);
  onTestFinished(() => now.mockRestore());
  const pacer = new Pacer();
  await Promise.all(requests.map((urgency) => pacer.run(urgency, async () => started.push(urgency))));
  return started;
}

it('delays nothing while the node keeps up', async () => {
  expect(await orderOf(0.1, ['new', 'new', 'work', 'lease'])).toEqual(['new', 'new', 'work', 'lease']);
});

it('under overload, heartbeats go first, then reports, then submissions', async () => {
  expect(await orderOf(10, ['new', 'new', 'work', 'lease'])).toEqual(['new', 'lease', 'work', 'new']);
});

it('a submission that has waited for long goes ahead of later reports', async () => {
  expect(await orderOf(2_000, ['new', 'new', 'lease', 'work'])).toEqual(['new', 'lease', 'new', 'work']);
});

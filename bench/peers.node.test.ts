import { existsSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { measurePayloads, measureRound, measureSteps } from './peers/measure.js';
import { Place } from './peers/place.js';
import { SYSTEMS } from './peers/systems.js';

it('measures every figure of a round on a real node', async () => {
  const place = new Place();
  onTestFinished(() => place.close());
  const roles = await SYSTEMS.find(({ id }) => id === 'orrery')!.start(place);
  const { singleCpuUs, ...figures } = await measureRound(place, roles, 20);
  expect(Object.keys(figures)).toEqual(['single', 'bulk', 'medianMs', 'p99Ms', 'importMs', 'firstTaskMs']);
  for (const value of Object.values(figures)) expect(value).toBeGreaterThan(0);
  expect(singleCpuUs).toBeGreaterThanOrEqual(0);
});

it('measures tasks with inputs, keys and waiting callers', async () => {
  const place = new Place();
  onTestFinished(() => place.close());
  const roles = await SYSTEMS.find(({ id }) => id === 'orrery')!.start(place);
  const { small, keyed, awaited, large } = await measurePayloads(place, roles, 10);
  expect(Math.min(small!, keyed!, awaited!, large!)).toBeGreaterThan(0);
});

it('measures the steps of durable functions', async () => {
  const place = new Place();
  onTestFinished(() => place.close());
  const roles = await SYSTEMS.find(({ id }) => id === 'orrery-steps')!.start(place);
  const { steps, stepMedianMs } = await measureSteps(place, roles, 30);
  expect(Math.min(steps!, stepMedianMs!)).toBeGreaterThan(0);
});

it('reports the output of a process that exits, then stops the others and removes the folder', async () => {
  const place = new Place();
  const other = place.run(process.execPath, ['-e', 'setTimeout(() => undefined, 60_000)']);
  place.run(process.execPath, ['-e', 'console.log(6 * 7)']);
  await expect(place.until('never', async () => false)).rejects.toThrow('exited with 0:\n42');
  await place.close();
  expect(other.signalCode).toBe('SIGINT');
  expect(existsSync(place.folder)).toBe(false);
});

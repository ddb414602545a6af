import { expect, it } from 'vitest';
import { players, type Game } from '../../../runtime/actor/long-exchange.fixture.js';
import type { RunResult } from '../../run.js';
import { noCalendar } from '../probe.fixture.js';
import { runInline } from '../run-inline.js';

function play(game: Game): RunResult {
  return runInline(
    {
      name: 'ping-pong',
      programs: { players: () => players(game) },
      setup: () => ({ nodes: [{ id: 'n1', program: 'players', params: null, role: 'server' }], workload: [] }),
      faultMs: 0,
      healMs: 100,
      faults: 'none',
      properties: { sometimes: { over: () => ({ observe: ({ observation }) => observation.type === 'over' }) } },
    },
    { seed: 1 },
    { calendar: noCalendar },
  );
}

it('a long exchange finishes', () => {
  expect(play({ rounds: 200_000 })).toMatchObject({ violations: [], reached: { over: 1 } });
});

it('an endless exchange that fills the memory fails after a million outputs', () => {
  const { violations, steps } = play({ rounds: 0, does: 'observe' });
  expect(violations).toMatchObject([{ property: 'node-halted', message: expect.stringContaining('endless loop') }]);
  expect(violations[0].message).toMatch(/observations .* waiting for n1\/(left|right)/);
  expect(steps).toBeLessThan(2_100_000);
});

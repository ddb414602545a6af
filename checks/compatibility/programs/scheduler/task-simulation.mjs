// `orrery/testing`: an application's definitions, their next ticks, their week, and simulations that pass and fail.
import { readdirSync } from 'node:fs';
import { nextTicks, simulateTasks, whatIf } from 'orrery/testing';
import { declared } from '../../stored/0.2.0/simulator/shop.mjs';
import { inKit, writeJson } from '../../support/files.mjs';
import { say } from '../../support/values.mjs';

say('declared', declared.map(({ id }) => id).sort());
say('a night without half past two', nextTicks(declared, { from: new Date('2024-03-30T12:00Z'), count: 2 }));
const task = (id, schedule, duration) => ({
  id,
  schedule,
  run: { shell: 'true' },
  timeout: '9h',
  simulate: { duration },
});
writeJson('week.json', {
  version: 1,
  tasks: [
    task('backup', { cron: '0 1 * * *' }, '3h'),
    task('report', { cron: '30 2 * * *' }, '20m'),
    task('sync', { cron: '10 3,5 * * *' }, '5m'),
  ],
});
for (const workers of [1, 2]) {
  const { schedules } = whatIf('week.json', {
    workers,
    slots: 1,
    from: new Date('2026-03-02T00:00Z'),
    deadlinesMs: { report: 3_600_000 },
    work: { sync: { durationMs: 60_000 } },
  });
  const told = ({ ticks, skipped, failed, late, longestWaitForSlotMs, longestRunMs }) => [
    ticks,
    skipped.count,
    failed.count,
    late.count,
    ...[longestWaitForSlotMs, longestRunMs].map((ms) => Math.round(ms / 60_000)),
  ];
  say(`a week with ${workers}`, Object.fromEntries(Object.entries(schedules).map(([id, one]) => [id, told(one)])));
}
const outcome = (name) =>
  simulateTasks(`${inKit('stored/0.2.0/simulator/shop.mjs')}#${name}`, { seeds: 1, out: 'out' }).then(
    () => 'holds',
    (error) => (console.error(error.message), error instanceof Error && 'fails'),
  );
say('sound', await outcome('sound'));
say(
  'hopeful',
  await outcome('hopeful'),
  readdirSync('out').some((name) => name.endsWith('.json')),
);

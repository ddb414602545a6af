// Lowers the limits of the archive after the audit, when all runs have expired, and checks what is left.
import { setTimeout as sleep } from 'node:timers/promises';
import { compare } from '../../application/observations.js';
import { application } from '../environment.js';
import { Caller, type ValueOf } from './hosts.js';
import { configure } from './operator.js';

/** Runs can be pruned once they are a minute old, and a busy archive is pruned every minute. */
const PRUNED_MS = 65_000;
/** A filler is a run whose only purpose is to take this much space in the archive. */
const FILLER_BYTES = 80_000;
const FILLER_COUNT = 16;
/** A schedule is named after its job or probe. */
const SCHEDULE_ID = /^(j|probe)\d+$/;

const operator = new Caller('pruning');

export async function pruneArchive(): Promise<void> {
  // Pruning must spare the last runs of schedules.
  const ticks = ticksAmong(await operator.insist('list', {}));
  // By size: of 1.4 MB of new runs, at most a megabyte may stay.
  await configure(application.members, { archiveLimit: 'size' }, 0);
  const sinceMs = Date.now();
  for (let count = 0; count < FILLER_COUNT; count++) await operator.insist('fill', FILLER_BYTES);
  await sleep(PRUNED_MS);
  await operator.insist('fill', FILLER_BYTES);
  await sleep(PRUNED_MS);
  const { runs: fillers } = await operator.insist('list', { sinceMs });
  compare(`whether ${fillers.length} large runs fit into a megabyte`, fillers.length * FILLER_BYTES <= 1e6, true);
  compare('whether the newest run was kept', fillers.length > 0, true);

  // By age: of the older runs, only those of schedules may stay.
  await configure(application.members, { archiveLimit: 'age' }, 0);
  await sleep(PRUNED_MS);
  const old = await operator.insist('list', { untilMs: sinceMs });
  compare("the schedules' last runs", ticksAmong(old), ticks);
  compare('the number of expired runs', old.runs.filter(({ task }) => !SCHEDULE_ID.test(task)).length, 0);
}

/** The id of a scheduled run has an `@` before the time of its tick. */
function ticksAmong({ runs }: ValueOf<'list'>): string[] {
  return runs.map(({ runId }) => runId).filter((runId) => runId.includes('@'));
}

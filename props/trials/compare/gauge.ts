import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { Gauge, Setup } from '../../../sim/index.js';
import { factOf } from '../../scheduler/facts.js';
import { schedulerFigures } from '../../scheduler/figures.js';
import { LeaderTerms } from '../../scheduler/leader-terms.js';
import { EXPERIMENT, PROBES } from './experiment.js';

/** What `experimentGauge` has measured in one run. */
export type Figures = Readonly<Record<string, readonly number[]>>;

/** Returns the kind of the probe whose run starts its first attempt in this record. */
export function startedProbe(record: ObservedRecord): keyof typeof PROBES | undefined {
  const started = factOf(record, 'attempt-started');
  if (started?.attempt !== 1) return undefined;
  if (started.executionId.startsWith(`${PROBES.submitted.definition.id}=`)) return 'submitted';
  return started.executionId.startsWith(`${PROBES.scheduled.definition.id}@`) ? 'scheduled' : undefined;
}

/**
 * Adds these series to `schedulerFigures`:
 * - `submittedMs`, `scheduledMs`: when each run of that probe started.
 * - `planner/NODE`, `dispatcher/NODE`: the start and the end of each term of that node, in turn.
 * - `tasksRefused`: the number of submissions that the cluster rejected.
 */
export function experimentGauge(setup: Setup): Gauge {
  const scheduler = schedulerFigures(setup);
  const leaders = [new LeaderTerms('planner'), new LeaderTerms('dispatcher')];
  const startsMs = { submitted: [] as number[], scheduled: [] as number[] };
  const refused = new Set<string>();
  return {
    observe(record) {
      scheduler.observe(record);
      for (const terms of leaders) terms.observe(record);
      const probe = startedProbe(record);
      if (probe !== undefined) startsMs[probe].push(Math.floor(record.atUs / 1000));
      const rejection = factOf(record, 'task-rejected');
      if (rejection !== undefined) refused.add(rejection.submissionId);
    },
    end(end) {
      const terms = leaders.flatMap((leader) =>
        EXPERIMENT.members.map((member) => {
          const own = leader.until(end.simulatedMs).filter(({ node }) => node === member);
          return [`${leader.role}/${member}`, own.flatMap(({ fromMs, toMs }) => [fromMs, toMs])] as const;
        }),
      );
      return {
        ...scheduler.end(end),
        ...Object.fromEntries(terms),
        submittedMs: startsMs.submitted,
        scheduledMs: startsMs.scheduled,
        tasksRefused: [refused.size],
        endMs: [end.simulatedMs],
      };
    },
  };
}

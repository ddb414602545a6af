import { inCausalOrder } from '../../../runtime/node/journal/causal-order.js';
import type { Journal } from '../../../runtime/node/journal/journal-format.js';
import type { ShownRun } from './shown-run.js';
import { buildTimeline, observationEvent } from './timeline-builder.js';

/**
 * What real nodes observed, a lane for each. Monotonic clocks cannot be compared, so each life is placed by the wall clock at its first record.
 * @throws JournalError where a journal contradicts itself.
 */
export function showJournals(journals: readonly Journal[]): ShownRun {
  const headers = journals.flatMap((journal) => journal.headers);
  const firstMs = headers.reduce((least, { startedWallMs }) => Math.min(least, startedWallMs), Infinity);
  const offsetsUs = new Map<string, number>();
  const events = inCausalOrder(journals).map((record) => {
    const life = `${record.node} ${record.incarnation}`;
    if (!offsetsUs.has(life)) {
      const header = headers.find(({ node, incarnation }) => `${node} ${incarnation}` === life);
      offsetsUs.set(life, Math.round(((header?.startedWallMs ?? firstMs) - firstMs) * 1000) - record.atUs);
    }
    return observationEvent({ ...record, atUs: record.atUs + offsetsUs.get(life)! });
  });
  return {
    timeline: buildTimeline([...new Set(events.map(({ node }) => node))].sort(), events),
    verdict: 'unjudged',
    summary: `Observations since ${new Date(firstMs).toISOString()}`,
    story: [],
    remark:
      'Journals hold no messages and no states. Lanes line up only as well as the wall clocks of the machines agree.',
  };
}

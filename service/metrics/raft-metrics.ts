import type { Registry } from 'prom-client';
import type { ObservedRecord } from '../../runtime/observation.js';
import type { Prometheus } from './prometheus.js';

/** What the node is to its Raft group, where it is in one. */
export function raftMetrics({ Counter, Gauge }: Prometheus, register: Registry): (record: ObservedRecord) => void {
  const registers = [register];
  const leader = new Gauge({
    name: 'orrery_raft_leader',
    help: '1 where this member leads its Raft group.',
    registers,
  });
  const elections = new Counter({
    name: 'orrery_raft_elections_won_total',
    help: 'How often this member has become the leader.',
    registers,
  });
  const lastIndex = new Gauge({ name: 'orrery_raft_last_index', help: 'The last entry of the log here.', registers });
  const commitIndex = new Gauge({
    name: 'orrery_raft_commit_index',
    help: 'The last entry that is known to be committed here; far behind the last one, the group does not agree.',
    registers,
  });
  return ({ observation }) => {
    const { type, index, fromIndex, terms } = observation;
    if (type === 'raft-became-leader') elections.inc();
    if (type === 'raft-committed') commitIndex.set(index as number);
    else if (type === 'raft-appended') lastIndex.set((fromIndex as number) + (terms as readonly number[]).length - 1);
    else if (type.startsWith('raft-became-')) leader.set(type === 'raft-became-leader' ? 1 : 0);
  };
}

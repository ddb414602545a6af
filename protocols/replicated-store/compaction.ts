import type { Lessor, LessorContext } from './lessor.js';
import { propose } from './raft-requests.js';

/**
 * The leader proposes to compact the history at `revision`. A proposal that fails is not retried, because the next
 * write reports again that the history is too large.
 */
export function proposeCompaction(context: LessorContext, lessor: Lessor, revision: number): void {
  if (lessor.role !== 'leader' || context.nowMs() < lessor.compactingUntilMs) return;
  lessor.compactingUntilMs = context.nowMs() + lessor.options.raftTimeoutMs;
  const command = { kind: 'compact', requestId: '', revision } as const;
  propose(context, lessor, context.uniqueId(), command, { for: 'compaction' }, { direct: true });
}

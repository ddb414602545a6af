import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { factOf } from './facts.js';

/** A period in which a node was running and considered itself the leader. */
export interface LeaderTerm {
  readonly node: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Collects the terms of the planners or the dispatchers. A pause ends a term, and the node starts another when it resumes. */
export class LeaderTerms {
  readonly #ended: LeaderTerm[] = [];
  readonly #activeSinceMs = new Map<string, number>();
  readonly #paused = new Set<string>();

  constructor(readonly role: 'planner' | 'dispatcher') {}

  get activeCount(): number {
    return this.#activeSinceMs.size;
  }

  /** The active leader that was elected last. */
  get newest(): string | undefined {
    return [...this.#activeSinceMs.keys()].at(-1);
  }

  observe(record: ObservedRecord): void {
    const { node } = record;
    const atMs = Math.floor(record.atUs / 1000);
    const isResumed = factOf(record, 'node-resumed') !== undefined && this.#paused.delete(node);
    if (isResumed || factOf(record, `${this.role}-active`) !== undefined) {
      if (!this.#activeSinceMs.has(node)) this.#activeSinceMs.set(node, atMs);
      return;
    }
    const end = factOf(record, `${this.role}-inactive`, 'node-crashed', 'node-halted', 'node-paused');
    if (end === undefined) return;
    if (end.type !== 'node-paused') this.#paused.delete(node);
    const fromMs = this.#activeSinceMs.get(node);
    if (fromMs === undefined) return;
    this.#activeSinceMs.delete(node);
    this.#ended.push({ node, fromMs, toMs: atMs });
    if (end.type === 'node-paused') this.#paused.add(node);
  }

  /** Returns all terms. Those that are still open end at `endMs`. */
  until(endMs: number): readonly LeaderTerm[] {
    return [...this.#ended, ...[...this.#activeSinceMs].map(([node, fromMs]) => ({ node, fromMs, toMs: endMs }))];
  }
}

/** The total time during which at least two of the terms ran concurrently. */
export function overlapMs(terms: readonly LeaderTerm[]): number {
  const edges = terms.flatMap(({ fromMs, toMs }) => [
    { atMs: fromMs, change: 1 },
    { atMs: toMs, change: -1 },
  ]);
  let [totalMs, count, previousMs] = [0, 0, 0];
  for (const { atMs, change } of edges.sort((a, b) => a.atMs - b.atMs)) {
    if (count > 1) totalMs += atMs - previousMs;
    count += change;
    previousMs = atMs;
  }
  return totalMs;
}

// What the strategies of this folder propose. `trials.ts` ranks the candidates.
import type { PlannedFault } from '../../faults/plan.js';
import type { Statement } from './timeline.js';

/**
 * Lower tiers are tried first. Penalties are added to these values, so a tier can be a fraction. A `spare` has no known
 * conflict, and only fills seeds that are left over.
 */
export const TIER = Object.freeze({ first: 0, second: 1, third: 2, spare: 100 });

/**
 * A proposed change to an observed run. It forces another `order`, or the `loss` of a connection. The best candidates become
 * trials.
 */
export interface Candidate {
  readonly kind: 'order' | 'loss';
  /** For example `POST /a held before UPDATE items while POST /b can run`. */
  readonly description: string;
  /** Candidates with the same group probably have the same effect, so each further one is tried later. */
  readonly group: string;
  readonly tier: number;
  readonly statement: Statement;
  /** Undefined if the candidate needs a longer wait than the scenario allows. */
  readonly faults: readonly PlannedFault[] | undefined;
}

/** For example `UPDATE items`, or `bank (POST /refunds)` for an I/O call. */
export function shortName({ message }: Statement): string {
  return message.statement ?? (message.sender === undefined ? 'a statement' : message.subject);
}

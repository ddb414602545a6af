import type { StepAddress } from '../../runtime/actor/envelope.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { Plain } from '../../runtime/schema/data.js';

/** A client's operation that takes part in a violation. */
export interface RelatedOperation {
  /** `failing` has the impossible result, a `write` contradicts that result, and a `witness` saw such a write. */
  readonly role: 'failing' | 'write' | 'witness';
  /** Such as `write(4)`. */
  readonly description: string;
  readonly argument: Plain;
  readonly invoked: StepAddress;
  /** Undefined if the outcome is unknown. */
  readonly completed: StepAddress | undefined;
}

/** What the history checker's `Monitor.culprit` returns, so that an explanation can follow the operations. */
export interface CulpritWithOperations extends Pick<ObservedRecord, 'node' | 'step' | 'atUs'> {
  readonly operations?: readonly RelatedOperation[];
}

import { RAFT_ENTRY, type Observation } from '../../../runtime/actor/observation.js';
import { toPlain } from '../../../runtime/schema/data.js';
import { findTooLarge } from '../../../runtime/schema/expansion.js';
import { decode, encode } from './requests.js';

/** The limit for all strings and bytes of an observation. */
const LENGTH_MAX = 1024 * 1024;

/**
 * Copies what a command passes to `observe`, which may contain drafts. An invalid observation must fail the command here.
 * If the runtime refused it later, every member would halt at this log entry.
 */
export function ownObservation(given: unknown): Observation {
  const copy = toPlain(decode(encode(given, 'observation')), 'observation');
  if (!copy.ok) throw new TypeError(copy.reason);
  const tooLarge = findTooLarge(copy.value, LENGTH_MAX);
  if (tooLarge !== undefined) throw new TypeError(`observation: ${tooLarge}`);
  const observation = (copy.value ?? {}) as Observation;
  const { type } = observation;
  if (typeof type !== 'string' || type.startsWith('raft-'))
    throw new TypeError(
      `observation.type must be a string that does not start with "raft-", got ${JSON.stringify(type)}`,
    );
  if (RAFT_ENTRY in observation) throw new TypeError(`observation.${RAFT_ENTRY} is set by Raft; choose another name`);
  return observation;
}

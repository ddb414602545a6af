import type { Transaction } from '../../protocols/recipes/client/client.js';
import { KEYS } from '../store/keys.js';
import { isAbsent, put } from '../store/operations.js';

/** The path of the actor that deletes old records. It works only while the planner on its node is the leader. */
export const RETENTION_ACTOR = 'retention';

/** The value of a request for accepted runs that wait for room. A request for submissions is empty. */
export const FOR_RUNS = 'runs';

/** Asks retention to remove the finished runs that keep open runs waiting. */
export function requestRoom(): Transaction {
  return { compare: [isAbsent(KEYS.spaceWanted)], then: [put(KEYS.spaceWanted, FOR_RUNS)], else: [] };
}

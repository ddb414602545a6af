import type { Plain } from '../../runtime/schema/data.js';
import type { NodePlan } from '../../sim/index.js';

/** Returns a function that plans a node with these parameters. */
export function nodesWith(params: Plain): (id: string, program: string, role: NodePlan['role']) => NodePlan {
  return (id, program, role) => ({ id, program, params, role });
}

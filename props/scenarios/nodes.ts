import type { Plain } from '../../runtime/schema/data.js';
import type { NodePlan } from '../../sim/index.js';

export function nodesWith(params: Plain): (id: string, program: string, role: NodePlan['role']) => NodePlan {
  return (id, program, role) => ({ id, program, params, role });
}

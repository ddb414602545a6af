/**
 * Lets an ordinary Node.js program report to the properties of a simulation. This module has no dependencies, and does
 * nothing outside the simulator, so the calls can stay in production code.
 *
 * @module orrery/process
 */

/**
 * Records something that the program did, such as `observe({ type: 'charged', orderId })`. The scenario's properties
 * receive it. The observation must be plain data. Outside the simulator this function does nothing.
 */
export function observe<O extends { readonly type: string }>(observation: O): void {
  // The simulator provides the function as a global, so that it also reaches a bundled copy of this module.
  const record = (globalThis as Record<symbol, unknown>)[Symbol.for('orrery.observe')];
  if (typeof record === 'function') record(observation);
}

import type { AppliedCommand } from '../../../runtime/actor/observation.js';
import { shortValue } from '../../../sim/explanation/format/short-value.js';
import { changesBetween, nameOfKey, type StateChange } from '../../../sim/explanation/state/state-changes.js';
import { valueAt } from '../../../sim/explanation/state/state-reads.js';

/** What a step of a Raft member did to a user's `stateMachine`. The values are copies for display. */
export interface MachineStep {
  readonly commands: readonly Pick<AppliedCommand, 'index' | 'name' | 'input' | 'outcome'>[];
  /** Absent if the state was not recorded at this step. */
  readonly state?: { readonly changes: readonly StateChange[]; readonly after: unknown };
}

/** A page must stay small, and a state may have cycles. */
const VALUES_MAX = 2000;
const DEPTH_MAX = 12;
const TEXT_MAX = 300;

/** @param member The state of the Raft member around the step. */
export function machineStepOf(
  applied: readonly AppliedCommand[],
  member: { readonly before: unknown; readonly after: unknown } | undefined,
): MachineStep {
  const commands = applied.map(({ index, name, input, outcome }) => ({
    index,
    name,
    input: displayed(input),
    outcome: 'thrown' in outcome ? outcome : { returned: displayed(outcome.returned) },
  }));
  if (member?.after === undefined) return { commands };
  const path = applied[0]?.statePath.split('.') ?? [];
  const [before, after] = [valueAt(member.before, path), valueAt(member.after, path)];
  const changes = changesBetween(before, after)
    .slice(0, VALUES_MAX)
    .map((change) => ({ path: change.path, before: displayed(change.before), after: displayed(change.after) }));
  return { commands, state: { changes, after: displayed(after) } };
}

export function describeCommands({ commands }: MachineStep): string {
  const calls = commands.map(({ name, input }) => `${name}(${input === undefined ? '' : shortValue(input, 80)})`);
  return `applies ${calls[0]}${calls.length > 1 ? ` and ${calls.length - 1} more` : ''}`;
}

/** Copies a value as a tree of objects and arrays. Whatever exceeds the limits becomes a string. */
function displayed(root: unknown): unknown {
  let left = VALUES_MAX;
  const copy = (value: unknown, depth: number): unknown => {
    left--;
    if (typeof value !== 'object' || value === null) return typeof value === 'bigint' ? `${value}n` : value;
    const isLeaf = ArrayBuffer.isView(value) || value instanceof Date;
    const entries = isLeaf
      ? []
      : value instanceof Map || value instanceof Set
        ? [...value.entries()]
        : Object.entries(value);
    if (isLeaf || depth === DEPTH_MAX || entries.length > left) return shortValue(value, TEXT_MAX);
    if (Array.isArray(value) || value instanceof Set) return entries.map(([, item]) => copy(item, depth + 1));
    return Object.fromEntries(entries.map(([key, item]) => [nameOfKey(key), copy(item, depth + 1)]));
  };
  return copy(root, 0);
}

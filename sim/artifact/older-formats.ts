// Converts the runs in artifacts of older formats. No other part of the simulator knows about those formats.
import type { FaultPlan } from '../faults/plan.js';
import { NOT_A_STRING, NOT_AN_ERROR } from '../properties/broken-property.js';
import type { Violation } from '../properties/property.js';

interface StoredRun {
  readonly plan: FaultPlan;
  readonly violations: readonly Violation[];
}

export function convertOlderRun<Run extends StoredRun>(run: Run): Run {
  return { ...run, plan: withoutProcessVersion(run.plan), violations: run.violations.map(withPropertyError) };
}

/** Format 6 stored which rules its processes followed. There is only one set of rules. */
function withoutProcessVersion(plan: FaultPlan): FaultPlan {
  if (plan.processes === undefined) return plan;
  const { version: _version, ...processes } = plan.processes;
  return { ...plan, processes };
}

/** In formats 1 to 3, only the message may say that the property itself was broken. */
function withPropertyError(violation: Violation): Violation {
  const { message, propertyError } = violation;
  if (propertyError !== undefined) return violation;
  if (message.startsWith('the property answered ')) return { ...violation, propertyError: NOT_A_STRING };
  const threw = /^the (?:property|gauge) itself threw (?:([\w$]+):)?/.exec(message);
  if (threw === null) return violation;
  return { ...violation, propertyError: threw[1] === undefined ? NOT_AN_ERROR : `threw ${threw[1]}` };
}

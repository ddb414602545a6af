import { plainDocument } from '../../runs/plain-document.js';
import type { Cause } from '../../../sim/races/access/cause.js';
import { toJson } from '../../../sim/artifact/plain-json.js';
import { pointOfNoReturn } from '../../../sim/explanation/index.js';
import type { Explanation } from './report.js';

/** Increment this for a breaking change to the JSON output. */
const SCHEMA_VERSION = 1;

/**
 * Formats an explanation as JSON.
 * @param artifact The file in which the minimised run was saved.
 */
export function documentOf(
  { scenario, runCase, traced, withoutFault, otherSeeds }: Explanation,
  artifact: string | undefined,
): string {
  const { seed, setup, plan, arrivals, cutAtMs } = runCase;
  const { result, violation, story } = traced;
  const { cause } = story;
  const noReturn = pointOfNoReturn(otherSeeds);
  const { user, system } = process.cpuUsage();
  const document = {
    schemaVersion: SCHEMA_VERSION,
    scenario,
    artifact,
    violation,
    run: { seed, fingerprint: result.fingerprint, steps: result.steps, setup, plan, arrivals, cutAtMs },
    story: story.events,
    cause,
    conflict: cause && cause.kind !== 'unknown' ? conflictOf(cause) : undefined,
    heldAtEnd: story.heldAtEnd,
    withoutLastFault: withoutFault === 'given-up' ? undefined : withoutFault,
    otherSeeds,
    pointOfNoReturnMs: noReturn === undefined ? undefined : noReturn.atUs / 1000,
    processorMs: Math.round((user + system) / 1000),
  };
  return `${JSON.stringify(toJson(plainDocument(document)), null, 1)}\n`;
}

/** The released field `conflict` has exactly two columns. */
function conflictOf({ summary, titles, rows, keySteps }: Cause): object | undefined {
  if (titles.length < 2) return undefined;
  return { summary, titles: titles.slice(0, 2), rows: rows.filter(({ column }) => column < 2), keySteps };
}

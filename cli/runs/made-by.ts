import type { Artifact, MadeBy } from '../../sim/artifact/artifact.js';
import type { RunResult } from '../../sim/run.js';

/** Lists the version and build differences between a saved run (`then`) and the current process (`now`). */
export function differencesOf(then: MadeBy, now: MadeBy): readonly string[] {
  const named = [
    ['orrery', 'orrery'],
    ['node', 'Node'],
    ['zoneData', 'the time zone data'],
  ] as const;
  const versions = named
    .filter(([field]) => then[field] !== now[field])
    .map(([field, name]) => `${name} changed from ${then[field]} to ${now[field]}`);
  return then.build === now.build ? versions : [...versions, "Orrery's code has changed"];
}

/**
 * Warns about each database whose installed server is not the one that the artifact recorded.
 * @param isRecordedRun False if options changed the run. The recorded replies then no longer fit.
 */
export function serverWarnings(
  artifact: Artifact | undefined,
  { recordings = {} }: RunResult,
  isRecordedRun: boolean,
): readonly string[] {
  const advice = isRecordedRun ? '. To replay the recorded replies, set ORRERY_DATABASES=recorded' : '';
  return Object.entries(recordings).flatMap(([node, { server }]) => {
    const recorded = artifact?.recordings?.[node]?.server ?? server;
    if (recorded === server) return [];
    return `warning: ${node} ran ${recorded} and now runs ${server}, so the run may differ${advice}`;
  });
}

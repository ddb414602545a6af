import { cpSync, existsSync } from 'node:fs';
import { inKit, readJson } from './files.mjs';
import { orrery } from './processes.mjs';

/** Copies each release's artifacts and scenarios to `RELEASE/simulator` in the current folder, where a program may change them. */
export function copyArtifacts() {
  cpSync(inKit('stored'), '.', { recursive: true, filter: (path) => !/\.tar\.gz$|\/applications$/.test(path) });
}
export const artifact = (release, name) => `${release}/simulator/artifacts/${name}.json`;

let replays = 0;
/** Returns the exit code of `orrery replay` as `status`, with the fields of its JSON document. */
export async function replay(file, flags = [], env = {}) {
  const json = `replay-${++replays}.json`;
  const { status, stderr } = await orrery(['replay', file, ...flags, '--json', json], env);
  console.error(stderr);
  return { ...(existsSync(json) && readJson(json)), status };
}

/** For an artifact whose one fault is aimed at a response, and fails the scenario however the rest of the run goes. */
export const aimedOutcome = ({ status, comparison, violations, missedFaults }) => [
  status,
  comparison?.replace('-elsewhere', ''),
  violations?.[0]?.property ?? null,
  missedFaults,
];

// The lines of a failed test's report that say what to run next.
import { relative } from 'node:path';
import { keepFailedTest, type FailedTest } from '../sim/hunt/test-artifact.js';
import type { SearchResult } from '../sim/races/operations/report/result.js';
import { quoted } from '../terminal/orrery-command.js';

/**
 * Saves the failing run as an artifact. Returns instructions for opening the artifact. A write error, such as a full
 * disk, must not hide the test failure.
 */
export async function describeArtifact(failed: FailedTest, folder: string): Promise<readonly string[]> {
  if (failed.failure.result.setup.nodes.length === 0) return ['  no artifact: the setup of this seed did not finish'];
  try {
    const file = relative(process.cwd(), await keepFailedTest(folder, failed));
    if (failed.finding !== undefined) return [`npx orrery ui ${quoted(file)}`];
    if (failed.cause !== undefined) return [`  ui or explain: npx orrery explain ${quoted(file)}`];
    // `orrery explain` and `orrery ui` need a run that finishes and violates a property. For a run that hangs
    // (`run-ends`), suggest only `orrery replay`.
    const [violation] = failed.failure.result.violations;
    const isExplainable = violation !== undefined && violation.property !== 'run-ends';
    const verbs = isExplainable ? ['replay', 'explain', 'ui'] : ['replay'];
    return [`  artifact: ${file}`, ...verbs.map((verb) => `  ${verb}: npx orrery ${verb} ${quoted(file)}`)];
  } catch (error) {
    return [
      `  no artifact: cannot write to ${folder}: ${(error as Error).message}. Set the option \`out\` to another folder.`,
    ];
  }
}

/** @param test The argument of `orrery hunt` that selects the test. */
export function rerunLines({ findings, checks }: SearchResult, test: string): readonly string[] {
  const example = findings.find(({ name }) => checks.includes(name));
  if (example === undefined || checks.length === 1) return [];
  return ['', `To rerun one check: npx orrery hunt ${quoted(test)} --only ${quoted(example.name)}`];
}

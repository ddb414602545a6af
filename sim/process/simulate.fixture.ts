// Runs small programs as processes, for tests.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Observation } from '../../runtime/actor/observation.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { RunResult } from '../run.js';
import type { RunSpec, Scenario } from '../scenario.js';
import type { WorkItem } from '../setup.js';
import type { InlineOptions } from '../world/run-inline.js';
import { runInlineAsync } from './microtasks.js';
import { nodeProcess, type NodeProcessOptions } from './node-process.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url)).replace(/dist[\\/]$/, '');
const calendar = createCalendar();
let scratch: string | undefined;

/** Writes files to a new temporary folder, from which they can import `orrery` and this repository's packages. */
export function writeProject(files: Readonly<Record<string, string>>): string {
  if (scratch === undefined) {
    const made = realpathSync(mkdtempSync(join(tmpdir(), 'orrery-process-')));
    process.once('exit', () => rmSync(made, { recursive: true, force: true }));
    mkdirSync(join(made, 'projects/node_modules'), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(made, 'node_modules'), 'junction');
    symlinkSync(ROOT, join(made, 'projects/node_modules/orrery'), 'junction');
    scratch = made;
  }
  const folder = mkdtempSync(join(scratch, 'projects/p'));
  for (const [name, text] of Object.entries({ 'package.json': '{}', ...files })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return folder;
}

/** The main module of each node, by node id. */
export type Mains = Readonly<Record<string, string | readonly [file: string, options: NodeProcessOptions]>>;

/** A scenario without faults or properties, in which each node runs one file of a folder. */
export function processScenario(folder: string, mains: Mains, workload: readonly WorkItem[] = []): Scenario {
  const programs = Object.entries(mains).map(([id, main]) => {
    const [file, options] = typeof main === 'string' ? [main] : main;
    return [id, () => [nodeProcess(join(folder, file), options)]] as const;
  });
  const nodes = programs.map(([id]) => ({ id, program: id, params: null, role: 'server' as const }));
  return {
    name: 'processes',
    programs: Object.fromEntries(programs),
    setup: () => ({ nodes, workload }),
    faults: 'none',
    faultMs: 30_000,
    healMs: 30_000,
    properties: {},
  };
}

export interface Simulated {
  readonly result: RunResult;
  /** The lines that all processes wrote to standard output. */
  readonly lines: readonly string[];
  readonly observations: readonly Observation[];
  /** The first violation as `property: message`, or undefined. */
  readonly violation: string | undefined;
}

export async function simulate(
  scenario: Scenario,
  spec: RunSpec = { seed: 1 },
  options: Partial<InlineOptions> = {},
): Promise<Simulated> {
  const result = await runInlineAsync(scenario, spec, { calendar, narrate: true, keepTrace: true, ...options });
  const output = (result.narration ?? [])
    .filter(({ observation }) => observation.type === 'process-output' && observation['stream'] === 'stdout')
    .map(({ observation }) => observation['text'] as string);
  const [first] = result.violations;
  return {
    result,
    lines: output.join('').split('\n').slice(0, -1),
    observations: (result.trace ?? []).flatMap((each) =>
      each.kind === 'observation' ? [each.record.observation] : [],
    ),
    violation: first && `${first.property}: ${first.message}`,
  };
}

/** Runs a project's first file as the only process. A string stands for `{ 'main.mjs': … }`. */
export function simulateProgram(
  program: string | Readonly<Record<string, string>>,
  options: NodeProcessOptions = {},
  spec?: RunSpec,
): Promise<Simulated> {
  const files = typeof program === 'string' ? { 'main.mjs': program } : program;
  return simulate(processScenario(writeProject(files), { n1: [Object.keys(files)[0]!, options] }), spec);
}

/** Runs a full garbage collection. Poll this, because V8 holds on to a function while it optimises it in the background. */
export function areCollected(references: readonly WeakRef<object>[]): boolean[] {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  return references.map((reference) => reference.deref() === undefined);
}

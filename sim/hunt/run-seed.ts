import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { asPlain } from '../../runtime/schema/data.js';
import { FILE_BYTES_MAX } from '../artifact/limited-file.js';
import type { SentMessage } from '../network/arrival-plan.js';
import type { RunResult } from '../run.js';
import type { RunSpec, ScenarioReference } from '../scenario.js';
import type { RunPosition } from '../placement/run-position.js';
import { PlacementFailure } from '../placement/run-in-threads.js';
import { prepareRun } from '../world/inputs/prepared-run.js';
import type { ProgramsOf } from '../world/run-hooks.js';
import { digestOf } from '../trace/run-digest.js';
import type { Usage } from '../properties/usage.js';
import { patternsOf } from '../faults/aiming/service-patterns.js';
import { usageWithScript } from '../usage/scripted-faults.js';
import { mistakenLetters } from './outcomes/dead-letter-totals.js';
import { diedOutcome } from './outcomes/died-seed.js';
import { causeOf } from './outcomes/failure-cause.js';
import { explainNondeterminism, type Explanation } from '../placement/fresh/explain.js';
import {
  FreshRunTimeout,
  runWithOwnModules,
  type FreshResult,
  type Incarnation,
} from '../placement/fresh/fresh-run.js';
import type { RunLimits } from './job.js';
import type { PlacedOptions, PlacedRun } from '../placement/placed-run.js';
import type { SeedOutcome, Verdict } from './outcomes/seed-outcome.js';

/**
 * A run with more steps than this gets no digest (the summary used to find where a replay diverges), because its trace
 * would use too much memory.
 */
const TRACED_STEPS_MAX = 1_000_000;
const HEARTBEATS_PER_TIMEOUT = 10;

export interface SeedRun {
  readonly placed: PlacedRun;
  readonly scenario: ScenarioReference;
  readonly isGuarded: boolean;
  /** Run the seed a second time in this thread, to check that it is deterministic. */
  readonly isVerified: boolean;
  /** Also run the seed in a fresh thread, with a separate instance of the scenario module for each start of a node. */
  readonly isAlone: boolean;
  /** Also report the sent messages. This only works if all nodes run in one thread. */
  readonly needsSends: boolean;
  /** Rerun a failure with fewer faults to find its cause, so that failures can be grouped by cause. */
  readonly isByCause?: boolean;
  /** Seeds that this thread ran before. */
  readonly before: readonly number[];
  /**
   * The `RunResult.usage` entries that the main thread already has from earlier seeds of this job. They are left out of
   * this seed's outcome, because most runs produce the same entries.
   */
  readonly reported: Usage;
  readonly limits: RunLimits;
  readonly position: RunPosition;
}

/** Runs one seed, verifies its determinism if requested, and returns its outcome. */
export async function runSeed(spec: RunSpec, run: SeedRun): Promise<SeedOutcome> {
  const { placed, limits, position } = run;
  const { maxSteps, timeoutMs } = limits;
  const options: PlacedOptions = { position, hangMs: Math.min(60_000, timeoutMs), maxSteps };
  const startedMs = performance.now();
  try {
    const sends: SentMessage[] = [];
    const onSend = run.needsSends ? (sent: SentMessage): void => void sends.push(sent) : undefined;
    const starts: Incarnation[] = [];
    const programsOf: ProgramsOf = (node, incarnation) => {
      starts.push({ node, incarnation });
      return placed.scenario.programs;
    };
    const tracked = { ...options, onSend, programsOf, countStates: true, trackUsage: true };
    const { result, escapes, firstEscapedCall = '' } = await placed.run(spec, tracked);
    if (escapes[0] !== undefined) return outcomeOf(result, { text: escapes[0], group: firstEscapedCall });
    const { unrepeatable, notVerified } = await verify(spec, run, options, result, starts);
    const isByCause = run.isByCause === true && unrepeatable === undefined;
    const grouped = isByCause ? await withCause(result, spec, run, options) : result;
    const outcome = outcomeOf(grouped, unrepeatable, notVerified);
    const whole = unrepeatable === undefined ? await withDigest(outcome, spec, run, options) : outcome;
    const usage = run.reported.merge(usageWithScript(placed.scenario, result));
    return {
      ...whole,
      states: result.states ?? [],
      ...(usage.length === 0 ? {} : { usage }),
      ...(run.needsSends ? { sends } : {}),
    };
  } catch (error) {
    if (!(error instanceof PlacementFailure)) throw error;
    const death = { step: error.step, message: error.message, wallMs: performance.now() - startedMs };
    return diedOutcome(spec.seed, death, prepareRun(placed.scenario, spec));
  }
}

async function withCause(
  result: RunResult,
  spec: RunSpec,
  { placed }: SeedRun,
  options: PlacedOptions,
): Promise<RunResult> {
  const [violation] = result.violations;
  if (violation === undefined || result.steps > TRACED_STEPS_MAX) return result;
  const failureGroup = await causeOf(result, violation, async (faults, settings) => {
    const fewer = { ...spec, setup: result.setup, plan: { ...result.plan, faults } };
    return (await placed.run(fewer, { ...options, ...settings })).result;
  });
  return { ...result, failureGroup };
}

/** Reruns a failure with tracing, so that its artifact can show where a later build diverges. */
async function withDigest(
  outcome: SeedOutcome,
  spec: RunSpec,
  { placed }: SeedRun,
  options: PlacedOptions,
): Promise<SeedOutcome> {
  const { run, details } = outcome;
  if (details === undefined || run.steps > TRACED_STEPS_MAX) return outcome;
  const { result } = await placed.run(spec, { ...options, keepTrace: true });
  if (result.fingerprint !== run.fingerprint || result.trace === undefined) return outcome;
  const { trace, recordings } = result;
  return { run, details: { ...details, digest: digestOf(trace), ...(recordings && { recordings }) } };
}

/** Both fields are absent if the requested checks found the seed deterministic. */
interface Verified {
  readonly unrepeatable?: Explanation;
  readonly notVerified?: string;
}

async function verify(
  spec: RunSpec,
  run: SeedRun,
  options: PlacedOptions,
  result: RunResult,
  starts: readonly Incarnation[],
): Promise<Verified> {
  if (run.isVerified) {
    const again = await run.placed.run(spec, options);
    if (!isEqual(result, again.result)) {
      return { unrepeatable: await explain(spec, run, result, again.result, 'when run twice') };
    }
  }
  if (!run.isAlone) return {};
  try {
    // A fresh thread would otherwise repeat the search's observation runs.
    const planned = result.plan.processes?.order === undefined ? spec : { ...spec, plan: result.plan };
    const alone = await runAlone(planned, run, starts);
    if (isEqual(result, alone)) return {};
    return { unrepeatable: await explain(spec, run, result, alone, 'when run here and in a fresh thread') };
  } catch (error) {
    if (!(error instanceof FreshRunTimeout)) throw error;
    return { notVerified: error.message };
  }
}

/**
 * Reruns the seed in new threads, to detect state that leaks between runs or nodes. This thread is idle meanwhile, so
 * it calls `startRun` periodically to keep the pool from terminating it as hung. The new threads have timeouts of their
 * own.
 * @param starts The node starts of the first run. Empty if its nodes ran in other threads.
 */
async function runAlone(
  spec: RunSpec,
  { scenario, isGuarded, limits, position }: SeedRun,
  starts: readonly Incarnation[],
): Promise<FreshResult> {
  const known = starts.length === 0 ? {} : { ownModules: starts };
  const request = { scenario, spec, isGuarded, before: [], isRecorded: false, ...known };
  position.startRun(spec.seed);
  const waiting = setInterval(() => position.startRun(spec.seed), limits.timeoutMs / HEARTBEATS_PER_TIMEOUT);
  try {
    return await runWithOwnModules(request, limits.timeoutMs);
  } finally {
    clearInterval(waiting);
  }
}

type Compared = Pick<RunResult, 'fingerprint' | 'steps' | 'verdict'>;

function isEqual(first: Compared, second: Compared): boolean {
  return first.fingerprint === second.fingerprint && first.steps === second.steps && first.verdict === second.verdict;
}

async function explain(
  spec: RunSpec,
  { scenario, isGuarded, before, limits, position }: SeedRun,
  first: Compared,
  second: Compared,
  how: string,
): Promise<Explanation> {
  position.startRun(spec.seed);
  const histories = [[spec.seed], ...(before.length === 0 ? [] : [before])];
  const options = { isGuarded, before: histories, timeoutMs: limits.timeoutMs / 10 };
  const { text, group } = await explainNondeterminism(scenario, spec, options);
  const apart = `${how}, the seed gave the fingerprints ${first.fingerprint} and ${second.fingerprint}`;
  return { text: `${apart}: ${text}`, group };
}

function outcomeOf(result: RunResult, unrepeatable: Explanation | undefined, notVerified?: string): SeedOutcome {
  const { seed, fingerprint, steps, simulatedMs, wallMs, violations, reached, figures, setup, plan, faults } = result;
  const arrivals = result.arrivals === undefined ? {} : { arrivals: result.arrivals };
  const verdict: Verdict = unrepeatable !== undefined ? 'nondeterministic' : result.verdict;
  const failureGroup = unrepeatable === undefined ? result.failureGroup : `nondeterminism (${unrepeatable.group})`;
  const deadLetters = mistakenLetters(result.deadLetters);
  const patterns = patternsOf(plan.faults);
  const run = {
    seed,
    fingerprint,
    steps,
    simulatedMs,
    wallMs,
    verdict,
    violations,
    reached,
    faults,
    ...(result.faultHits === undefined ? {} : { faultHits: result.faultHits }),
    ...(patterns.length === 0 ? {} : { patterns }),
    ...(result.progressNotOwed === undefined ? {} : { progressNotOwed: result.progressNotOwed }),
    ...(failureGroup === undefined ? {} : { failureGroup }),
    ...(unrepeatable === undefined ? {} : { nondeterminism: unrepeatable.text }),
    ...(notVerified === undefined ? {} : { notVerified }),
    ...(deadLetters.length === 0 ? {} : { deadLetters }),
    ...(figures === undefined ? {} : { figures }),
    ...(result.exemptions && { exemptions: result.exemptions }),
  };
  // No artifact could hold such a setup, and sending it to the main thread would copy each of its strings.
  if (verdict === 'passed' || estimatedBytes(asPlain(setup)) > FILE_BYTES_MAX) return { run };
  return { run, details: { setup, plan, faults, ...arrivals } };
}

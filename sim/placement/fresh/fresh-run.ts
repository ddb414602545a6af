import { Worker } from 'node:worker_threads';
import type { Violation } from '../../properties/property.js';
import type { RunSpec, ScenarioReference } from '../../scenario.js';
import type { EffectDifference, EffectLog } from './effect-log.js';

/** One incarnation of a node, from a start to the next stop or crash. Incarnations are counted from 1. */
export interface Incarnation {
  readonly node: string;
  readonly incarnation: number;
}

/** A request for a run in a new thread, which runs nothing else except the seeds in `before`. */
export interface FreshRequest {
  readonly scenario: ScenarioReference;
  readonly spec: RunSpec;
  readonly isGuarded: boolean;
  /** Seeds that run first, in the same thread. */
  readonly before: readonly number[];
  /**
   * Each of these node incarnations gets a fresh import of the scenario's module. As in real processes, module-level
   * variables are then lost in a crash and not shared between nodes. The scenario's own imports are still shared. Local
   * TypeScript files are the exception, because they are bundled into the scenario's module.
   */
  readonly ownModules?: readonly Incarnation[];
  /** Record the run's effects. */
  readonly isRecorded: boolean;
  /** Compare the run's effects with this log. */
  readonly expected?: EffectLog;
}

export interface FreshResult {
  readonly fingerprint: string;
  readonly steps: number;
  readonly verdict: 'passed' | 'failed';
  readonly violations: readonly Violation[];
  readonly escapes: readonly string[];
  /** Every incarnation of every node, in start order. */
  readonly incarnations: readonly Incarnation[];
  readonly log?: EffectLog;
  readonly difference?: EffectDifference;
}

/**
 * Runs a seed with a separate copy of the scenario's module for every start of every node, to expose state kept in
 * module-level variables. Unless `request.ownModules` lists the starts, this takes two runs in new threads, because the
 * first must find out how often each node starts. `timeoutMs` applies to each run. Rejects like `freshRun`.
 */
export async function runWithOwnModules(request: FreshRequest, timeoutMs: number): Promise<FreshResult> {
  const ownModules = request.ownModules ?? (await freshRun({ ...request, isRecorded: false }, timeoutMs)).incarnations;
  return freshRun({ ...request, ownModules }, timeoutMs);
}

/** The thread did not respond in time, so the result of its run is unknown. */
export class FreshRunTimeout extends Error {
  constructor(timeoutMs: number) {
    super(`the run in a fresh thread did not finish within ${timeoutMs / 1000} s`);
    this.name = 'FreshRunTimeout';
  }
}

/** Rejects if the thread exits before responding, or with `FreshRunTimeout` after `timeoutMs`. */
export function freshRun(request: FreshRequest, timeoutMs: number): Promise<FreshResult> {
  const worker = new Worker(new URL('./worker.js', import.meta.url), { workerData: request });
  return new Promise<FreshResult>((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new FreshRunTimeout(timeoutMs));
    }, timeoutMs);
    worker.once('message', resolve);
    worker.once('error', reject);
    worker.once('exit', (code) => {
      clearTimeout(timer);
      reject(new Error(`the fresh thread exited with code ${code}`));
    });
  }).finally(() => worker.terminate());
}

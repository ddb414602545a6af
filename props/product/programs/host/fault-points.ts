// Decides when a fault point in the scheduler's actors fires: at the rate that the seed has drawn, or on the visits
// that an exercise has chosen.
import { hostname } from 'node:os';
import type { FaultPoints } from '../../application/application.js';
import { application } from '../environment.js';
import { changeState, readState } from './state.js';

/** These fault points make batches and pages smaller. They delay nothing, so they stay on in calm periods. */
const SHRINKING: FaultPoints = application.batchSize ? { 'store.shrink-batch': 80, 'store.shrink-page': 50 } : {};

/** A remote application has actors only while an exercise runs a scheduler of its own. */
const isRemote = application.cluster !== undefined && application.apps.includes(hostname());

/** The seed's rates, until the operator replaces them. The replacement is stored, so it survives a crash. */
let percents = readState().faultPoints ?? (isRemote ? {} : application.faultPoints);

/** A fault point that fires on chosen visits. The store's points are visited once for each request. */
export interface AimedFault {
  readonly point: `store.${'refuse-request' | 'lose-response' | 'delay-request'}` | 'dispatcher.resign-early';
  /** Default: all actors. `scheduler` is the API actor, and `judge` is the rollout controller. */
  readonly actor?: 'scheduler' | 'dispatcher' | 'runner' | 'sessions' | 'conductor' | 'planner' | 'judge';
  /** Gets the number of the visit, from 1. */
  readonly when: (visit: number) => boolean;
}

/** The faults that exercises are injecting now (`withFaults` in `exercises/interruptions.ts`). */
export const aimedFaults = new Set<AimedFault & { visits: number }>();

/** Counts an actor's visit to a fault point, and returns whether the fault fires. */
export function faultPoint(name: string, actor: string): boolean {
  for (const aimed of aimedFaults) {
    const isTarget = aimed.point === name && (aimed.actor === undefined || aimed.actor === actor);
    if (!isTarget) continue;
    aimed.visits++;
    if (aimed.when(aimed.visits)) return true;
  }
  const percent = percents[name] ?? SHRINKING[name];
  return percent !== undefined && 100 * Math.random() < percent;
}

export function setFaultPoints(faultPoints: FaultPoints): void {
  changeState({ faultPoints });
  percents = faultPoints;
}

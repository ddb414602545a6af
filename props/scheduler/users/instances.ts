import type { Random } from '../../../runtime/ports.js';
import type { WorkInput } from '../../../scheduler/index.js';
import { CHECK_TASK } from '../../../scheduler/services/checking.js';
import type { Registration } from '../../../scheduler/services/instance.js';
import type { SimulatedWork, SimulatedWorkOutcome } from '../../../sim/scenario.js';
import type { WorkItem } from '../../../sim/setup.js';
import { localOperation, operation } from './operator.js';

/** Every check of this address fails. */
export const SICK_URL = 'http://sick.invalid';
/** This instance renews to the end of a run; all others stop while there are faults. */
export const STEADY = 'steady';
const SOUND_URL = 'http://sound.invalid';
const SERVICE = 'billing';

/**
 * Instances that renew, fall silent and move, and somebody who looks. Needs the actor `operator` at the first client and at
 * the members: a registration that the network repeated a minute later would be one more, and its instance not silent.
 */
export function drawInstances(random: Random, faultMs: number, endMs: number): readonly WorkItem[] {
  const items: WorkItem[] = [];
  const check = {
    path: '/health',
    everyMs: random.between(200, 1_000),
    timeoutMs: 1_000,
    failures: random.between(1, 3),
  };
  const renew = (instance: string, untilMs: number, fields: () => Partial<Registration>): void => {
    const ttlMs = random.between(4_000, 7_000);
    for (let atMs = random.between(500, 3_000), turn = 0; atMs < untilMs; atMs += 1_000, turn++) {
      const registration = { service: SERVICE, instance, url: SOUND_URL, ttlMs, load: 0, ...fields() };
      items.push(localOperation(atMs, 1 + (turn % 3), { type: 'register-instance', registration }));
    }
  };
  renew(STEADY, endMs, () => ({ check }));
  renew('silent', random.between(5_000, faultMs), () => ({}));
  renew('moving', faultMs, () => ({ check, url: random.between(0, 1) === 0 ? SICK_URL : SOUND_URL }));
  for (let atMs = 1_000; atMs < endMs; atMs += random.between(300, 1_200)) {
    const type = random.between(0, 2) === 0 ? 'choose-instance' : 'instances';
    items.push(operation(atMs, random.between(1, 3), { type, service: SERVICE }));
  }
  return items;
}

/** Undefined for work that is no health check. */
export function simulateCheck({ input, random }: SimulatedWork): SimulatedWorkOutcome | undefined {
  const { taskId, executor } = input as unknown as WorkInput;
  if (taskId !== CHECK_TASK || executor.kind !== 'http') return undefined;
  const durationMs = random.between(1, 900);
  if (!executor.url.startsWith(SICK_URL)) return { durationMs, result: { ok: true, value: null } };
  return { durationMs, result: { ok: false, error: 'answered 503', mayHaveHappened: true } };
}

import { hostname } from 'node:os';
import { DEFAULT_QUEUE, ID_FORM, isTaskId, LABEL, LABEL_FORM } from '../../scheduler/model/index.js';
import { SESSION_LIMITS } from '../../scheduler/remote-client/index.js';
import { DEFAULT_ABORT_GRACE_MS } from '../../service/config/defaults.js';
import { DEFAULT_SLOTS } from '../settings.js';
import { requireInRange } from './settings.js';

export interface WorkerSettings {
  readonly name: string;
  readonly slots: number;
  readonly labels: readonly string[];
  readonly queues: readonly string[];
  readonly leaseMs: number;
  readonly abortGraceMs: number;
}

const NAMES_MAX = 64;
const NOT_IN_NAME = /[^\w.-]/g;

/** Applies the defaults. Throws TypeError. */
export function workerSettingsOf(given: {
  readonly [Name in keyof WorkerSettings]?: WorkerSettings[Name] | undefined;
}): WorkerSettings {
  const { name = defaultName(), slots = DEFAULT_SLOTS, labels = [], queues = [DEFAULT_QUEUE] } = given;
  const { leaseMs = SESSION_LIMITS.leaseMsDefault, abortGraceMs = DEFAULT_ABORT_GRACE_MS } = given;
  const { nameLength, leaseMsMin, leaseMsMax } = SESSION_LIMITS;
  if (typeof name !== 'string' || name === '' || name.length > nameLength || name.search(NOT_IN_NAME) >= 0)
    throw new TypeError(`name: ${JSON.stringify(name)} is not valid; use 1 to ${nameLength} letters, digits and . _ -`);
  requireInRange('slots', slots, 0, 1_024);
  requireInRange('leaseMs', leaseMs, leaseMsMin, leaseMsMax);
  requireInRange('abortGraceMs', abortGraceMs, 0, 3_600_000);
  requireNames('labels', labels, (label) => LABEL.test(label), `a label must be ${LABEL_FORM}`);
  requireNames('queues', queues, isTaskId, `a queue name must be ${ID_FORM}`);
  return { name, slots, labels: [...labels], queues: [...queues], leaseMs, abortGraceMs };
}

function defaultName(): string {
  const suffix = `-${process.pid}`;
  return (
    hostname()
      .replace(NOT_IN_NAME, '-')
      .slice(0, SESSION_LIMITS.nameLength - suffix.length) + suffix
  );
}

function requireNames(setting: string, names: unknown, isValid: (name: string) => boolean, rule: string): void {
  if (!Array.isArray(names) || names.length > NAMES_MAX)
    throw new TypeError(`${setting}: expected an array of up to ${NAMES_MAX} strings`);
  for (const name of names as readonly unknown[]) {
    if (typeof name !== 'string' || !isValid(name))
      throw new TypeError(`${setting}: ${JSON.stringify(name)} is not valid; ${rule}`);
  }
}

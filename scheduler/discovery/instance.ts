import type { KeyValue } from '../../protocols/coordinator/index.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { ID_FORM, isTaskId } from '../model/limits.js';
import { validateRange } from '../model/field-spec.js';
import { decode } from '../model/run/records.js';
import { healthFields, registrationType, type Registration, type ServiceInstance } from '../requests/services.js';

export const SERVICE_LIMITS = Object.freeze({
  instancesOfService: 100,
  instances: 1_000,
  urlLength: 256,
  ttlMsMin: 1_000,
  ttlMs: 3_600_000,
  checkEveryMsMin: 100,
  checkFailures: 10,
  load: 1_000_000,
});

const instanceRecordType = t.object({
  registration: registrationType,
  ...healthFields,
  /** Consecutive failed checks. They are counted only while the instance is still considered healthy. */
  failures: t.int,
  /** The node that checks the instance, or '' if it has no check. */
  checker: t.string,
});
export type InstanceRecord = Infer<typeof instanceRecordType>;

export function recordIn(entry: KeyValue | undefined): InstanceRecord | undefined {
  return entry && decode(instanceRecordType, entry)?.value;
}

export function instancesIn(entries: Iterable<KeyValue>): readonly ServiceInstance[] {
  return [...entries]
    .flatMap((entry) => recordIn(entry) ?? [])
    .map(({ registration, health, reason }) => ({ ...registration, health, reason }));
}

export function checkedUrl({ url, check }: Registration): string | undefined {
  return check && url + check.path;
}

/** Returns the record after a registration. The health status is kept if the check URL is unchanged. */
export function registered(
  before: InstanceRecord | undefined,
  registration: Registration,
  node: string,
): InstanceRecord {
  const fresh = { registration, reason: '', failures: 0 };
  if (registration.check === undefined) return { ...fresh, health: 'healthy', checker: '' };
  const isSame = before !== undefined && checkedUrl(before.registration) === checkedUrl(registration);
  return isSame ? { ...before, registration, checker: node } : { ...fresh, health: 'unchecked', checker: node };
}

/** Returns the record after a health check. `error` is null if the check passed. */
export function checked(before: InstanceRecord, error: string | null): InstanceRecord {
  if (error === null) return { ...before, health: 'healthy', reason: '', failures: 0 };
  const failures = before.failures + 1;
  const isBelowThreshold = before.health === 'healthy' && failures < (before.registration.check?.failures ?? 0);
  return isBelowThreshold ? { ...before, failures } : { ...before, health: 'unhealthy', reason: error, failures: 0 };
}

const ORIGIN = /^https?:\/\/(?:[\w.-]+|\[[\dA-Fa-f:.]+\])(?::(\d{1,5}))?$/;
const PATH = /^\/[!-[\]-~]*$/;
const PORT_MAX = 65_535;

/** Validates the names that become part of a key. Returns the first error as `field: reason`, or undefined. */
export function validateNames(names: { readonly service?: string; readonly instance?: string }): string | undefined {
  const wrong = (['service', 'instance'] as const).find(
    (field) => names[field] !== undefined && !isTaskId(names[field]),
  );
  return wrong && `${wrong}: use ${ID_FORM}`;
}

/** Validates a whole registration. Returns the first error as `field: reason`, or undefined. */
export function validateRegistration(registration: Registration): string | undefined {
  const { url, ttlMs, load, check } = registration;
  const origin = url.length > SERVICE_LIMITS.urlLength ? null : ORIGIN.exec(url);
  if (origin === null || Number(origin[1] ?? 0) > PORT_MAX) {
    return `url: must be an origin such as http://billing-1.example.org:8080, with no path, trailing slash or user name, and at most ${SERVICE_LIMITS.urlLength} characters`;
  }
  return (
    validateNames(registration) ??
    validateRange('ttlMs', ttlMs, SERVICE_LIMITS.ttlMsMin, SERVICE_LIMITS.ttlMs) ??
    validateRange('load', load, 0, SERVICE_LIMITS.load) ??
    (check && validateCheck(check))
  );
}

function validateCheck(check: NonNullable<Registration['check']>): string | undefined {
  const { path, everyMs, timeoutMs, failures } = check;
  if (path.length > SERVICE_LIMITS.urlLength || !PATH.test(path)) {
    return `check.path: must be a path such as /health, with no spaces and at most ${SERVICE_LIMITS.urlLength} characters`;
  }
  return (
    validateRange('check.everyMs', everyMs, SERVICE_LIMITS.checkEveryMsMin, SERVICE_LIMITS.ttlMs) ??
    validateRange('check.timeoutMs', timeoutMs, 1, SERVICE_LIMITS.ttlMs) ??
    validateRange('check.failures', failures, 1, SERVICE_LIMITS.checkFailures)
  );
}

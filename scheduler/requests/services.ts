import { t, type Infer } from '../../runtime/schema/schema.js';
import { balancingFields } from '../model/executors/executor-fields.js';

export const REGISTRY_ACTOR = 'registry';

const registrationFields = {
  service: t.string,
  /** The instance's name, unique within its service. */
  instance: t.string,
  /** An origin, such as `http://billing-1.example.org:8080`. */
  url: t.string,
  /** The instance is removed if it does not register again within this many milliseconds. */
  ttlMs: t.int,
  /** The number of requests in flight, as reported by the instance. */
  load: t.int,
  /**
   * The health check: a GET of `path` must return 2xx. After `failures` consecutive failures, the instance is unhealthy
   * until a check passes.
   */
  check: t.optional(t.object({ path: t.string, everyMs: t.int, timeoutMs: t.int, failures: t.int })),
};
export const registrationType = t.object(registrationFields);
export type Registration = Infer<typeof registrationType>;

export const HEALTHS = ['healthy', 'unchecked', 'unhealthy'] as const;
export const healthFields = {
  health: t.oneOf(...HEALTHS),
  /** The reason why the instance is unhealthy, or ''. */
  reason: t.string,
};

export const instanceType = t.object({ ...registrationFields, ...healthFields });
/** A registered instance of a service, with its health status. Only `healthy` instances receive requests. */
export type ServiceInstance = Infer<typeof instanceType>;

/** Any of these requests can also get the response `rejected` (with an empty submission id) or `scheduler-failed`. */
export const serviceRequests = {
  /** Registers an instance, or renews its time to live. Response: `instance-registered`. */
  'register-instance': { registration: registrationType },
  /** Removes an instance. Response: `instance-deregistered`. */
  'deregister-instance': { service: t.string, instance: t.string },
  /**
   * Lists the instances of one service or of all services, sorted by name. To long-poll, pass the digest of an earlier
   * response as `unlike`. The response then waits up to 10 s for a change. Response: `instances`.
   */
  instances: { service: t.optional(t.string), unlike: t.optional(t.string) },
  /** Chooses a healthy instance of a service. Response: `instance-chosen`. */
  'choose-instance': { service: t.string, ...balancingFields },
};

export const serviceAnswers = {
  'instance-registered': { isNew: t.bool },
  'instance-deregistered': {},
  instances: { instances: t.array(instanceType), digest: t.string },
  /** `chosen` is null if no instance is healthy. */
  'instance-chosen': { chosen: t.nullable(instanceType) },
};

export const DEFAULT_TTL_MS = 30_000;
export const DEFAULT_CHECK = Object.freeze({ everyMs: 5_000, timeoutMs: 2_000, failures: 2 });

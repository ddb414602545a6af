import type { Monitor, Properties } from '../../sim/properties/property.js';
import { collecting, firstViolation, watching } from '../watching.js';
import { leastTrueMs } from './limits/rates.js';
import { POOL, SERVICE, UNHEALTHY_URL, STEADY } from './workloads/instances.js';
import type { SchedulerRequest } from '../../scheduler/index.js';
import { ofEachOperation, possibleValues } from './clients/operation-log.js';

function isOfService(request: SchedulerRequest): boolean {
  return request.type === 'instances' && request.service === SERVICE;
}

/**
 * Checks that every node lists each registered service instance. This applies once the registration is acknowledged,
 * and until its TTL expires.
 */
function registeredInstancesAreListed(): Monitor {
  const registrations: { readonly instance: string; readonly fromMs: number; readonly untilMs: number }[] = [];
  return watching(['operator-answered'], ({ request, answer, askedMs }, { atUs }) => {
    const atMs = atUs / 1000;
    if (
      request.type === 'register-instance' &&
      answer.type === 'instance-registered' &&
      request.registration.service === SERVICE
    ) {
      const { instance, ttlMs } = request.registration;
      registrations.push({ instance, fromMs: atMs, untilMs: askedMs + leastTrueMs(ttlMs) });
    }
    if (answer.type !== 'instances' || !isOfService(request)) return undefined;
    const listed = new Set(answer.instances.map(({ instance }) => instance));
    const missing = registrations.find(
      ({ instance, fromMs, untilMs }) => fromMs < askedMs && atMs < untilMs && !listed.has(instance),
    );
    return (
      missing &&
      `${missing.instance} is not listed, although its TTL expires only in ${Math.floor(missing.untilMs - atMs)} ms`
    );
  });
}

/**
 * An address that has never passed a health check is never reported as healthy or chosen by load balancing, even if the
 * same instance was healthy at another address.
 */
function sickInstancesAreAvoided(): Monitor {
  return watching(['operator-answered'], ({ answer }) => {
    const healthy = answer.type === 'instances' ? answer.instances.filter(({ health }) => health === 'healthy') : [];
    const unhealthy = (answer.type === 'instance-chosen' ? [answer.chosen] : healthy).find(
      (one) => one?.url === UNHEALTHY_URL,
    );
    return unhealthy ? `${unhealthy.instance} is offered at an address that fails every health check` : undefined;
  });
}

/**
 * Instance lists and load-balancing choices reflect the acknowledged registrations and deregistrations, and the least
 * loaded instance is chosen.
 */
const choicesFollowRegistrations = ofEachOperation((operation, { operations }) => {
  const { request, answers } = operation;
  const [answer] = answers;
  if (!('service' in request) || request.service !== POOL) return undefined;
  if (answer?.type !== 'instances' && answer?.type !== 'instance-chosen') return undefined;
  const shown = answer.type === 'instances' ? answer.instances : [answer.chosen ?? []].flat();
  return firstViolation([1, 2, 3], (load) => {
    const name = `load-${load}`;
    const possible = possibleValues(operation, operations, false, ({ request: write }) => {
      if (write.type === 'deregister-instance') return write.instance === name ? false : undefined;
      return (
        (write.type === 'register-instance' &&
          write.registration.service === POOL &&
          write.registration.instance === name) ||
        undefined
      );
    });
    if (shown.some(({ instance }) => instance === name))
      return possible.includes(true) ? undefined : `returned ${name}, which is not registered`;
    const isBetter =
      request.type === 'choose-instance' && request.balance === 'least-loaded' && load < (shown[0]?.load ?? 0);
    const isRequired = answer.type === 'instances' || shown.length === 0 || isBetter;
    return isRequired && !possible.includes(false) ? `skipped ${name}` : undefined;
  });
});

/** After the faults are healed, instances that keep renewing are healthy, and instances that stopped renewing are gone. */
function registrySettles(): Monitor {
  let last = 'nothing was listed';
  return {
    ...collecting(['operator-answered'], ({ request, answer }) => {
      if (answer.type === 'instances' && isOfService(request))
        last = answer.instances.map(({ instance, health }) => `${instance} is ${health}`).join(', ');
    }),
    end: () => (last === `${STEADY} is healthy` ? undefined : `final registry state: ${last || 'no instances'}`),
  };
}

/** Adds properties about the service registry. */
export function withServiceProperties({ always, eventually }: Properties): Properties {
  return {
    always: {
      ...always,
      'registered-instances-are-listed': registeredInstancesAreListed,
      'choices-follow-registrations': choicesFollowRegistrations,
      'sick-instances-are-avoided': sickInstancesAreAvoided,
    },
    eventually: { ...eventually, 'registry-settles': registrySettles },
    sometimes: {
      'instance-found-unhealthy': () =>
        watching(
          ['operator-answered'],
          ({ answer }) => answer.type === 'instances' && answer.instances.some(({ health }) => health === 'unhealthy'),
        ),
    },
  };
}

import type { Monitor, Properties } from '../../sim/properties/property.js';
import { watching } from '../watching.js';
import { leastTrueMs } from './rates.js';
import { SICK_URL, STEADY } from './users/instances.js';

/** From when a registration is acknowledged until its time to live is over, every node lists the instance. */
function registeredInstancesAreListed(): Monitor {
  const lives: { readonly instance: string; readonly fromMs: number; readonly untilMs: number }[] = [];
  return watching(['operator-answered'], ({ request, answer, askedMs }, { atUs }) => {
    const atMs = atUs / 1000;
    if (request.type === 'register-instance' && answer.type === 'instance-registered') {
      const { instance, ttlMs } = request.registration;
      lives.push({ instance, fromMs: atMs, untilMs: askedMs + leastTrueMs(ttlMs) });
    }
    if (answer.type !== 'instances') return undefined;
    const listed = new Set(answer.instances.map(({ instance }) => instance));
    const missing = lives.find(
      ({ instance, fromMs, untilMs }) => fromMs < askedMs && atMs < untilMs && !listed.has(instance),
    );
    return (
      missing && `${missing.instance} is not listed, ${Math.floor(missing.untilMs - atMs)} ms before its time is over`
    );
  });
}

/** An address that has passed no check is never healthy and never chosen, also where its instance was healthy elsewhere. */
function sickInstancesAreAvoided(): Monitor {
  return watching(['operator-answered'], ({ answer }) => {
    const healthy = answer.type === 'instances' ? answer.instances.filter(({ health }) => health === 'healthy') : [];
    const sick = (answer.type === 'instance-chosen' ? [answer.chosen] : healthy).find((one) => one?.url === SICK_URL);
    return sick ? `${sick.instance} is offered at an address where every check fails` : undefined;
  });
}

/** After healing, what renews is healthy and what has fallen silent is gone. */
function registrySettles(): Monitor {
  let last = 'nothing was listed';
  return {
    ...watching(['operator-answered'], ({ answer }) => {
      if (answer.type === 'instances')
        last = answer.instances.map(({ instance, health }) => `${instance} is ${health}`).join(', ');
      return undefined;
    }),
    end: () => (last === `${STEADY} is healthy` ? undefined : `in the end ${last || 'there is no instance'}`),
  };
}

/** What holds of the scheduler in general, and of the registry of services besides. */
export function withServiceProperties({ always, eventually }: Properties): Properties {
  return {
    always: {
      ...always,
      'registered-instances-are-listed': registeredInstancesAreListed,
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

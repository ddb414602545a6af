import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { sleepsAreExact } from '../../props/scheduler/durable/properties.js';
import { factOf } from '../../props/scheduler/facts.js';
import { STARTING_LAG_MAX_MS } from '../../scheduler/clock/index.js';
import type { SchedulerRequest } from '../../scheduler/index.js';
import { taskIdOf } from '../../scheduler/model/index.js';
import type { Monitor, Observer, Scenario, Setup, Shared, WorkItem } from '../../sim/index.js';

/** Adapts a durable scenario to the limits that `docs/operating/upgrading.md` lists for durable runs. */
export function durableDuringUpgrade(scenario: Scenario): Scenario {
  const { always = {} } = scenario.properties;
  const adapted = {
    'sleeps-are-exact': sleepsAreExactOnceTimeIsKnown,
  };
  return {
    ...scenario,
    setup(random, params) {
      const setup = scenario.setup(random, params);
      return { ...setup, workload: withRetriedRunsMarked(setup.workload) };
    },
    properties: { ...scenario.properties, always: { ...always, ...adapted } },
  };
}

/**
 * Release 0.5.0 accepts a signal without marking its run as durable. If the first attempt is then lost, the run fails
 * as a plain one, and its retry would wait for ever for the signals that the client has already sent.
 */
function withRetriedRunsMarked(workload: readonly WorkItem[]): readonly WorkItem[] {
  const requestOf = ({ message }: WorkItem) => message['request'] as SchedulerRequest | undefined;
  const retried = workload
    .map(requestOf)
    .flatMap((one) => (one?.type === 'retry-run' ? taskIdOf(one.executionId) : []));
  return workload.map((item) => {
    const request = requestOf(item);
    if (request?.type !== 'submit' || !retried.includes(request.task.id)) return item;
    return { ...item, message: { ...item.message, request: { ...request, task: { ...request.task, durable: true } } } };
  });
}

/** A restarted member uses its own clock until it knows the cluster time, if that clock is only a little ahead. */
function sleepsAreExactOnceTimeIsKnown(setup: Setup, shared: Shared): Monitor {
  const { tokens } = shared.the(EarlyAttempts);
  return sleepsAreExact((token) => (tokens.has(token) ? STARTING_LAG_MAX_MS : 0))(setup, shared);
}

/** Collects the fencing tokens of the attempts that a member has claimed before it knew the cluster time. */
class EarlyAttempts implements Observer {
  readonly watches = ['cluster-time', 'attempt-claimed'];
  readonly tokens = new Set<number>();
  readonly #knowTime = new Set<string>();

  observe(record: ObservedRecord): void {
    const fact = factOf(record, 'cluster-time', 'attempt-claimed');
    const incarnation = `${record.node} ${record.incarnation}`;
    if (fact?.type === 'cluster-time') this.#knowTime.add(incarnation);
    else if (fact !== undefined && !this.#knowTime.has(incarnation)) this.tokens.add(fact.token);
  }
}

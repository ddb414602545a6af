import { required } from '../../../runtime/assert.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { Monitor } from '../../properties/property.js';
import type { CulpritWithOperations } from '../../properties/related-operations.js';
import { isOpen, pairEvents, type HistoryEvent, type Operation } from '../histories/index.js';
import { checkLinearizable } from './check-history.js';
import { describeConflict, type Counterexample } from './counterexample.js';
import { describeCall, describeOperation, type Model } from './model.js';
import { relatedOperations } from './related-operations.js';

/**
 * An invocation or completion observed by a client in a simulated run. Give each operation its own process if a client
 * can have several in flight.
 */
export type ToldEvent = Omit<HistoryEvent, 'line' | 'timeMs'>;

type Place = Pick<ObservedRecord, 'node' | 'step' | 'atUs'>;

const STEPS_MAX = 5_000_000;

/**
 * Creates a property that checks that the history seen by clients is linearizable. The check is black-box and runs at
 * the end of the run. An operation has an unknown outcome if its client crashed or timed out. A violation points to the
 * step of the first impossible response.
 * @param eventOf Converts an observation to a history event, or returns undefined to ignore it.
 */
export function linearizableHistory<State>(
  model: Model<State>,
  eventOf: (record: ObservedRecord) => ToldEvent | undefined,
): Monitor {
  const events: HistoryEvent[] = [];
  /** The point in the simulation at which each event was observed, in the same order as `events`. */
  const places: Place[] = [];
  let culprit: CulpritWithOperations | undefined;
  return {
    observe(record) {
      const observed = eventOf(record);
      if (observed === undefined) return undefined;
      places.push({ node: record.node, step: record.step, atUs: record.atUs });
      const { process, type, f, key, value } = observed;
      events.push({ process, type, f, key, value, line: places.length });
      return undefined;
    },
    end() {
      const operations = pairEvents(events, 'the run');
      const { verdict, counterexample, steps } = checkLinearizable(model, operations, { stepsMax: STEPS_MAX });
      if (verdict === 'legal') return undefined;
      if (counterexample === undefined) {
        return `Linearizability is undecided after ${steps} search steps. Give the run fewer concurrent operations.`;
      }
      // An operation's times are the 1-based positions of its events.
      const placeAt = (time: number): Place => required(places[time - 1], `event ${time}`);
      const stepAt = (time: number): StepAddress => `${placeAt(time).node}:${placeAt(time).step}`;
      const failing = counterexample.culprit;
      culprit = {
        ...placeAt(isOpen(failing) ? failing.calledAt : failing.returnedAt),
        operations: relatedOperations(model, counterexample).map(([operation, role]) => ({
          role,
          description: role === 'witness' ? describeOperation(operation) : describeCall(operation),
          argument: operation.argument,
          invoked: stepAt(operation.calledAt),
          completed: isOpen(operation) ? undefined : stepAt(operation.returnedAt),
        })),
      };
      return explain(counterexample, places);
    },
    culprit: () => culprit,
    checkedCount: () => events.length,
  };
}

function explain(counterexample: Counterexample, places: readonly Place[]): string {
  const { culprit, refusals, isArgued } = counterexample;
  const invokedAt = ({ line }: Operation): string => {
    const place = places[line - 1];
    return `invoked at ${place === undefined ? 'the start' : `${place.node}:${place.step}`}`;
  };
  if (isArgued) return `Not linearizable: ${refusals[0]?.reason}. The operation was ${invokedAt(culprit)}.`;
  const describe = (operation: Operation): string =>
    `${describeOperation(operation)} (process ${operation.process}, ${invokedAt(operation)})`;
  return `Not linearizable: ${describeConflict(counterexample, describe)}.`;
}

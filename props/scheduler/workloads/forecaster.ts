import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import { combineMessages, messages, t, type Infer } from '../../../runtime/schema/schema.js';
import { namedWorkOf, OVERLAP_POLICIES, workflowOf, type Step } from '../../../scheduler/model/index.js';
import { forecast, modelled, RecordedWork, type ScheduleForecast } from '../../../scheduler/forecast/index.js';
import {
  DEFAULT_SIMULATE,
  SCHEDULER_ACTOR,
  schedulerAnswers,
  taskDefinitionType,
  type CronSchedule,
  type Simulate,
  type TaskDefinition,
} from '../../../scheduler/index.js';
import { step, subWorkflow, work } from './workflows/dataflow-cases.js';

/** The schedules tick in the minute after this midnight. */
export const MIDNIGHT_MS = 1_767_571_200_000;

export type ForecastObservation = {
  readonly type: 'forecast-made';
  /** Where the durations of the work come from. */
  readonly basis: string;
  readonly schedules: readonly ScheduleForecast[];
  /** The task fields that the forecast ignored. */
  readonly ignored: readonly string[];
};

const premisesType = t.object({ tasks: t.array(taskDefinitionType), slots: t.int, untilMs: t.int });

/**
 * Forecasts the past minute, which the cluster has just executed. The actor emits three forecasts. They take the task
 * durations from the definitions, from the history and from explicit values.
 */
const forecaster = actor(
  combineMessages('forecaster', messages('forecaster', { forecast: { premises: premisesType } }), schedulerAnswers),
  {
    init: () => null,
    on: {
      forecast(context, _state, { premises }) {
        context.ask(
          addressOf('n1', SCHEDULER_ACTOR),
          { type: 'list', limit: 1_000 },
          { timeoutMs: 3_000, tag: premises },
        );
      },
      listed(context, _state, { done }) {
        const premises = context.answerTag as Infer<typeof premisesType>;
        const models = premises.tasks.map(modelled);
        const [tasks, ignored] = [models.map(({ task }) => task), models.flatMap((model) => model.ignored)];
        const succeeding = tasks
          .flatMap(namedWorkOf)
          .filter(({ work: { simulate } }) => simulate.exitCode + simulate.failFirst === 0);
        const stated = new Map(
          succeeding.map(({ name, work: { simulate } }) => [name, { durationMs: simulate.minDurationMs }]),
        );
        const bases = {
          definitions: new RecordedWork(tasks, []),
          history: new RecordedWork(tasks, done),
          stated: new RecordedWork(tasks, done, stated),
        };
        for (const [basis, recorded] of Object.entries(bases)) {
          const made = forecast(
            { ...premises, tasks, fromMs: MIDNIGHT_MS - 1, work: recorded, calendar: context.calendar },
            new Map(),
          );
          const schedules = 'schedules' in made ? made.schedules : [];
          context.observe({ type: 'forecast-made', basis, schedules, ignored } satisfies ForecastObservation);
        }
      },
    },
  },
);

export const FORECASTER: ActorSpec = Object.freeze({ name: 'forecaster', definition: forecaster, params: null });

function takes(durationMs: number, failures: Partial<Simulate> = {}): NonNullable<Step['undo']> {
  const retry = { maxAttempts: 3, initialMs: 2_000, maxMs: 30_000, multiplier: 2, jitterPercent: 0, never: ['3'] };
  const simulate = { ...DEFAULT_SIMULATE, minDurationMs: durationMs, maxDurationMs: durationMs, ...failures };
  return { ...work({ result: ['first', 'second', 'third'] }), retry, simulate };
}

function at(
  id: string,
  seconds: string,
  policies: Partial<CronSchedule>,
  fields: ReturnType<typeof workflowOf> & Partial<TaskDefinition>,
): TaskDefinition {
  const usual = { timeZone: 'UTC', misfire: 'run-once', misfireGraceMs: 5_000, overlap: 'skip' } as const;
  return {
    id,
    description: '',
    dedupeKey: '',
    schedule: { kind: 'cron', expression: `${seconds} 0 0 * * *`, ...usual, ...policies },
    ...fields,
  };
}

const ALLOW = Object.freeze({ overlap: 'allow' } as const);
const EACH = Object.freeze({ forEach: { step: 'list', list: [], atOnce: 10 } });

/** Sets of schedules to forecast. In each set, events are far enough apart that latency cannot change their order. */
export const FORECAST_CASES: readonly { readonly slots: number; readonly tasks: readonly TaskDefinition[] }[] =
  Object.freeze([
    {
      slots: 16,
      tasks: [
        // Each queued run may start a second late, and these delays add up. So each run ends just after a tick.
        ...OVERLAP_POLICIES.map((overlap) =>
          overlap === 'queue-one'
            ? at(overlap, '0,5,15-30/5', { overlap }, takes(10_300))
            : at(overlap, '0-30/5', { overlap }, takes(11_700)),
        ),
        at('flaky', '*/20', { jitterMs: 5_000 }, takes(1_000, { failFirst: 2 })),
        at('hopeless', '*/20', {}, { ...takes(600, { exitCode: 3 }), heartbeatMs: 5_000 }),
        at('slow', '0-30/10', {}, { ...takes(2_010, { exitCode: 1 }), timeoutMs: 2_000 }),
      ],
    },
    {
      slots: 2,
      tasks: [
        at('bulk', '0-5', ALLOW, { ...takes(7_300), priority: 2 }),
        at('usual', '6/10', {}, takes(4_100)),
        at('urgent', '7-13', ALLOW, { ...takes(3_400), priority: 9 }),
      ],
    },
    {
      slots: 8,
      tasks: [
        at('load', '0-36/6', ALLOW, { ...takes(9_400), limit: { key: 'db', atOnce: 2 } }),
        at('index', '1/20', {}, { ...takes(5_200), limit: { key: 'db', atOnce: 1 } }),
        at('call', '0-9', ALLOW, { ...takes(500), limit: { key: 'call', starts: 15, perMs: 60_000 } }),
      ],
    },
    {
      slots: 12,
      tasks: [
        at(
          'map',
          '0',
          {},
          workflowOf([step('list', [], takes(1_200)), step('each', ['list'], { ...takes(4_000), ...EACH })], 60_000),
        ),
        at(
          'saga',
          '3/30',
          {},
          workflowOf(
            [
              step('a', [], { ...takes(2_000), undo: takes(1_500) }),
              step('b', ['a'], { ...takes(20_000), undo: takes(1_000) }),
            ],
            9_000,
          ),
        ),
        at(
          'nested',
          '4',
          {},
          workflowOf(
            [
              subWorkflow('inner', [], [step('a', [], takes(30_000))], { timeoutMs: 6_000 }),
              step('alert', ['inner'], { ...takes(1_000), when: 'failed' }),
            ],
            60_000,
          ),
        ),
        at('replaced', '0-20/5', { overlap: 'replace' }, workflowOf([step('a', [], takes(7_300))], 60_000)),
      ],
    },
  ]);

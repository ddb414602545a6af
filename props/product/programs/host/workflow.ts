// Builds a generated workflow. Its first step returns `LIST`, and each later step uses one kind of step that the
// library has.
import type {
  HandlerContext,
  RunningStepContext,
  Scheduler,
  Workflow,
  WorkflowOptions,
} from '../../../../tasks/index.js';
import { itemAt, required } from '../../../required.js';
import { MANY_ATTEMPTS, type TaskSpec, type Work, type WorkflowStep } from '../../application/application.js';
import { LIST } from '../../application/expected.js';
import { describe, NO_VALUE } from '../../application/values.js';
import { perform, readInput, type Input } from './work.js';
import { undoOf } from '../../application/path.js';

/** The steps are only known at run time, so the type gives them all the first step's result. */
export type GeneratedWorkflow = Workflow<Input, Record<string, typeof LIST>>;

const OPTIONS = {
  timeoutMs: 2_500,
  retry: { maxAttempts: MANY_ATTEMPTS, initialMs: 200, maxMs: 1_000, never: ['E_REJECTED'] },
};
const TRUE_CONDITION = {
  any: [
    { step: 'list', path: '0.id', in: ['a'] },
    { step: 'list', exists: false },
  ],
};
const FALSE_CONDITION = [
  { step: 'list', exists: true },
  { step: 'list', path: '1.id', equals: 'a' },
];
const UNDO: Work = { ms: 50, lines: 0, lineLength: 0, result: NO_VALUE, behaviour: 'succeeds' };

export function defineWorkflow(
  scheduler: Scheduler,
  { name, steps = [] }: TaskSpec,
  options: WorkflowOptions,
): GeneratedWorkflow {
  const workflow = scheduler
    .workflow<Input>(name, options)
    .step('list', [], () => LIST, OPTIONS) as unknown as GeneratedWorkflow;
  steps.forEach((step, index) => addStep(scheduler, workflow, step, index));
  return workflow;
}

function undoStep(id: string, input: Input, context: HandlerContext): Promise<unknown> {
  const owner = readInput(input, context.dueAt);
  return perform(owner, undoOf(`${owner.path}/${id}`), UNDO, context as RunningStepContext);
}

/**
 * Adds one generated step, which performs element `index` of the run's `work`. `resultOfStep` in
 * `application/expected.ts` must predict what each kind returns.
 */
function addStep(
  scheduler: Scheduler,
  workflow: GeneratedWorkflow,
  { id, kind, after, hasUndo }: WorkflowStep,
  index: number,
): unknown {
  const work = (input: Input, context: HandlerContext, suffix = ''): Promise<unknown> => {
    const owner = readInput(input, context.dueAt);
    return perform(
      owner,
      `${owner.path}/${id}${suffix}`,
      itemAt(owner.program.work, index),
      context as RunningStepContext,
      hasUndo,
    );
  };
  const plainStep = async (
    input: Input,
    before: Record<string, unknown>,
    context: HandlerContext,
  ): Promise<unknown> => [await work(input, context), describe(before[after])];
  const echo = <T>() => scheduler.workflow<T>(`echo-${id}`).step('echo', [], (element) => element, OPTIONS);
  switch (kind) {
    case 'step':
      return workflow.step(id, [after], plainStep, {
        ...OPTIONS,
        ...(hasUndo && { undo: (input, _result, context) => undoStep(id, input, context) }),
      });
    case 'taken':
      return workflow.stepIf(id, [after], TRUE_CONDITION as never, plainStep, OPTIONS);
    case 'skipped':
      return workflow.stepIf(id, [after], FALSE_CONDITION as never, plainStep, OPTIONS);
    case 'join':
      return workflow.join(id, [after], plainStep, OPTIONS);
    case 'always':
      return workflow.always(
        id,
        [after],
        async (input, ends, context) => [await work(input, context), required(ends[after], after).state],
        OPTIONS,
      );
    case 'on-failure':
      return workflow.onFailure(id, [after], plainStep, OPTIONS);
    case 'each':
      return workflow.each(id, after, (element, input, context) => work(input, context, `.${element.id}`), {
        ...OPTIONS,
        concurrency: 1,
      });
    case 'sharded':
      return workflow.sharded(
        id,
        [after],
        LIST.length,
        (input, _before, context) => work(input, context, `.${itemAt(LIST, context.shard.index).id}`),
        OPTIONS,
      );
    case 'nested':
      return workflow.workflow(
        id,
        [after],
        scheduler
          .workflow<Input>(`nested-${id}`)
          .step('inner', [], (input, _before, context) => work(input, context), OPTIONS),
      );
    case 'each-nested':
      return workflow.eachWorkflow(id, after, echo<(typeof LIST)[number]>());
    case 'planned':
      return workflow.planned(id, after, { inner: echo<string>() });
  }
}

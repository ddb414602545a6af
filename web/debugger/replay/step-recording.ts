import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { PROCESS_ACTOR } from '../../../sim/process-nodes.js';
import { TurnCapture } from '../../../sim/explanation/index.js';
import type { Turn } from '../../../sim/explanation/capture/turn.js';
import { nodesWithProcess, processStepsOf, type ProcessStep } from '../../../sim/explanation/process/process-steps.js';
import { stepSummary } from '../../../sim/explanation/process/step-lines.js';
import type { ExecuteRun } from '../../../sim/explanation/what-if/no-return.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import type { Scenario } from '../../../sim/scenario.js';
import type { RecordedStep, ShownRun } from '../timeline/shown-run.js';
import { MessageLog } from './message-log.js';
import { cut } from '../../../sim/explanation/format/short-value.js';

const SHORT_LABEL_MAX = 20;

/** Repeats a run that has processes, and adds the details of each step. A browser cannot compute them by itself. */
export function withRecordedSteps(run: ShownRun, scenario: Scenario, runCase: RunCase, rerun: ExecuteRun): ShownRun {
  const [capture, messages] = [new TurnCapture(), new MessageLog()];
  const hooks = capture.hooks(scenario);
  const result = rerun(runCase, {
    ...hooks,
    narrate: true,
    onSend: (sent, envelope) => messages.sent(sent, envelope),
    onArrival: (envelope, _sentAtUs, _atUs, isUp) => void (isUp && messages.arrives(envelope)),
    effects(effect) {
      hooks.effects?.(effect);
      const { kind, node, step, subject } = effect;
      if (kind === 'turn') messages.turnTaken(node, step, { type: subject.slice(subject.indexOf(': ') + 2) });
    },
  });
  const narration = result?.narration ?? [];
  const [processSteps, nodes] = [processStepsOf(narration), nodesWithProcess(narration)];
  const steps: Record<StepAddress, RecordedStep> = {};
  const labels: Record<StepAddress, { short: string; long: string }> = {};
  for (const turn of capture.turns.values()) {
    const occurrence = messages.occurrenceAt(turn.node, Number(turn.step.slice(turn.node.length + 1)));
    const process = processSteps.get(turn.step);
    const isOfProcess = turn.actor === PROCESS_ACTOR && nodes.has(turn.node);
    steps[turn.step] = {
      occurrence,
      cause: causeOf(turn, process),
      ...(isOfProcess ? process && { process } : { turn }),
    };
    if (process !== undefined) labels[turn.step] = { short: shortLabel(process), long: stepSummary(process) };
  }
  return { ...run, steps, timeline: { ...run.timeline, labels } };
}

function shortLabel({ received, lines, cause }: ProcessStep): string {
  return cut(received[0]?.text ?? lines[0]?.place.replace(/.*[\\/]/, '') ?? cause, SHORT_LABEL_MAX);
}

function causeOf({ node, cause }: Turn, process: ProcessStep | undefined): StepAddress {
  const continued = process?.lines.find(({ continues }) => continues !== undefined)?.continues;
  return process?.received[0]?.sentAt ?? (continued === undefined ? cause : `${node}:${continued}`);
}

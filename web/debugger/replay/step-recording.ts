import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { PROCESS_ACTOR } from '../../../sim/process-nodes.js';
import { TurnCapture } from '../../../sim/explanation/index.js';
import { StateCapture } from '../../../sim/explanation/capture/state-capture.js';
import { actorAddressOf, type Turn } from '../../../sim/explanation/capture/turn.js';
import {
  actorLinesOf,
  nodesWithProcess,
  processStepsOf,
  type ProcessStep,
} from '../../../sim/explanation/process/process-steps.js';
import { stepSummary } from '../../../sim/explanation/process/step-lines.js';
import type { ExecuteRun } from '../../../sim/explanation/what-if/no-return.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import type { Scenario } from '../../../sim/scenario.js';
import type { RecordedStep, ShownRun } from '../timeline/shown-run.js';
import { addressOf, NO_EVENT } from '../timeline/timeline.js';
import { describeCommands, machineStepOf } from './machine-step.js';
import { MessageLog } from './message-log.js';
import { cut } from '../../../sim/explanation/format/short-value.js';

const SHORT_LABEL_MAX = 20;
const STATES_MAX = 300;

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
  const [actorLines, states] = [actorLinesOf(narration), machineStatesOf(run, capture, scenario, runCase, rerun)];
  const steps: Record<StepAddress, RecordedStep> = {};
  const labels: Record<StepAddress, { short: string; long: string }> = {};
  for (const turn of capture.turns.values()) {
    const occurrence = messages.occurrenceAt(turn.node, Number(turn.step.slice(turn.node.length + 1)));
    const process = processSteps.get(turn.step);
    const isOfProcess = turn.actor === PROCESS_ACTOR && nodes.has(turn.node);
    const { commands, ...ofActor } = turn;
    const [lines, machine] = [actorLines.get(turn.step), commands && machineStepOf(commands, states.get(turn.step))];
    steps[turn.step] = {
      occurrence,
      cause: causeOf(turn, process),
      ...(isOfProcess ? process && { process } : { turn: ofActor }),
      ...(lines && { lines }),
      ...(machine && { machine }),
    };
    if (machine !== undefined)
      labels[turn.step] = {
        short: cut(commands?.[0]?.name ?? '', SHORT_LABEL_MAX),
        long: `${actorAddressOf(turn)} ${describeCommands(machine)}`,
      };
    if (process !== undefined) labels[turn.step] = { short: shortLabel(process), long: stepSummary(process) };
  }
  return { ...run, steps, timeline: { ...run.timeline, labels } };
}

/** Repeats the run for the states around the commands of its story, and around the last of its other commands. */
function machineStatesOf(
  { story, timeline }: ShownRun,
  { turns }: TurnCapture,
  scenario: Scenario,
  runCase: RunCase,
  rerun: ExecuteRun,
): TurnCapture['states'] {
  const told = new Set(story.filter(({ event }) => event !== NO_EVENT).map(({ event }) => addressOf(timeline, event)));
  const applying = [...turns.values()].filter(({ commands }) => commands !== undefined).map(({ step }) => step);
  const capture = new StateCapture(
    new Set([...applying.filter((step) => told.has(step)), ...applying.slice(-STATES_MAX)]),
  );
  if (applying.length > 0) rerun(runCase, capture.hooks(scenario));
  return capture.states;
}

function shortLabel({ received, lines, cause }: ProcessStep): string {
  return cut(received[0]?.text ?? lines[0]?.place.replace(/.*[\\/]/, '') ?? cause, SHORT_LABEL_MAX);
}

function causeOf({ node, cause }: Turn, process: ProcessStep | undefined): StepAddress {
  const continued = process?.lines.find(({ continues }) => continues !== undefined)?.continues;
  return process?.received[0]?.sentAt ?? (continued === undefined ? cause : `${node}:${continued}`);
}

import type { Observation } from '../../runtime/actor/observation.js';
import type { Plain } from '../../runtime/schema/data.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import type { JournalReply } from '../model/durable/protocol.js';
import type { RunFailure, WorkInput } from '../model/executors/work.js';
import type { SchedulerObservation } from '../observations.js';
import type { WorkerCommand } from '../remote-client/protocol.js';
import type { RunnerContext } from '../worker/assigned/state.js';
import { queueStop } from './commands.js';
import { askTag, cancelSessionTimer, refOf, setSessionTimer, type Session, type SessionsContext } from './state.js';

/**
 * Returns the context in which the assigned worker's code runs for one session. Work becomes commands for the remote
 * worker. Timers and requests are labelled with the session, so that the actor can route them back.
 */
export function sessionContext(context: SessionsContext, session: Session, answerTag: Plain = null): RunnerContext {
  return {
    node: context.node,
    answerTag,
    nowMs: () => context.nowMs(),
    wallMs: () => context.wallMs(),
    random: (purpose) => context.random(purpose),
    uniqueId: () => context.uniqueId(),
    faultPoint: (name) => context.faultPoint(name),
    send: context.send.bind(context),
    ask(to: string, question: { type: string }, { timeoutMs, tag = null }: { timeoutMs: number; tag?: unknown }) {
      const labelled = askTag.make({ for: 'worker', ...refOf(session), tag: tag as Plain });
      return context.ask(to, question, { timeoutMs, tag: labelled });
    },
    setTimer(name, delayMs, timer) {
      setSessionTimer(context, session, name, delayMs, { type: 'worker-timer', ...refOf(session), name, timer });
    },
    cancelTimer: (name) => cancelSessionTimer(context, session, name),
    observe(observation) {
      noteStored(session, observation as SchedulerObservation);
      // A spread with further fields is several times slower, and every attempt has several observations.
      context.observe(Object.assign({}, observation as Observation, { worker: session.session, epoch: session.epoch }));
    },
    // The fencing token serves as the work id, because an adopted attempt has no other.
    startWork(_kind, input) {
      const work = input as WorkInput;
      session.outbox.commands.push(startCommand(work, session.clusterVersion));
      return work.fencingToken;
    },
    abortWork: (token) => queueStop(session, 'abort', token),
    cancelWork: (token) => queueStop(session, 'cancel', token),
  };
}

export function startCommand(
  { details, options, isInSaga, isFinal, graphId, defaults, ...given }: WorkInput,
  clusterVersion: number,
): WorkerCommand {
  const { keepsEffects, ...failure } = given.failure ?? {};
  const work = keepsEffects === undefined ? given : { ...given, failure: failure as RunFailure };
  const told = keepsEffects === true && clusterVersion !== OLDEST_VERSION && { keepsEffects };
  if (details === undefined) return { kind: 'start', work, ...told };
  // A worker of 0.5.0 sends `canYield` with a durable run's calls only if it is told the cluster version.
  const durable = work.durable && { clusterVersion: OLDEST_VERSION };
  // A member of 0.5.0 that forwards the poll would drop a response with `options`. Without them, a worker amends no run.
  if (clusterVersion === OLDEST_VERSION || options === undefined) return { kind: 'start', work, details, ...durable };
  return {
    kind: 'start',
    work,
    details,
    options,
    ...durable,
    ...told,
    ...(isInSaga && { isInSaga }),
    ...(isFinal && { isFinal }),
    ...(defaults && { defaults }),
    ...(graphId !== undefined && { graphId }),
  };
}

export function replyCommand(reply: JournalReply, clusterVersion: number): WorkerCommand {
  if (reply.kind !== 'appended' || clusterVersion !== OLDEST_VERSION) return { kind: 'reply', reply };
  // A member of 0.5.0 that forwards the poll would drop a response with `stepToken`.
  const { stepToken: _stepToken, ...known } = reply;
  return { kind: 'reply', reply: known };
}

function noteStored({ reports }: Session, observation: SchedulerObservation): void {
  if (observation.type !== 'attempt-reported') return;
  const { executionId, attempt, outcome, state, token } = observation;
  for (const { stored } of reports) if (stored.has(token)) stored.set(token, { executionId, attempt, outcome, state });
}

import { actor, type ActorSpec, type AnyActorDefinition } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { observeBeforeDurable } from '../../../runtime/actor/turn.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  journalReplies,
  type DurableEnd,
  type InboxMessage,
  type JournalReply,
} from '../../../scheduler/durable/index.js';
import type { WorkInput } from '../../../scheduler/index.js';
import {
  PERMANENT_FAILURE,
  withExpandedInput,
  workInputType,
  type AttemptResult,
} from '../../../scheduler/model/index.js';
import { withContext } from '../workloads/instrumented.js';
import { nextAction, SCRIPTED_FUNCTION, signalIn, type Action, type Instruction, type ScriptRecord } from './script.js';

/** What the attempts of scripted durable runs see and do. */
export type ScriptObservation = { readonly executionId: string; readonly scope: string; readonly token: number } & (
  | { readonly type: 'script-started' }
  /** The attempt has read its whole journal, and the signals in its inbox. */
  | { readonly type: 'script-loaded'; readonly records: readonly ScriptRecord[]; readonly signals: readonly string[] }
  | { readonly type: 'script-step-started'; readonly kind: ScriptRecord['kind']; readonly index: number }
  | { readonly type: 'script-appended'; readonly at: number; readonly record: ScriptRecord }
  | { readonly type: 'script-suspended'; readonly untilMs?: number; readonly childId?: string }
  | { readonly type: 'script-refused'; readonly code: string; readonly message: string }
);

const EXECUTOR = 'scripts';
/** How long an attempt waits before it suspends. */
const LINGER_MS = 40;

const understood = combineMessages(
  'scripts',
  messages('scripts', {
    start: { worker: t.string, work: workInputType, tag: t.plain },
    cancel: { token: t.int },
    worked: { token: t.int },
    lingered: { token: t.int },
  }),
  journalReplies,
);
type ScriptContext = Context<MessageOf<typeof understood>>;

interface Attempt {
  readonly worker: string;
  readonly work: WorkInput;
  readonly tag: Plain;
  readonly script: readonly Instruction[];
  readonly scope: string;
  /** Cluster time minus the node's monotonic time. */
  readonly offsetMs: number;
  readonly records: ScriptRecord[];
  inbox: InboxMessage[];
  seen: number;
  lastCallId: number;
  isLoaded: boolean;
  /** The action whose work or append is in flight. */
  busyWith: Extract<Action, { kind: 'append' }> | null;
}

type State = { readonly attempts: Map<number, Attempt> };

const executor = actor(understood, {
  init: (): State => ({ attempts: new Map() }),
  on: {
    start(context, state, { worker, work, tag }) {
      const { durable, executor: call, fencingToken } = withExpandedInput(work);
      const attempt: Attempt = {
        worker,
        work,
        tag,
        script: (call.kind === 'function' ? call.input : []) as readonly Instruction[],
        scope: durable?.scope ?? '',
        offsetMs: (durable?.startedMs ?? 0) - context.nowMs(),
        records: [],
        inbox: [],
        seen: 0,
        lastCallId: 0,
        isLoaded: false,
        busyWith: null,
      };
      if (durable === undefined) return stop(context, state, attempt, { kind: 'suspended', seen: 0, untilMs: 0 });
      state.attempts.set(fencingToken, attempt);
      emit(context, attempt, { type: 'script-started' });
      send(context, attempt, durable.isFirstStart ? { kind: 'inbox', after: 0, wait: false } : { kind: 'read' });
    },
    cancel: (_context, { attempts }, { token }) => void attempts.delete(token),
    worked(context, { attempts }, { token }) {
      const attempt = attempts.get(token);
      if (attempt !== undefined) append(context, attempt);
    },
    lingered(context, state, { token }) {
      const attempt = state.attempts.get(token);
      if (attempt !== undefined) proceed(context, state, attempt, true);
    },
    'journal-replies'(context, state, { replies }) {
      for (const reply of replies) {
        const attempt = state.attempts.get(reply.fencingToken);
        if (attempt !== undefined) takeReply(context, state, attempt, reply);
      }
    },
  },
});

function takeReply(context: ScriptContext, state: State, attempt: Attempt, reply: JournalReply): void {
  const { records, work } = attempt;
  if (reply.kind === 'refused') {
    emit(context, attempt, { type: 'script-refused', code: reply.code, message: reply.message });
    return finish(context, state, attempt, { ok: false, error: reply.message, mayHaveHappened: true, outcome: 'lost' });
  }
  if (reply.kind === 'records') {
    records.push(...(reply.records as readonly ScriptRecord[]));
    return send(
      context,
      attempt,
      reply.next ? { kind: 'read', cursor: reply.next } : { kind: 'inbox', after: 0, wait: false },
    );
  }
  if (reply.kind === 'messages') {
    attempt.inbox.push(...reply.messages);
    attempt.seen = reply.messages.at(-1)?.sequence ?? attempt.seen;
    if (!attempt.isLoaded && !reply.hasMore) {
      attempt.isLoaded = true;
      emit(context, attempt, {
        type: 'script-loaded',
        records: [...records],
        signals: attempt.inbox.flatMap((one) => signalIn(one) ?? []),
      });
    }
    if (!attempt.isLoaded || isListening(attempt))
      send(context, attempt, { kind: 'inbox', after: attempt.seen, wait: attempt.isLoaded });
  } else {
    const { record: fields, changes, pauses } = attempt.busyWith!;
    const record = { ...fields, token: work.fencingToken };
    emit(context, attempt, { type: 'script-appended', at: records.push(record) - 1, record });
    attempt.inbox = attempt.inbox.filter(({ id }) => changes?.consume?.includes(id) !== true);
    attempt.busyWith = null;
    if (pauses) return stop(context, state, attempt, { kind: 'paused', seen: attempt.seen });
  }
  proceed(context, state, attempt, false);
}

/** Some scripts ignore the messages that arrive while they run, so that messages often race with a suspension. */
function isListening({ script }: Attempt): boolean {
  return script.length % 2 === 0 || script.some((one) => one.op === 'receive' && one.holdsSlot === true);
}

function proceed(context: ScriptContext, state: State, attempt: Attempt, hasLingered: boolean): void {
  if (!attempt.isLoaded || attempt.busyWith !== null) return;
  const token = attempt.work.fencingToken;
  const action = nextAction(attempt, Math.floor(context.nowMs() + attempt.offsetMs));
  if (action.kind === 'append') {
    attempt.busyWith = action;
    if (action.workMs === undefined) return append(context, attempt);
    emit(context, attempt, { type: 'script-step-started', kind: action.record.kind, index: action.record.index });
    context.setTimer(`next/${token}`, action.workMs, { type: 'worked', token });
  } else if (action.kind === 'wait') {
    const { kind: _kind, holdsSlot, ...wait } = action;
    if (holdsSlot === true) return;
    if (!hasLingered) return context.setTimer(`next/${token}`, LINGER_MS, { type: 'lingered', token });
    emit(context, attempt, { type: 'script-suspended', ...wait });
    const until = wait.untilMs !== undefined && { untilMs: wait.untilMs };
    stop(context, state, attempt, {
      kind: 'suspended',
      seen: attempt.seen,
      isUrgent: wait.childId !== undefined,
      ...until,
    });
  } else if (action.kind === 'succeeded') finish(context, state, attempt, { ok: true, value: null });
  else if (action.kind === 'continued') stop(context, state, attempt, { kind: 'continued', input: attempt.script });
  else stop(context, state, attempt, { kind: action.kind, undo: 'UNDONE' });
}

function append(context: ScriptContext, attempt: Attempt): void {
  const { record, changes } = attempt.busyWith!;
  const records = [{ ...record, token: attempt.work.fencingToken }];
  send(context, attempt, { kind: 'append', at: attempt.records.length, records, ...changes });
}

function send(context: ScriptContext, attempt: Attempt, fields: { readonly [name: string]: Plain }): void {
  const { executionId, fencingToken } = attempt.work;
  const calls = [{ executionId, fencingToken, callId: ++attempt.lastCallId, ...fields }];
  context.send(addressOf(context.node, attempt.worker), { type: 'journal-calls', calls });
}

function stop(context: ScriptContext, state: State, attempt: Attempt, durable: DurableEnd): void {
  const classes = durable.kind === 'failed' ? [PERMANENT_FAILURE] : [];
  finish(context, state, attempt, { ok: false, error: durable.kind, mayHaveHappened: true, classes, durable });
}

function finish(
  context: ScriptContext,
  { attempts }: State,
  { worker, work, tag }: Attempt,
  result: AttemptResult,
): void {
  attempts.delete(work.fencingToken);
  context.send(addressOf(context.node, worker), { type: 'script-ended', workId: -work.fencingToken, tag, result });
}

type Own<Observation> = Observation extends unknown ? Omit<Observation, 'executionId' | 'scope' | 'token'> : never;

/** Assumes that the store's replies are durable. That is not true of a lease store on the worker's own node. */
function emit(context: ScriptContext, { work, scope }: Attempt, fields: Own<ScriptObservation>): void {
  observeBeforeDurable(context, { ...fields, executionId: work.executionId, scope, token: work.fencingToken });
}

const scriptEnded = messages('script-ended', { 'script-ended': { workId: t.int, tag: t.plain, result: t.plain } });

/**
 * Adds the executor of scripts to a node, and makes the named worker actor pass scripted work to it. The simulator's
 * own work cannot make calls while it runs. The id of scripted work is its negated fencing token.
 */
export function runningScripts(specs: readonly ActorSpec[], worker: string): readonly ActorSpec[] {
  const workers = specs.map((spec) =>
    spec.name === worker ? withContext(takingResults(spec), (context) => divertingWork(context, spec.name)) : spec,
  );
  return [...workers, { name: EXECUTOR, definition: executor, params: null }];
}

function takingResults(spec: ActorSpec): ActorSpec {
  const { definition } = spec;
  const on = {
    ...definition.on,
    'script-ended'(context: Context, state: unknown, { workId, tag, result }: MessageOf<typeof scriptEnded>) {
      definition.signals?.workDone?.(context, state, { workId, tag }, result as AttemptResult);
    },
  };
  const all = combineMessages(definition.messages.name, definition.messages, scriptEnded);
  return { ...spec, definition: { ...definition, messages: all, on } as AnyActorDefinition };
}

function divertingWork(context: Context, worker: string): Partial<Context> {
  const to = addressOf(context.node, EXECUTOR);
  return {
    startWork(kind, input, tag) {
      const work = input as WorkInput;
      if (work.executor.kind !== 'function' || work.executor.name !== SCRIPTED_FUNCTION)
        return context.startWork(kind, input, tag);
      context.send(to, { type: 'start', worker, work, tag: (tag ?? null) as Plain });
      return -work.fencingToken;
    },
    abortWork: (workId) => (workId < 0 ? undefined : context.abortWork(workId)),
    cancelWork: (workId) =>
      workId < 0 ? context.send(to, { type: 'cancel', token: -workId }) : context.cancelWork(workId),
  };
}

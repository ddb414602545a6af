import type { ActorSpec, AnyActorDefinition } from '../runtime/actor/actor.js';
import type { Context } from '../runtime/actor/context.js';
import type { Message } from '../runtime/schema/data.js';
import { HandDrivenNode } from '../runtime/actor/hand-driven-node.fixture.js';
import type { Calendar } from '../runtime/ports.js';
import type { Coordinator, KeyValue, Operation } from '../protocols/coordinator/index.js';
import { DEFAULT_RETRY, DEFAULT_SIMULATE, type TaskDefinition } from './model/task.js';
import { newRun } from './model/run/run.js';
import type { Cursor, RunRecord, RunState } from './model/run/records.js';
import { endedSchedule, newSchedule } from './store/schedule.js';

/** A single-member cluster with selected scheduler actors. The test sends requests from another node. */
export class SingleNode {
  private questions = 0;
  readonly node: HandDrivenNode;

  constructor(coordinator: Coordinator, ...actors: readonly ActorSpec[]) {
    const members = coordinator.memberActors('n1', { members: ['n1'], stores: [] }, null);
    const calendar = this.calendar();
    this.node = new HandDrivenNode([...members, ...actors], calendar === undefined ? {} : { calendar });
    this.passMs(2_000, 20);
  }
  /** Override this for actors that compute cron ticks. */
  protected calendar(): Calendar | undefined {
    return undefined;
  }
  passMs(ms: number, stepMs = 1): void {
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.node.advance(1000 * stepMs);
      this.node.storage.sync();
    }
  }
  /** Passes time in jumps from one timer to the next. `beforeJump` runs after each sync. */
  skipMs(ms: number, beforeJump = (): void => undefined): void {
    const { node } = this;
    for (const endUs = node.nowUs + 1000 * ms; node.nowUs < endUs;) {
      do {
        node.storage.sync();
        beforeJump();
      } while (node.storage.durableLsn < node.storage.lastLsn);
      node.advance(Math.max(0, Math.min(endUs, ...node.timers.values()) - node.nowUs));
    }
  }
  ask(to: string, message: Message): Message | undefined {
    const correlation = ++this.questions;
    this.node.tell(to, message, { correlation, sequence: correlation });
    for (let steps = 0; steps < 10_000; steps++) {
      const answer = this.node.sent.find((sent) => Math.abs(sent.correlation) === correlation && sent.to === 'n2/peer');
      if (answer !== undefined) return answer.message;
      this.passMs(1);
    }
    return undefined;
  }
  write(then: readonly Operation[]): void {
    for (let from = 0; from < then.length; from += 100) {
      const requestId = `r${this.questions}`;
      const transaction = { requestId, compare: [], then: then.slice(from, from + 100), else: [] };
      const done = this.ask('n1/coordinator', { type: 'txn', ...transaction } as Message);
      if (done?.type !== 'txn-done') throw new Error(`the write to the store failed: ${JSON.stringify(done)}`);
    }
  }
  read(prefix: string): readonly KeyValue[] {
    const operations = [{ kind: 'range', prefix, limit: 0 }];
    const done = this.ask('n1/coordinator', { type: 'read', operations } as unknown as Message);
    return (done as unknown as { readonly results: readonly { readonly found: readonly KeyValue[] }[] }).results[0]!
      .found;
  }
}

/** The record of a schedule that was removed at the start of 1970. */
export function removedSchedule(id: string): Cursor {
  const policies = { misfire: 'skip', misfireGraceMs: 0, overlap: 'skip' } as const;
  const task = taskOf(id, { kind: 'cron', expression: '* * * * *', timeZone: 'UTC', ...policies });
  return { ...endedSchedule(newSchedule(task, 1, 's'), 2)!, replaced: null };
}

export function taskOf(id: string, schedule: TaskDefinition['schedule'] = { kind: 'now' }): TaskDefinition {
  const run = { executor: { kind: 'function', name: 'noop', input: null }, simulate: DEFAULT_SIMULATE } as const;
  const limits = { retry: DEFAULT_RETRY, timeoutMs: 1000, leaseMs: 1000 };
  return { id, description: '', schedule, dedupeKey: '', ...run, ...limits };
}

/** Builds a run. Its task id is taken from the start of the run id. */
export function exampleRun(executionId: string, state: RunState, createdMs: number, finishedMs = 0): RunRecord {
  const task = taskOf(/^[^=@~]+/.exec(executionId)?.[0] ?? '');
  const created = newRun({ executionId, task, generation: 0, nominalMs: 0, createdMs, notBeforeMs: createdMs });
  return { ...created, state, finishedMs };
}

/** Wraps each message handler of an actor, and decides whether to call the handler. */
type Interceptor = (handle: (context: Context<Message>) => void, context: Context<Message>, message: Message) => void;

export function withHandlers(actor: ActorSpec, intercept: Interceptor): ActorSpec {
  const { definition } = actor;
  const handlers = Object.entries(definition.on).map(([type, handler]) => [
    type,
    (context: Context<Message>, state: unknown, message: Message): void =>
      intercept((given) => handler?.(given, state, message), context, message),
  ]);
  return { ...actor, definition: { ...definition, on: Object.fromEntries(handlers) as AnyActorDefinition['on'] } };
}

/** Wraps the actor so that its message handlers see a wall clock that is `aheadMs()` fast. */
export function withClockAhead(actor: ActorSpec, aheadMs: () => number): ActorSpec {
  return withHandlers(actor, (handle, context) =>
    handle(Object.assign(Object.create(context) as Context<Message>, { wallMs: () => context.wallMs() + aheadMs() })),
  );
}

export function withCoordinatorHandlers(coordinator: Coordinator, intercept: Interceptor): Coordinator {
  return {
    ...coordinator,
    memberActors: (...given) =>
      coordinator
        .memberActors(...given)
        .map((spec) => (spec.name === 'coordinator' ? withHandlers(spec, intercept) : spec)),
  };
}

/** Returns the coordinator, modified to drop the messages that match `isLost`. */
export function intercepted(
  coordinator: Coordinator,
  isLost: (message: Message, nowMs: number) => boolean,
): Coordinator {
  return withCoordinatorHandlers(coordinator, (handle, context, message) => {
    if (!isLost(message, context.nowMs())) handle(context);
  });
}

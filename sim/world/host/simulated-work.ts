import type { AnyAddress, NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { copyPlain, findNotPlain, type Message, type Plain } from '../../../runtime/schema/data.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import type { WorkResult } from '../../../runtime/ports.js';
import { randomStream } from '../../../runtime/random.js';
import type { Scenario, SimulatedWorkOutcome } from '../../scenario.js';

/** An operation in progress that was started with `startWork`. Its duration and result are decided when it starts. */
export interface OpenWork {
  readonly durationUs: number;
  readonly result: WorkResult;
  readonly effects: NonNullable<SimulatedWorkOutcome['effects']>;
  /**
   * Whether the operation's side effects happen even if it is cancelled. This models a cancellation that arrives too
   * late.
   */
  readonly survivesCancel: boolean;
  isCancelled: boolean;
}

/**
 * Simulates the operations that one node starts with `startWork` (shell commands, HTTP requests and functions), using
 * the scenario's `simulateWork`. One instance is kept across restarts of the node.
 */
export class SimulatedWork {
  private readonly occurrences = new Map<string, number>();
  /** The operations of the current incarnation, by id. */
  private readonly open = new Map<number, OpenWork>();

  constructor(
    private readonly seed: () => number,
    private readonly node: NodeId,
    private readonly scenario: Scenario,
  ) {}

  start(workId: number, kind: string, input: Plain): OpenWork {
    const occurrence = this.occurrences.get(kind) ?? 0;
    this.occurrences.set(kind, occurrence + 1);
    const random = randomStream(`${this.seed()}/${this.node}/work/${kind}/${occurrence}`);
    const survivesCancel = random.between(0, 1) === 1;
    const outcome = this.scenario.simulateWork?.({
      node: this.node,
      kind,
      input: copyPlain(input),
      occurrence,
      random,
    });
    const {
      durationMs,
      result,
      effects = [],
    } = outcome ?? { durationMs: 0, result: { ok: true, value: null } as const };
    const durationUs = Math.round(durationMs * 1000);
    assert(
      Number.isSafeInteger(durationUs) && durationUs >= 0,
      `scenario ${this.scenario.name}: simulateWork returned a duration of ${durationMs} ms for ${kind}; expected a non-negative number`,
    );
    const notPlain = findNotPlain(effects, 'effects');
    assert(notPlain === undefined, `scenario ${this.scenario.name}: simulateWork of ${kind}: ${notPlain}`);
    // Copy the result, because the scenario may reuse the value and the receiver may modify it.
    const work = { durationUs, result: copyPlain(result), effects, survivesCancel, isCancelled: false };
    this.open.set(workId, work);
    return work;
  }

  cancel(workId: number): void {
    const work = this.open.get(workId);
    if (work !== undefined) work.isCancelled = true;
  }

  /** The result to deliver, or undefined if the node is no longer waiting for it. */
  finish(workId: number): WorkResult | undefined {
    const work = this.open.get(workId);
    this.open.delete(workId);
    return work === undefined || work.isCancelled ? undefined : work.result;
  }

  /** Called when the node goes down. The side effects of its unfinished operations still happen. */
  endIncarnation(): void {
    this.open.clear();
  }
}

/** The sender address of the messages that model an operation's side effects. Replies to it are discarded. */
export function workAddress(node: NodeId): AnyAddress {
  return `${node}/work`;
}

/**
 * Builds the message envelope for one side effect of a `startWork` operation. The message is sent even if the node is
 * down.
 */
export function effectEnvelope(
  node: NodeId,
  sequence: number,
  causeStep: number,
  to: AnyAddress,
  message: Message,
): Envelope {
  return {
    from: workAddress(node),
    to,
    incarnation: 0,
    toIncarnation: 0,
    sequence,
    causeStep,
    lamport: 0,
    traceparent: '',
    schemaVersion: 1,
    correlation: 0,
    stamp: 0,
    message: copyPlain(message),
  };
}

import { createHash } from 'node:crypto';
import type { InboxMessage } from '../../scheduler/durable/index.js';
import type { StoredValue } from '../../scheduler/model/index.js';
import type { Outcome, PreparedChild, Randomness } from '../../service/durable/port.js';
import type { JournalRecord } from '../../service/durable/records.js';

export type RunEnd =
  | { readonly type: 'succeeded'; readonly result: StoredValue }
  | Extract<Outcome, { readonly type: 'failed' | 'cancelled' }>;

export interface Submission extends Omit<PreparedChild, 'length'> {
  readonly input: StoredValue;
}

/** What the scheduler stores for one durable run. It survives a crash. */
export class MemoryRun {
  readonly id: string;
  readonly taskId: string;
  input: StoredValue;
  records: JournalRecord[] = [];
  readonly inbox = new Map<string, InboxMessage>();
  /** How often the run has continued as new. */
  generation = 0;
  /** How often the current journal has been executed. */
  executions = 0;
  lastSequence = 0;
  /** Why the run is not being executed. */
  wait: Extract<Outcome, { readonly type: 'suspended' | 'paused' }> | undefined;
  end: RunEnd | undefined;

  constructor(
    { runId, taskId, input }: Submission,
    readonly parent?: { readonly run: MemoryRun; readonly step: string },
  ) {
    this.id = runId;
    this.taskId = taskId;
    this.input = input;
  }

  get scope(): string {
    return this.generation === 0 ? this.id : `${this.id}.${this.generation}`;
  }

  receive(body: InboxMessage['body'], atMs: number): InboxMessage {
    const message = { id: String(++this.lastSequence), sequence: this.lastSequence, atMs, body };
    this.inbox.set(message.id, message);
    return message;
  }

  continueAsNew(input: StoredValue): void {
    this.input = input;
    this.records = [];
    this.generation++;
    this.executions = 0;
  }

  /** Gives every trial of a test the same values, so that their results and effects can be compared. */
  randomness(seed: number): Randomness {
    const next = (method: string): (() => Buffer) => {
      let count = this.records.filter((one) => one.type === 'value' && one.key.startsWith(method)).length;
      return () => createHash('sha256').update(`${seed} ${this.scope} ${method} ${count++}`).digest();
    };
    const [random, uuid] = [next('random'), next('uuid')];
    return {
      random: () => random().readUInt32BE() / 2 ** 32,
      uuid: () =>
        uuid()
          .toString('hex')
          .replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5'),
    };
  }
}

import type { TurnGuard } from '../../runtime/actor/turn-guard.js';

const STAGE = 0;
const SEED_LOW = 1;
const SEED_HIGH = 2;
const NODE = 3;
const STEP = 4;
const RUNS = 5;
const NOTE_BYTES = 6;
const NOTE_NODE = 7;
const NOTE_STEP = 8;
const COMPILE_MS = 9;
const WORDS = 10;
const NOTE_BYTES_MAX = 1024;
const TWO_32 = 0x1_0000_0000;

/** No node is running. The simulator is collecting output or checking properties. */
export const NO_NODE = -1;
/** No node has run yet. The setup, plan and programs are being created. */
const BEFORE_NODES = -2;

/** `leaving` means that the run is over and its leftover promises and microtasks are running. */
export type RunStage = 'idle' | 'running' | 'leaving';
const STAGES: readonly RunStage[] = ['idle', 'running', 'leaving'];

export interface Position {
  readonly stage: RunStage;
  readonly seed: number;
  /** Negative if no node is running. */
  readonly nodeIndex: number;
  /** The node's current step, or 0 if none of its handlers has started in the current window of virtual time. */
  readonly step: number;
  /** Whether any node has started running. */
  readonly isPrepared: boolean;
  /** Incremented at the start of every run. */
  readonly runs: number;
  /** The total time spent on compiling the modules of processes. It grows with each module. */
  readonly compileMs: number;
  /** The last nondeterministic call that was detected in this run. */
  readonly note: { readonly text: string; readonly nodeIndex: number; readonly step: number } | undefined;
}

/**
 * The seed, node and step that a thread is running, stored in memory shared with a watchdog. A thread in an endless
 * loop cannot reply to messages, but this memory can still be read.
 */
export class RunPosition {
  private readonly words: Int32Array;
  private readonly noteBytes: Uint8Array;

  constructor(readonly memory: SharedArrayBuffer = new SharedArrayBuffer(WORDS * 4 + NOTE_BYTES_MAX)) {
    this.words = new Int32Array(memory, 0, WORDS);
    this.noteBytes = new Uint8Array(memory, WORDS * 4);
  }

  startRun(seed: number): void {
    const { words } = this;
    Atomics.store(words, SEED_LOW, seed | 0);
    Atomics.store(words, SEED_HIGH, Math.floor(seed / TWO_32));
    Atomics.store(words, NOTE_BYTES, 0);
    this.enterNode(BEFORE_NODES);
    this.enterStage('running');
    Atomics.add(words, RUNS, 1);
  }

  addCompileTime(durationMs: number): void {
    Atomics.add(this.words, COMPILE_MS, Math.ceil(durationMs));
  }

  enterStage(stage: RunStage): void {
    Atomics.store(this.words, STAGE, STAGES.indexOf(stage));
  }

  enterNode(nodeIndex: number): void {
    Atomics.store(this.words, STEP, 0);
    Atomics.store(this.words, NODE, nodeIndex);
  }

  enterTurn(step: number): void {
    Atomics.store(this.words, STEP, step);
  }

  /**
   * Stores the error message for a nondeterministic call made by the current handler, truncated to fit the shared
   * memory.
   */
  note(text: string): void {
    const { words } = this;
    const { written } = new TextEncoder().encodeInto(text, this.noteBytes);
    Atomics.store(words, NOTE_NODE, Atomics.load(words, NODE));
    Atomics.store(words, NOTE_STEP, Atomics.load(words, STEP));
    Atomics.store(words, NOTE_BYTES, written);
  }

  read(): Position {
    const word = (index: number): number => Atomics.load(this.words, index);
    const text = new TextDecoder().decode(this.noteBytes.slice(0, word(NOTE_BYTES)));
    return {
      stage: STAGES[word(STAGE)] ?? 'idle',
      seed: word(SEED_HIGH) * TWO_32 + (word(SEED_LOW) >>> 0),
      nodeIndex: word(NODE),
      step: word(STEP),
      isPrepared: word(RUNS) > 0 && word(NODE) !== BEFORE_NODES,
      runs: word(RUNS),
      compileMs: word(COMPILE_MS),
      note: text === '' ? undefined : { text, nodeIndex: word(NOTE_NODE), step: word(NOTE_STEP) },
    };
  }
}

/** A `TurnGuard` that records the step in `position` before each handler runs, and then delegates to `inner`. */
export function positionedTurns(position: RunPosition, inner: TurnGuard | undefined): TurnGuard {
  if (inner === undefined) return { enter: (_node, _actor, step) => position.enterTurn(step), leave: () => undefined };
  return {
    enter(node, actor, step) {
      position.enterTurn(step);
      inner.enter(node, actor, step);
    },
    leave: () => inner.leave(),
  };
}

import { toJson } from '../../artifact/plain-json.js';
import { sourceLocationOf, UNKNOWN_PLACE } from '../../guard/source-location.js';
import type { Effect, EffectListener } from '../../world/host/effects.js';
import { isOwnFrame } from '../../loading/own-frame.js';
import { runningPlace } from '../../process/host/thread-control.js';

/**
 * A run's effects (the actions of its nodes, such as sends and writes), serialised so that equal effects give equal
 * strings.
 */
export interface EffectLog {
  readonly lines: readonly string[];
  /** True if the log was truncated because it became too long. */
  readonly isCut: boolean;
}

/** The first effect (such as a send or a write) at which a run differs from the log of an earlier run. */
export interface EffectDifference {
  /** The log's line, or undefined if the log had ended. */
  readonly expected: string | undefined;
  /** The run's effect, or undefined if the run had ended. */
  readonly actual: string | undefined;
  /** The actor that produced the effect, and the input that it was handling. */
  readonly turn: string | undefined;
  /** The `path:line:column` of the code that produced the effect, if known. */
  readonly location: string | undefined;
}

const CHARACTERS_MAX = 64_000_000;

/** Formats an effect as one line: kind, node, step, time, subject, value. */
function lineOf({ kind, node, step, atUs, subject, value }: Effect): string {
  const plain = kind === 'output' ? Buffer.from(value as Uint8Array).toString('latin1') : toJson(value);
  return JSON.stringify([kind, node, step, atUs, subject, plain]);
}

export function effectRecorder(): { readonly listener: EffectListener; log(): EffectLog } {
  const lines: string[] = [];
  let characters = 0;
  return {
    listener(effect) {
      if (characters > CHARACTERS_MAX) return;
      const line = lineOf(effect);
      characters += line.length;
      lines.push(line);
    },
    log: () => ({ lines, isCut: characters > CHARACTERS_MAX }),
  };
}

/**
 * Compares a run's effects with the log of an earlier run. It keeps the first difference, with the source location
 * taken from the current stack.
 */
export function effectComparer({ lines, isCut }: EffectLog): {
  readonly listener: EffectListener;
  difference(): EffectDifference | undefined;
} {
  let next = 0;
  let turn: string | undefined;
  let found: EffectDifference | undefined;
  return {
    listener(effect) {
      if (found !== undefined || (isCut && next >= lines.length)) return;
      if (effect.kind === 'turn') turn = `${effect.node}/${effect.subject}`;
      const expected = lines[next++];
      const actual = lineOf(effect);
      if (actual === expected) return;
      const place = runningPlace() ?? sourceLocationOf(String(new Error('here').stack), isOwnFrame);
      found = { expected, actual, turn, location: place === UNKNOWN_PLACE ? undefined : place };
    },
    difference() {
      if (found !== undefined || next >= lines.length) return found;
      return { expected: lines[next], actual: undefined, turn, location: undefined };
    },
  };
}

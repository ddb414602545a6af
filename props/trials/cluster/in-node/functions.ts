import { setTimeout as wait } from 'node:timers/promises';
import type { TaskFunction } from '../../../../service/executors/function/function-executor.js';
import type { FromNode, ToNode } from './messages.js';

const waiting = new Map<number, () => void>();
let effects = 0;

process.on('message', (message: ToNode) => {
  if (message.type !== 'effect-acknowledged') return;
  waiting.get(message.id)?.();
  waiting.delete(message.id);
});

/** The function that every test task runs. It waits for `workMs`, then reports its side effect to the test process. */
export const work: TaskFunction = async (input, { executionId, attempt, fencingToken, signal }) => {
  const { workMs } = input as { readonly workMs: number };
  if (workMs > 0) await wait(workMs, undefined, { signal });
  await applyEffect({ executionId, attempt, fencingToken });
};

/** Reports a side effect to the test process, and waits until that process has recorded it. */
export async function applyEffect(effect: FromNode['effect']): Promise<void> {
  const message: FromNode = { id: ++effects, effect };
  const { promise: acknowledged, resolve } = Promise.withResolvers<void>();
  waiting.set(message.id, resolve);
  process.send?.(message);
  await acknowledged;
}

import type { Plain } from '../../../../runtime/schema/data.js';
import { isOpen, type Operation } from '../../histories/index.js';
import { decideQueue } from '../decisions/queue-order.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, plainKey, samePlain, validateName } from './values.js';

type Items = readonly Plain[];

/**
 * A model of FIFO queues, one per key. `enqueue(value)` adds a value. `dequeue` returns the oldest value, or nil if the
 * queue is empty.
 */
export function queue(initial: Plain = []): Model<Items> {
  const model: Model<Items> = {
    name: 'queue',
    initial: () => initial as Items,
    step: stepQueue,
    stateKey: plainKey,
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: ({ f, result }) => f === 'dequeue' && result === null,
    fault: (operation) => validateName(operation, ['enqueue', 'dequeue']) ?? validateEnqueue(operation),
    describeState: (items) => (items.length === 0 ? 'empty' : `${items.map(textOf).join(', ')}`),
  };
  return withShortcuts(model, {
    decide: (operations) => decideQueue(operations, initial as Items),
    needless: unseenEnqueues,
  });
}

function stepQueue(items: Items, { f, argument, result }: Operation): Items | undefined {
  if (f === 'enqueue') return [...items, argument];
  const [first] = items;
  if (first === undefined) return result === undefined || result === null ? items : undefined;
  return result === undefined || samePlain(first, result) ? items.slice(1) : undefined;
}

/**
 * A pending enqueue whose value nobody received is needless. If it took effect, the value is still in the queue, or a
 * dequeue with an unknown result removed it. If that dequeue is pending, the two can be left out together. A completed one
 * cannot be left out, so the rule does not apply to a history that has one.
 */
function unseenEnqueues(operations: readonly Operation[]): (pending: Operation) => boolean {
  const results = operations.filter((one) => one.f !== 'enqueue' && !isOpen(one)).map(({ result }) => result);
  if (results.includes(undefined)) return () => false;
  const received = new Set(results.map((result) => plainKey(result ?? null)));
  return ({ f, argument }) => f === 'enqueue' && !received.has(plainKey(argument));
}

export function validateEnqueue({ f, argument }: Operation): string | undefined {
  return f === 'enqueue' && argument === null
    ? 'enqueue cannot take nil, because dequeue returns nil for an empty queue'
    : undefined;
}

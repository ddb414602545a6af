import { countLeading } from '../../../../runtime/collections/binary-search.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { decideBag, takenBy } from '../decisions/bag-takes.js';
import { textOf, type Model } from '../model.js';
import { validateEnqueue } from './queue.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, plainKey, validateName } from './values.js';

/**
 * The state of an unordered queue. A dequeue with an unknown result removes a value, but the model cannot tell which.
 * Such a dequeue therefore leaves the sorted list `items` unchanged and increments `gone`. The real length of the queue
 * is `items.length - gone`.
 */
interface Bag {
  readonly items: readonly (string | number)[];
  readonly gone: number;
}

const EMPTY: Bag = { items: [], gone: 0 };
const FUNCTIONS = ['enqueue', 'dequeue', 'drain'] as const;

/**
 * A model of unordered queues, one per key. `enqueue(value)` adds a value. `dequeue` returns any value, or nil if the
 * queue is empty. `drain` dequeues until the queue is empty and returns the list of values.
 */
export function unorderedQueue(initial: Plain = []): Model<Bag> {
  const initialValue = initial as readonly Plain[];
  const model: Model<Bag> = {
    name: 'unordered-queue',
    initial: () => ({ items: sorted(initialValue.map(plainKey)), gone: 0 }),
    step: stepBag,
    stateKey: ({ items, gone }) =>
      `${gone} ${items.map((item) => `${typeof item === 'number' ? '#' : ''}${item}`).join()}`,
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: ({ f, result }) => f === 'dequeue' && result === null,
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateEnqueue(operation) ?? validateDrain(operation),
    describeState: ({ items, gone }) =>
      items.length === gone ? 'empty' : `${textOf(items)}${gone > 0 ? `, minus ${gone} unknown items` : ''}`,
  };
  return withShortcuts(model, { decide: (operations) => decideBag(operations, initialValue) });
}

function stepBag(bag: Bag, operation: Operation): Bag | undefined {
  const { f, argument, result } = operation;
  if (f === 'enqueue') return { ...bag, items: withItem(bag.items, plainKey(argument)) };
  // A drain that timed out may have removed only some values. That needs no case of its own, because a search can place
  // the drain after the dequeues of the other values, or leave it out.
  if (f === 'drain' && result === undefined) return EMPTY;
  const isEmpty = bag.items.length === bag.gone;
  if (result === null) return isEmpty ? EMPTY : undefined;
  if (result === undefined) return isEmpty ? bag : { ...bag, gone: bag.gone + 1 };
  const items = [...bag.items];
  for (const value of takenBy(operation)) {
    const at = items.indexOf(plainKey(value));
    if (at < 0) return undefined;
    items.splice(at, 1);
  }
  return items.length < bag.gone ? undefined : { items, gone: bag.gone };
}

function sorted(items: readonly (string | number)[]): readonly (string | number)[] {
  return [...items].sort((left, right) => (left === right ? 0 : isLess(left, right) ? -1 : 1));
}

function withItem(items: readonly (string | number)[], item: string | number): readonly (string | number)[] {
  const at = countLeading(items, (other) => isLess(other, item));
  return items.toSpliced(at, 0, item);
}

/** Numbers sort before strings. */
function isLess(left: string | number, right: string | number): boolean {
  return typeof left === typeof right ? left < right : typeof left === 'number';
}

function validateDrain({ f, result }: Operation): string | undefined {
  const isList = result === undefined || result === null || Array.isArray(result);
  return f === 'drain' && !isList ? `drain must return a list of the removed values, got ${textOf(result)}` : undefined;
}

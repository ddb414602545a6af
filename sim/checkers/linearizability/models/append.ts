import { getOrInsert } from '../../../../runtime/collections/lists.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { decideList } from '../decisions/list-reads.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, plainKey, validateName } from './values.js';

/** A persistent linked list, so that appending takes constant time. */
interface List {
  /** An id for the list's contents. Equal lists have the same id. */
  readonly number: number;
  readonly length: number;
  readonly last: Plain;
  readonly before: List | undefined;
  /** The known lists that extend this one by one item, keyed by that item. */
  readonly longer: Map<string | number, List>;
}

type Lists = ReadonlyMap<string, List>;
/** `[kind, list name, value]`, such as `["append", "x", 1]`. A read with an unknown result has no value. */
type Step = readonly Plain[];

const FUNCTIONS = ['append', 'read', 'txn'] as const;
const READS: ReadonlySet<unknown> = new Set(['r', 'read']);
/** Only the steps of a `txn` name their list. Plain `append` and `read` operations use the list with this name. */
const OWN = '';

/**
 * A model of append-only lists, one per key. `append(value)` adds an item and `read` returns the whole list. A
 * transaction such as `txn([["append", "x", 1], ["r", "x", null]])` accesses several lists atomically, and its result
 * contains the lists that it read. nil means the empty list.
 */
export function appendOnly(initial: Plain = []): Model<Lists> {
  const lists = new KnownLists();
  const initialValue = initial as readonly Plain[];
  const initialList = initialValue.reduce<List>((list, value) => lists.append(list, value), lists.empty);
  const stepsOf = ({ f, argument, result }: Operation): readonly Step[] => {
    if (f === 'txn') return stepsWithResults(argument, result);
    if (f === 'append') return [['append', OWN, argument]];
    return [result === undefined ? ['r', OWN] : ['r', OWN, result]];
  };
  const model: Model<Lists> = {
    name: 'append',
    initial: () => new Map(),
    step(state, operation) {
      let after: Lists = state;
      for (const [kind, name, value] of stepsOf(operation)) {
        const list = after.get(String(name)) ?? initialList;
        if (!READS.has(kind)) after = new Map([...after, [String(name), lists.append(list, value ?? null)]]);
        else if (value !== undefined && !hasItems(list, value)) return undefined;
      }
      return after;
    },
    stateKey: (state) =>
      [...state]
        .map(([name, { number }]) => `${number} ${JSON.stringify(name)}`)
        .sort()
        .join(),
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: (operation) => operation.f !== 'append' && stepsOf(operation).every(([kind]) => READS.has(kind)),
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateAppend(operation),
    describeState: describeLists,
  };
  return withShortcuts(model, {
    decide: (operations) =>
      operations.some(({ f }) => f === 'txn') ? undefined : decideList(operations, initialValue),
    needless: (operations) => unseenAppends(operations, stepsOf),
  });
}

/**
 * Returns a test for the pending appends that a search can skip: those whose value no read shows. If such an append
 * took effect, its list was never read again, so an order without it is valid too.
 */
function unseenAppends(
  operations: readonly Operation[],
  stepsOf: (operation: Operation) => readonly Step[],
): (pending: Operation) => boolean {
  const read = new Map<string, Set<string | number>>();
  for (const [kind, name, list] of operations.flatMap(stepsOf)) {
    const items = getOrInsert(read, String(name), () => new Set());
    if (READS.has(kind)) for (const item of (list ?? []) as readonly Plain[]) items.add(plainKey(item));
  }
  const isSeen = ([kind, name, value]: Step): boolean =>
    !READS.has(kind) && read.get(String(name))?.has(plainKey(value ?? null)) === true;
  return (pending) => !stepsOf(pending).some(isSeen);
}

/** Interns lists, so that equal lists are the same object. */
class KnownLists {
  readonly empty: List = { number: 0, length: 0, last: null, before: undefined, longer: new Map() };
  private count = 1;

  append(list: List, value: Plain): List {
    return getOrInsert(list.longer, plainKey(value), () => ({
      number: this.count++,
      length: list.length + 1,
      last: value,
      before: list,
      longer: new Map(),
    }));
  }
}

function hasItems(list: List, given: Plain): boolean {
  const values = (given ?? []) as readonly Plain[];
  if (values.length !== list.length) return false;
  let at: List | undefined = list;
  for (let index = values.length - 1; index >= 0 && at !== undefined; index--, at = at.before) {
    if (plainKey(values[index] ?? null) !== plainKey(at.last)) return false;
  }
  return true;
}

/** Returns a transaction's steps with the values read. If the result is unknown, read steps have no value. */
function stepsWithResults(argument: Plain, result: Plain | undefined): readonly Step[] {
  if (result !== undefined) return result as readonly Step[];
  return (argument as readonly Step[]).map((step) => (READS.has(step[0]) ? step.slice(0, 2) : step));
}

function validateAppend({ f, argument, result }: Operation): string | undefined {
  if (f === 'read' && !(result === undefined || result === null || Array.isArray(result)))
    return `read must return the whole list, got ${textOf(result)}`;
  if (f !== 'txn') return undefined;
  const invalid = [argument, ...(result === undefined ? [] : [result])].find((steps) => !isSteps(steps));
  return invalid === undefined
    ? undefined
    : `txn takes steps such as [["append", "x", 1], ["r", "x", null]], not ${textOf(invalid)}`;
}

function isSteps(steps: Plain): boolean {
  return Array.isArray(steps) && (steps as readonly Plain[]).every(isStep);
}

function isStep(step: Plain): boolean {
  if (!Array.isArray(step)) return false;
  const [kind, , value = null] = step as Step;
  return READS.has(kind) ? value === null || Array.isArray(value) : kind === 'append' && step.length === 3;
}

function describeLists(state: Lists): string {
  const lists = [...state].map(([name, list]) => {
    const items: Plain[] = [];
    for (let at: List | undefined = list; at?.before !== undefined && items.length < SHOWN_MAX; at = at.before)
      items.push(at.last);
    const more = list.length > SHOWN_MAX ? `${list.length - SHOWN_MAX} more, then ` : '';
    return `${name === OWN ? '' : `${name}: `}${more}${textOf(items.reverse())}`;
  });
  return lists.length === 0 ? 'empty' : lists.join('; ');
}
const SHOWN_MAX = 20;

import type { NodeId } from '../../runtime/actor/address.js';

/** A value mentioned in a violation: a string such as an id, or a number with the preceding word (`term 2`). */
export interface Subject {
  /**
   * For a number: the word before it in the message, in lower case, such as `term` for "term 2". The number then only
   * matches fields whose name contains that word. Empty if there is no such word.
   */
  readonly field: string;
  readonly value: string | number;
}

/** The nodes and values that a violation's message mentions. */
export interface Subjects {
  readonly nodes: ReadonlySet<NodeId>;
  readonly named: readonly Subject[];
  /**
   * The stems of the words in the violation's message. A field whose name contains one of these stems is likely to be
   * relevant.
   */
  readonly stems?: readonly string[];
}

const QUOTED = /"([^"]{2,200})"/g;
const WORD = /[^\s"'`,;()[\]{}]+/g;
const NUMBER = /^-?\d{1,16}$/;
const FILLER = /^(and|after|from|with|until|since|than|only|into)$/;
const LEAST_NAME_LENGTH = 3;

/** @param nodes The ids of all nodes in the cluster. */
export function subjectsOf(message: string, nodes: readonly NodeId[]): Subjects {
  const known = new Set(nodes);
  const named = new Map<string, Subject>();
  const found = new Set<NodeId>();
  const add = (subject: Subject): void => void named.set(`${subject.field} ${subject.value}`, subject);
  for (const [, text] of message.matchAll(QUOTED)) if (!known.has(text!)) add({ field: '', value: text! });
  let before = '';
  for (const [raw] of message.matchAll(WORD)) {
    const word = raw.replace(/[.:!?]+$/, '');
    if (known.has(word)) found.add(word);
    else if (NUMBER.test(word)) add({ field: fieldNameOf(before), value: Number(word) });
    else if (isId(word)) add({ field: '', value: word });
    const node = word.split('/', 1)[0]!;
    if (known.has(node)) found.add(node);
    if (!NUMBER.test(word)) before = word.toLowerCase();
  }
  return { nodes: found, named: [...named.values()], stems: stemsOf(message) };
}

const STEM_LENGTH = 4;

/**
 * Reduces each word of a sentence or a camelCase name to its first four letters, so that the two can be compared. Both
 * `forwardedCount` and "it forwards and counts" give `forw` and `coun`.
 */
export function stemsOf(text: string): readonly string[] {
  const words = (text.match(/[A-Za-z][a-z]{3,}/g) ?? []).filter((word) => !FILLER.test(word));
  return [...new Set(words.map((word) => word.slice(0, STEM_LENGTH).toLowerCase()))];
}

/** Strips a plural `s`. Returns '' for short words and filler words, which are not field names. */
function fieldNameOf(word: string): string {
  const singular = word.replace(/s$/, '');
  return singular.length < LEAST_NAME_LENGTH || FILLER.test(word) ? '' : singular;
}

/** Whether a word looks like an id: letters mixed with digits or with inner punctuation. */
function isId(word: string): boolean {
  return /[a-z]/i.test(word) && (/\d/.test(word) || /\w[/#@=+.]\w/.test(word));
}

const DEPTH_MAX = 12;

/** Returns the indexes of the `subjects` (ids and numbers from a violation's message) that occur in a value. */
export function findSubjects(value: unknown, subjects: readonly Subject[]): ReadonlySet<number> {
  const found = new Set<number>();
  if (subjects.length > 0) search(value, '', subjects, found, DEPTH_MAX);
  return found;
}

function search(value: unknown, field: string, subjects: readonly Subject[], found: Set<number>, depthLeft: number) {
  if (typeof value === 'string' || typeof value === 'number') {
    subjects.forEach((subject, index) => {
      if (isAbout(value, field, subject)) found.add(index);
    });
    return;
  }
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array || depthLeft === 0) return;
  if (Array.isArray(value)) for (const item of value) search(item, field, subjects, found, depthLeft - 1);
  else for (const [name, item] of Object.entries(value)) search(item, name, subjects, found, depthLeft - 1);
}

function isAbout(value: string | number, field: string, subject: Subject): boolean {
  if (typeof value === 'number') return value === subject.value && field.toLowerCase().includes(subject.field);
  return typeof subject.value === 'string' && isWithin(subject.value, value);
}

/** Matches whole words only: `t4` does not match `t41`. */
function isWithin(word: string, text: string): boolean {
  for (let at = text.indexOf(word); at >= 0; at = text.indexOf(word, at + 1)) {
    if (!/\w/.test(text[at - 1] ?? ' ') && !/\w/.test(text[at + word.length] ?? ' ')) return true;
  }
  return false;
}

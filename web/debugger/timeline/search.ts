import { eventHeadline, type Captions } from './captions.js';
import { addressOf, type Series, type Timeline } from './timeline.js';

const QUERY_LENGTH_MAX = 500;
const FORM = 'Use words and field=value, or: WORDS after WORDS of the same FIELD.';

/** What is known about the events besides the timeline. */
export interface EventDetails {
  readonly captions: Captions;
  /** The message, or the fields of an observation. */
  contentsOf(event: number): unknown;
  /** The lines of a process's step. */
  linesOf?(event: number): readonly string[];
  /** What an actor's handler did and changed. */
  effectsOf?(event: number): unknown;
}

type Matcher = (event: number) => boolean;

/**
 * Returns the events that match a query such as `took after expired of the same job`, in order. All terms must match. A
 * word matches part of a type, or the start of any word that is shown for the event, in upper or lower case.
 * `field=value` matches at any depth of the payload.
 * @throws SyntaxError with a description of the query syntax.
 */
export function search(timeline: Timeline, query: string, details: EventDetails): number[] {
  if (query.length > QUERY_LENGTH_MAX)
    throw new SyntaxError(`A query must be at most ${QUERY_LENGTH_MAX} characters long.`);
  const words = query.replaceAll('`', '').trim().split(/\s+/).join(' ');
  const [events = '', same] = words.split(/ (?:of the )?same /);
  const [later = '', earlier, ...more] = events.split(/(?:^| )after(?: |$)/);
  if (later === '' || earlier === '' || more.length > 0 || (same !== undefined && earlier === undefined))
    throw new SyntaxError(FORM);
  const matcherOf = (terms: string): Matcher => {
    const matchers = terms.split(' ').map((term) => termMatcher(timeline, term, details, earlier !== undefined));
    return (event) => matchers.every((matches) => matches(event));
  };
  const isLater = matcherOf(later);
  const isEarlier = earlier === undefined ? undefined : matcherOf(earlier);
  const shared = same?.split(/,? and |, ?| /) ?? [];
  const keyOf = (event: number): string | undefined => {
    const { lane } = timeline.series[timeline.seriesIndex[event]!]!;
    const values = shared.map((field) => (field === 'node' ? lane : valuesOf(details.contentsOf(event), field)[0]));
    return values.includes(undefined) ? undefined : JSON.stringify(values);
  };
  const seen = new Set<string>();
  const found: number[] = [];
  for (let event = 0; event < timeline.atUs.length; event++) {
    if (isLater(event) && (isEarlier === undefined || seen.has(keyOf(event) ?? ''))) found.push(event);
    const key = isEarlier?.(event) === true ? keyOf(event) : undefined;
    if (key !== undefined) seen.add(key);
  }
  return found;
}

/**
 * A word that names a node, actor or type finds the events that it describes, and not also the steps that caused them.
 * In a sequence it finds only the events of that name, so that a mere mention does not count as an earlier event.
 */
function termMatcher(timeline: Timeline, term: string, details: EventDetails, isInSequence: boolean): Matcher {
  const bare = term.replace(/^["'({[]+|["')}\],;:.]+$/g, '') || term;
  if (timeline.lanes.includes(/^(.*):\d+$/.exec(bare)?.[1] ?? ''))
    return (event) => addressOf(timeline, event) === bare;
  const word = bare.toLowerCase();
  const pattern = patternOf(word);
  const isIn = (value: unknown): boolean => mentions(value, pattern, new Set());
  const isInEvent: Matcher = (event) =>
    isIn([eventHeadline(timeline, event), details.linesOf?.(event), details.contentsOf(event)]);
  const isNamed = timeline.series.map((series) => names(word, series, timeline.lanes[series.lane] ?? ''));
  if (isNamed.includes(true))
    return (event) => isNamed[timeline.seriesIndex[event]!] === true || (!isInSequence && isInEvent(event));
  const [, field, text = ''] = /^([^=]+)=(.*)$/.exec(term) ?? [];
  if (field === undefined)
    return (event) => isInEvent(event) || isIn(details.captions.get(event)) || isIn(details.effectsOf?.(event));
  const isValue = (value: unknown): boolean =>
    [value, JSON.stringify(value)].some((one) => typeof one === 'string' && one.toLowerCase() === text.toLowerCase());
  // A process's step shows a request's body as a string of JSON.
  const inJson = new RegExp(String.raw`"${RegExp.escape(field)}":\s*"?${RegExp.escape(text)}"?\s*[,}]`, 'iu');
  return (event) =>
    valuesOf(details.contentsOf(event), field).some(isValue) ||
    mentions(details.linesOf?.(event), inJson, new Set()) ||
    (!isInSequence && isIn([details.linesOf?.(event), details.captions.get(event)]));
}

/** A type matches with or without its hyphens, because the signal `ask-timed-out` has the handler `askTimedOut`. */
function names(word: string, { kind, actor, type, reason }: Series, node: string): boolean {
  const isOfType = [type, type.replaceAll('-', '')].some((name) => name.toLowerCase().includes(word));
  return isOfType || [kind, node, actor, `${node}/${actor}`, reason].some((name) => name.toLowerCase() === word);
}

/** Matches at the start of a word. A number must match to its end, so that `t6` does not find `t60`. */
function patternOf(word: string): RegExp {
  const start = /^[\p{L}\d]/u.test(word) ? String.raw`(?<![\p{L}\d])` : '';
  const end = /\d$/.test(word) ? String.raw`(?!\d)` : '';
  return new RegExp(start + RegExp.escape(word) + end, 'iu');
}

/** Whether a value has the pattern in a primitive or in the name of a field, at any depth. */
function mentions(value: unknown, pattern: RegExp, seen: Set<object>): boolean {
  if (typeof value !== 'object' || value === null) return value !== undefined && pattern.test(String(value));
  if (ArrayBuffer.isView(value) || seen.has(value)) return false;
  seen.add(value);
  const parts: readonly unknown[] =
    Symbol.iterator in value ? [...(value as Iterable<unknown>)] : Object.entries(value);
  return parts.some((part) => mentions(part, pattern, seen));
}

/** The values of all fields named `field`. */
function valuesOf(contents: unknown, field: string): readonly unknown[] {
  if (typeof contents !== 'object' || contents === null || ArrayBuffer.isView(contents)) return [];
  if (Object.hasOwn(contents, field)) return [Reflect.get(contents, field)];
  return Object.values(contents).flatMap((value: unknown) => valuesOf(value, field));
}

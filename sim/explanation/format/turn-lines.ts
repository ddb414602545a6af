import { nodeOf } from '../../../runtime/actor/address.js';
import { RAFT_ENTRY, type AppliedCommand } from '../../../runtime/actor/observation.js';
import { topItems, kindOfPlace, relevanceOf } from '../story/relevance.js';
import { cut, shortValue } from './short-value.js';
import type { StateChange } from '../state/state-changes.js';
import type { StateRead } from '../state/state-reads.js';
import type { ContextCall, ContextInput, Story, TurnEvent, Twin } from '../story/story-event.js';
import { findSubjects, type Subjects } from '../../properties/subjects.js';
import { actorAddressOf, type Sent } from '../capture/turn.js';
import { stepHeadline, stepLines, stepSummary } from '../process/step-lines.js';

/**
 * How much detail to print for one handler call, by importance: the call that violated the property, a direct cause of
 * the violation (`key`), or any other. `contents` is the maximum number of characters per message. The other numbers
 * are maximum item counts.
 */
const ROOM = Object.freeze({
  violating: { contents: 500, observations: 4, inputs: 6, reads: 22, changes: 8, sends: 3, calls: 4 },
  key: { contents: 380, observations: 3, inputs: 4, reads: 12, changes: 5, sends: 2, calls: 3 },
  other: { contents: 170, observations: 2, inputs: 2, reads: 0, changes: 3, sends: 1, calls: 3 },
});
type Room = (typeof ROOM)['key'];
const PROCESS_ROOM = Object.freeze({ key: { lines: 12, details: 6 }, other: { lines: 4, details: 3 } });

/** `handlerScenario` emits this observation in every step of a handler, only to trigger faults. */
const HANDLER_STEP = 'handler-step';

const VALUE_MAX = 60;
const RELEVANT_VALUE_MAX = 140;
const CALL_IN_ONE_LINE_MAX = 60;
const DIFFERENCES_MAX = 3;
const LEAST_FIELD = 40;

/**
 * Formats the actor turns that led to a violation. If a turn has too many details to print, those related to the
 * violation take priority.
 */
export class TurnWriter {
  private readonly subjects: Subjects;
  private readonly turns: readonly TurnEvent[];
  /**
   * The state paths that matter most. Either a handler read them while directly causing the violation, or the property
   * read them at the end of the run.
   */
  private readonly read: ReadonlySet<string>;
  private readonly changed: ReadonlySet<string>;

  constructor({ subjects, events, heldAtEnd = [] }: Story) {
    this.subjects = subjects;
    this.turns = events.filter((event) => event.kind === 'turn');
    this.read = new Set([...heldAtEnd, ...this.turns.flatMap(({ reads = [] }) => reads)].map(({ path }) => path));
    this.changed = new Set(this.turns.flatMap(({ changes = [] }) => changes).map(({ path }) => path));
  }

  lines(event: TurnEvent): readonly string[] {
    const { turn, changes, sinceLastIncarnation, twin } = event;
    const room = roomOf(event);
    if (event.process !== undefined) {
      const details = stepLines(event.process, room === ROOM.other ? PROCESS_ROOM.other : PROCESS_ROOM.key);
      return [stepHeadline(event.process), ...details, ...this.observations(event, room), ...noteLines(event)];
    }
    if (event.commands !== undefined) return this.commandLines(event, event.commands);
    const parts = [
      ['reads', [...this.inputs(event, room), this.reads(event, room)].join(' ').trimEnd()],
      sinceLastIncarnation === undefined
        ? ['changes', changes?.length === 0 && turn.isDone ? 'nothing' : this.changes(changes ?? [], room.changes)]
        : ['state compared with before its restart:', this.changes(sinceLastIncarnation, 2 * room.changes)],
      ['calls', this.calls(event, room)],
      ['sends', this.sends(event, room)],
      [`state compared with step ${twin?.step}:`, this.changes(twin?.differences ?? [], room.changes)],
    ];
    return [
      `${actorAddressOf(turn)} ${this.handled(event, room)}`,
      ...noteLines(event),
      ...this.observations(event, room),
      ...parts.filter(([, text]) => text !== '').map((part) => part.join(' ')),
      ...(turn.isDone ? [] : ['throws']),
    ];
  }

  /** Summarises a turn in one line: what the actor observed, or else what it handled. */
  headline(event: TurnEvent): string {
    const room = roomOf(event);
    const observed = this.observations(event, room).join('; ');
    if (event.process !== undefined) return [stepSummary(event.process), ...this.observations(event, room)].join('; ');
    if (event.commands !== undefined) return this.commandLines(event, event.commands)[0] ?? '';
    if (event.note !== undefined) return event.note;
    return `${actorAddressOf(event.turn)} ${observed === '' ? this.handled(event, room) : observed}`;
  }

  /** Formats a message or observation. Short fields are shown in full, and long fields share the remaining space. */
  contents({ type, ...fields }: { readonly type: string }, lengthMax = ROOM.other.contents): string {
    const entries = Object.entries(fields).filter(([name]) => name !== RAFT_ENTRY);
    const lengths = entries.map(([name, value]) => name.length + 2 + this.value(value, lengthMax).length);
    const short = lengths.filter((length) => length <= LEAST_FIELD);
    const left = short.reduce((rest, length) => rest - length, lengthMax);
    const share = Math.max(LEAST_FIELD, Math.floor(left / Math.max(1, lengths.length - short.length)));
    return cut(
      [type, ...entries.map(([name, value]) => `${name}=${this.value(value, share)}`)].join(' '),
      2 * lengthMax,
    );
  }

  value(value: unknown, lengthMax = VALUE_MAX): string {
    return value === undefined ? 'nothing' : shortValue(value, lengthMax, (part) => this.said(part) > 0);
  }

  /** Shows a replica's turn in the user's terms: the commands, and the changes of the machine's own state. */
  private commandLines(event: TurnEvent, commands: readonly AppliedCommand[]): readonly string[] {
    const { turn, twin, evidence = [] } = event;
    const calls = commands.flatMap(({ name, input, outcome, index }) => {
      const result =
        'thrown' in outcome
          ? `throws ${this.value(outcome.thrown, RELEVANT_VALUE_MAX)}`
          : `returns ${this.value(outcome.returned, RELEVANT_VALUE_MAX)}`;
      const call = `${name}(${input === undefined ? '' : this.value(input, ROOM.other.contents)})`;
      const parts = [`applies ${call}`, `at log index ${index}, which ${result}`];
      // Long lines are cut, and the result must not be lost.
      return call.length > CALL_IN_ONE_LINE_MAX ? parts : parts.join(' ');
    });
    const prefix = `${commands[0]?.statePath}.`;
    const own = event.changes?.flatMap((change) =>
      change.path.startsWith(prefix) ? { ...change, path: change.path.slice(prefix.length) } : [],
    );
    return [
      `${actorAddressOf(turn)} ${calls[0]}`,
      ...calls.slice(1),
      ...(own === undefined ? [] : [`changes ${this.changes(own, ROOM.violating.changes) || 'nothing'}`]),
      ...(twin === undefined ? [] : this.divergenceLines(twin)),
      ...evidence.map((one) => `observes ${this.contents(one, ROOM.key.contents)}`),
    ];
  }

  private divergenceLines({ step, differences }: Twin): readonly string[] {
    const other = step.slice(0, step.lastIndexOf(':'));
    return differences.slice(0, DIFFERENCES_MAX).map(({ path, before, after }) => {
      const [here, there] = [after, before].map((value) => this.value(value, RELEVANT_VALUE_MAX));
      return `now differs from ${other}: ${path} is ${here} here and ${there} there`;
    });
  }

  private handled({ turn, signalled = [], repeats }: TurnEvent, room: Room): string {
    const { kind, type, from, message, cause } = turn;
    const again = repeats === undefined ? '' : ` (repeated ${repeats} times near the end of the run)`;
    if (message === undefined) {
      const received = [type, ...signalled.map((value) => this.value(value, room.contents))].join(' ');
      return type === 'start' ? 'starts' : `handles signal: ${received}${again}`;
    }
    const how = kind === 'timer' ? 'handles timer' : `receives from ${from}${cause === '' ? '' : ` (${cause})`}`;
    return `${how}: ${this.contents(message, room.contents)}${again}`;
  }

  private observations({ observations: all, evidence = [] }: TurnEvent, room: Room): readonly string[] {
    const observations = all.filter(({ type }) => type !== HANDLER_STEP);
    const worthOf = (one: (typeof observations)[number]): number => this.said(one) + (evidence.includes(one) ? 10 : 0);
    const shown = topItems(observations, room.observations, worthOf, ({ type }) => type);
    const lines = shown.map((one) => `observes ${this.contents(one, worthOf(one) > 0 ? room.contents : VALUE_MAX)}`);
    return lines.map((line, place) =>
      place === lines.length - 1 ? listed([line], observations.length - shown.length) : line,
    );
  }

  /**
   * Formats the values that a handler got from its context, such as clock readings and random numbers. Clock readings
   * come first. Most values are omitted unless the event directly caused the violation. The exceptions are fault points
   * that fired, and clock readings at least 1 ms away from the simulator's time.
   */
  private inputs({ inputs = [], atUs, changes = [] }: TurnEvent, room: Room): readonly string[] {
    const isClock = ({ call }: ContextInput): boolean => call === 'nowMs()' || call === 'wallMs()';
    const isSurprising = (input: ContextInput): boolean =>
      input.call.startsWith('faultPoint(') ||
      (isClock(input) && changes.length > 0 && Math.abs(Number(input.value) - atUs / 1000) >= 1);
    const shown = room === ROOM.other ? inputs.filter(isSurprising) : inputs;
    return shown
      .toSorted((a, b) => Number(isClock(b)) - Number(isClock(a)))
      .slice(0, room.inputs)
      .map(({ call, value }) => `${call}=${this.value(value)}`);
  }

  /** Formats the state that a handler read, grouping the fields of each object: `progress.n2{match=7 next=8}`. */
  private reads({ reads = [], changes = [] }: TurnEvent, room: Room): string {
    const changed = new Set(changes.map(({ path }) => path));
    const worthOf = ({ path, value }: StateRead): number =>
      this.worthOf(path, [value]) + (this.changed.has(path) ? 1 : 0) - (value === undefined ? 0.5 : 0);
    const byOwner = new Map<string, string[]>();
    for (const { path, value } of topItems(
      reads.filter((read) => !changed.has(read.path)),
      room.reads,
      worthOf,
      kindOfPlace,
    )) {
      const dot = path.lastIndexOf('.');
      const owner = path.slice(0, Math.max(0, dot));
      byOwner.set(owner, [...(byOwner.get(owner) ?? []), `${path.slice(dot + 1)}=${this.value(value)}`]);
    }
    const texts = [...byOwner].map(([owner, fields]) =>
      owner === '' ? fields.join(' ') : fields.length === 1 ? `${owner}.${fields[0]}` : `${owner}{${fields.join(' ')}}`,
    );
    return texts.join(' ');
  }

  private changes(changes: readonly StateChange[], count: number): string {
    const worthOf = ({ path, before, after }: StateChange): number =>
      this.worthOf(path, [before, after]) + (this.read.has(path) ? 1 : 0) + (isFalling(before, after) ? 1 : 0);
    const shown = topItems(changes, count, worthOf, kindOfPlace).toSorted((a, b) => worthOf(b) - worthOf(a));
    const texts = shown.map(({ path, before, after }) => {
      const lengthMax = this.said(path) > 0 ? RELEVANT_VALUE_MAX : VALUE_MAX;
      return `${path}: ${this.value(before)} -> ${this.value(after, lengthMax)}`;
    });
    return listed(texts, changes.length - shown.length);
  }

  private calls({ calls = [] }: TurnEvent, room: Room): string {
    const notable = calls.filter(
      ({ method, args }) => room !== ROOM.other || !method.endsWith('Timer') || this.said(args) > 0,
    );
    const shown = topItems(
      notable,
      room.calls,
      ({ method, args }) => relevanceOf(this.subjects, method, args) + (method.endsWith('Timer') ? 0 : 1),
      ({ method }) => method,
    );
    const textOf = ({ method, args }: ContextCall): string =>
      `${method}(${args
        .slice(0, 2)
        .map((value) => this.value(value))
        .join(', ')})`;
    return listed(shown.map(textOf), notable.length - shown.length);
  }

  /**
   * Formats the messages that a handler sent. If the receipt of a message is printed as an event of its own, the
   * message's fields are not repeated here.
   */
  private sends({ turn, sentEarly = [], sentToDownNodes = [] }: TurnEvent, room: Room): string {
    const arrivals = this.turns.filter(
      (other) => other.turn.cause === turn.step && (other.isKey === true || room === ROOM.other),
    );
    const arrives = ({ to, message }: Sent): boolean =>
      arrivals.some((other) => actorAddressOf(other.turn) === to && other.turn.type === message.type);
    const isEarly = ({ message }: Sent): boolean => sentEarly.includes(message.type);
    const isLost = ({ to, message }: Sent): boolean =>
      sentToDownNodes.some((lost) => lost.to === to && lost.message.type === message.type);
    const notable = turn.sent.filter((one) => room !== ROOM.other || !arrives(one) || isEarly(one));
    const worthOf = (one: Sent): number => this.said(one.message) + (arrives(one) || isLost(one) ? 1 : 0);
    const shown = topItems(notable, room.sends, worthOf, ({ message }) => message.type);
    const texts = shown.map((one, place) => {
      const isKnown =
        arrives(one) ||
        shown.slice(0, place).some(({ message }) => this.contents(message) === this.contents(one.message));
      const what = isKnown
        ? one.message.type
        : this.contents(one.message, this.said(one.message) > 0 ? 2 * room.contents : ROOM.other.contents);
      const lost = isLost(one) ? ` (lost because ${nodeOf(one.to)} was down)` : '';
      return `to ${one.to}${isEarly(one) ? ' without waiting for its disk' : ''}${lost}: ${what}`;
    });
    return listed(texts, notable.length - shown.length);
  }

  /**
   * Scores how interesting a state path is. Deeply nested paths score less, because they are more often bookkeeping.
   */
  private worthOf(path: string, values: readonly unknown[]): number {
    return relevanceOf(this.subjects, path, values) - path.split('.').length / 4;
  }

  private said(value: unknown): number {
    return findSubjects(value, this.subjects.named).size;
  }
}

/** Most numbers in a protocol only increase, so a decrease is worth showing. */
function isFalling(before: unknown, after: unknown): boolean {
  return typeof before === 'number' && typeof after === 'number' && after < before;
}

function noteLines({ note }: TurnEvent): readonly string[] {
  return note === undefined ? [] : [`note: ${note}`];
}

function listed(texts: readonly string[], left: number): string {
  return [...texts, ...(left > 0 ? [`and ${left} more`] : [])].join('; ');
}

function roomOf({ isViolation, isKey }: TurnEvent): Room {
  return isViolation ? ROOM.violating : isKey === true ? ROOM.key : ROOM.other;
}

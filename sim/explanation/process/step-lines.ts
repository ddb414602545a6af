import type { RanLine } from '../../world/host/machine.js';
import { describeWait } from '../database/statement.js';
import { cut } from '../format/short-value.js';
import type { ProcessDetails, Story } from '../story/story-event.js';
import type { Note } from './process-steps.js';
import type { Transfer } from './traffic.js';

const SUMMARY_EFFECTS_MAX = 3;
const PRINTED_LENGTH_MAX = 300;
const SAME_VALUES_MAX = 3;
const PACKAGE_LINE = '  in ';

/** The most source lines and other details that are printed for a step. */
export interface StepRoom {
  readonly lines: number;
  readonly details: number;
}

/** Says why a process ran: for a message, to continue earlier work, or for another callback. */
export function stepHeadline({ node, cause, lines, received, sent, request }: ProcessDetails): string {
  const [first] = received;
  if (first !== undefined) return `${node} ${describeReceived(first)}`;
  if (sent.length > 0 && sent.every(({ session, to }) => session?.startsWith(`${to}#`))) return `${node} replies`;
  if (cause === 'start') return `${node} starts its process`;
  const [line] = lines;
  if (line?.resumes !== true || line.continues === undefined) return cause === '' ? node : `${node} handles ${cause}`;
  return `${node} continues ${node}:${line.continues}${request === undefined ? '' : ` (${request})`} after ${cause}`;
}

export function stepSummary(step: ProcessDetails): string {
  const place = step.lines.slice(0, 1).map((line) => `runs ${line.place}`);
  const notes = step.notes.filter(({ kind }) => kind !== 'stdout' && kind !== 'stderr' && kind !== 'split');
  const effects = [...notes.map(describeNote), ...step.sent.map(describeSent)];
  return [stepHeadline(step), ...place, ...effects.slice(0, SUMMARY_EFFECTS_MAX)].join('; ');
}

/** Formats what a process did in a step, without the headline. */
export function stepLines(step: ProcessDetails, room: StepRoom): readonly string[] {
  const { received, sent, notes, overlaps } = step;
  const waiting = overlaps?.waiting;
  const inputs = notes.filter(
    ({ kind, causedBy }) => kind === 'loss' || kind === 'disconnect' || causedBy !== undefined,
  );
  const splits = received
    .flatMap((transfer) => transfer.splits ?? [])
    .map(({ text }) => `it arrived in chunks, split ${text}`);
  // A package's way to send is only of interest if none of the user's lines asked for it.
  const sentBy = step.lines.length === 0 && sent[0]?.session === undefined ? step.sentBy : [];
  // Drivers and pools set a timer for nearly every statement.
  const usesDatabase = [...received, ...sent].some(({ session }) => session !== undefined);
  const isDriverCall = ({ kind, paths }: Note): boolean => usesDatabase && kind === 'package' && paths?.length === 0;
  const outputs = notes.filter((note) => !inputs.includes(note) && !isDriverCall(note));
  const describe = (note: Note): string => withPackageLines(describeNote(note), note.packageLines);
  const effects = [
    ...outputs.filter(({ kind }) => kind !== 'close').map(describe),
    ...sent.map((transfer, index) => withPackageLines(describeSent(transfer), index === 0 ? sentBy : [])),
    ...outputs.filter(({ kind }) => kind === 'close').map(describe),
  ];
  return [
    ...splits.slice(-room.details),
    ...shortened(received.slice(1).map(describeReceived), room.details),
    ...received.flatMap(({ statement }) => (statement?.wait === undefined ? [] : describeWait(statement.wait))),
    ...(waiting === undefined ? [] : [`while ${waiting.step} is still waiting at ${waiting.place}`]),
    ...shortened(inputs.map(describeNote), room.details),
    ...sourceLines(step, room.lines),
    ...withoutRepeatedCode(shortened(effects, room.details).flatMap((text) => text.split('\n'))),
    ...(step.delay === undefined ? [] : [`${step.delay.what} takes ${step.delay.extraMs} ms longer than usual`]),
  ];
}

/** Points out two overlapping runs of the same code that got the same values, as they do in a lost update. */
export function raceRemark({ events, cause }: Story): string | undefined {
  if (cause !== undefined && cause.kind !== 'unknown') return undefined;
  const overlaps = events.flatMap((event) => (event.kind === 'turn' && event.process?.overlaps) || []);
  const values = overlaps.flatMap(({ sameValues }) => sameValues).map(({ place, value }) => `${value} at ${place}`);
  if (values.length === 0) return undefined;
  const { first, second } = overlaps[0]!;
  const both = [...new Set(values)].slice(0, SAME_VALUES_MAX).join(', and ');
  return `Possible race: ${second} started before the work of ${first} had finished. Both got ${both}.`;
}

function withPackageLines(text: string, lines: readonly RanLine[] = []): string {
  const rows = lines.map(
    ({ place, source }) => `${PACKAGE_LINE}${place.replace(/^.*node_modules[\\/]/, '')}  ${printable(source)}`,
  );
  return [text, ...rows].join('\n');
}

/** One call of a package often has several effects. Its lines are shown with the first. */
function withoutRepeatedCode(rows: readonly string[]): readonly string[] {
  return rows.filter((row, index) => !row.startsWith(PACKAGE_LINE) || rows.indexOf(row) === index);
}

/** Test runners print explanations too, and they pass escape codes on to the terminal. */
export function printable(text: string): string {
  return text.replaceAll(/[^\P{Cc}\n\t]/gu, (code) => `\\u${code.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function describeReceived({ from, text, statement }: Transfer): string {
  if (statement !== undefined)
    return `receives from ${statement.session}${statement.caller ? ` (${statement.caller.place})` : ''}: ${text}`;
  return `receives from ${from}: ${text}`;
}

function describeSent({ to, text, receivedAt }: Transfer): string {
  return `sends to ${to}${receivedAt === undefined ? ' (not received)' : ''}: ${text}`;
}

function describeNote({ kind, text: raw }: Note): string {
  const text = printable(raw);
  if (kind === 'loss') return `lost in the crash: ${text}`;
  if (kind !== 'stdout' && kind !== 'stderr') return text;
  const [first = '', ...rest] = text.split('\n');
  const more = rest.length === 0 ? '' : ` (and ${rest.length} more ${rest.length === 1 ? 'line' : 'lines'})`;
  return `prints${kind === 'stderr' ? ' to stderr' : ''}: ${cut(first, PRINTED_LENGTH_MAX)}${more}`;
}

/** Says what happened on a line besides running it. Returns '' if nothing did. */
export function lineOutcome({ value, waits, resumes }: RanLine): string {
  const outcomes = [resumes && 'resumes', value !== undefined && `→ ${value}`].filter(Boolean).join(' ');
  return waits === true ? `${outcomes}${outcomes === '' ? '' : ', '}waits` : outcomes;
}

function sourceLines({ lines, overlaps }: ProcessDetails, count: number): readonly string[] {
  const width = Math.max(...lines.map(({ place }) => place.length));
  const texts = lines.map((line) => {
    const same = overlaps?.sameValues.find(({ place, value }) => place === line.place && value === line.value);
    const outcome = `${lineOutcome(line)}${same === undefined ? '' : ` (the same as in ${same.step})`}`;
    return `${line.place.padEnd(width)}  ${line.source}${outcome === '' ? '' : `  // ${outcome}`}`;
  });
  return shortened(texts, count);
}

/** Keeps the first texts and, because they are nearer to the outcome, more of the last ones. */
function shortened(texts: readonly string[], count: number): readonly string[] {
  if (texts.length <= count + 1) return texts;
  const head = Math.floor(count / 3);
  return [...texts.slice(0, head), `… ${texts.length - count} more lines`, ...texts.slice(head - count)];
}

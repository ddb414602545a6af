// Describes the interruptions that `interruptions.ts` has proven, as in "B ran while A waited at api.js:14".
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { processStepsOf } from '../../explanation/process/process-steps.js';
import { cut } from '../../explanation/format/short-value.js';
import type { Access, Work } from '../access/access.js';
import { conflicts, isWrite } from '../access/conflicts.js';
import type { IoCall } from '../search/io-calls.js';
import type { Interruption, InterruptionProof } from './interruptions.js';
import { verbOf, withoutFolder, type Table } from './table.js';

const SOURCE_LENGTH_MAX = 120;
/** How many calls the table shows of each request, besides the held ones. */
const CALLS_PER_REQUEST = 3;

/** For example `B ran while A waited for fs.writeFile /tmp/tokens.json (api.js:14)`. */
export function describeInterruptions({ interruptions }: InterruptionProof, table: Table): string {
  const describe = ({ held, meanwhile }: Interruption): string => {
    table.mark(held);
    const place = held.caller === undefined ? '' : ` (${withoutFolder(held.caller.place)})`;
    const waiter = table.nameOf(held.work);
    const others = meanwhile.map((work) => table.nameOf(work)).join(' and ');
    return `${others} ran while ${waiter} waited for ${isIoCall(held) ? held.text : `its ${verbOf(held)}`}${place}`;
  };
  return interruptions.map(describe).join(', and then ');
}

/** Says what the controls have shown, and quotes the `await` of each I/O call. */
export function describeNeededWaits({ interruptions }: InterruptionProof, table: Table): readonly string[] {
  const waiters = [...new Set(interruptions.map(({ held }) => table.nameOf(held.work)))].join(' or ');
  const awaits = interruptions.flatMap(({ held }) => {
    const [frame, ...callers] = isIoCall(held) ? held.frames : [];
    if (frame === undefined) return [];
    const path =
      callers.length === 0 ? '' : ` (called from ${callers.map(({ place }) => withoutFolder(place)).join(', ')})`;
    return `${table.nameOf(held.work)} waits at ${frame.place}${path}: ${cut(frame.source, SOURCE_LENGTH_MAX)}`;
  });
  return [...awaits, `The failure goes away if ${waiters} waits just as long, but no other request runs meanwhile.`];
}

/**
 * Shows the I/O calls that probably matter: those that a request did not make when the requests ran one at a time or that got
 * another reply then, and the writes that conflict with one of these.
 */
export function addCalls({ log, interruptions }: InterruptionProof, serial: readonly Access[], table: Table): void {
  const usualReplies = new Map(serial.map(({ id, reply }) => [id, reply?.text]));
  const calls = log.accesses.filter((one) => isIoCall(one) && !one.isLaterStep);
  const held = interruptions.map((one) => one.held);
  const unusual = calls.filter(({ id, reply }) => usualReplies.get(id) !== reply?.text);
  const related = calls.filter((one) => [...held, ...unusual].some((other) => isRelated(one, other)));
  const isShown = (one: Access): boolean => held.some((other) => isSameOperation(one, other));
  const ofWork = ({ id }: Work): Access[] =>
    [...new Set([...related.filter(isWrite), ...related, ...unusual])]
      .filter((one) => one.work.id === id && !isShown(one))
      .slice(0, CALLS_PER_REQUEST);
  table.add(...table.works.flatMap(ofWork));
}

/** Whether a narrated run was interrupted at an `await` of this call: its node ran other code of the application meanwhile. */
export function wasInterruptedAt(held: Access, narration: readonly ObservedRecord[]): boolean {
  const place = isIoCall(held) ? held.frames.find(({ source }) => /\bawait\b/.test(source))?.place : undefined;
  /** By node: the last step that ran any of the application's lines. */
  const latest = new Map<string, string>();
  for (const { node, step, lines } of processStepsOf(narration).values()) {
    const resumed = lines.filter((line) => line.resumes === true && line.place === place);
    if (resumed.some(({ continues }) => continues !== undefined && latest.get(node) !== `${node}:${continues}`))
      return true;
    if (lines.length > 0) latest.set(node, step);
  }
  return false;
}

function isRelated(one: Access, other: Access): boolean {
  return conflicts(one, other) && one.touches.some(({ name }) => other.touches.some((touch) => touch.name === name));
}

function isSameOperation(one: Access, other: Access): boolean {
  return one === other || (isIoCall(other) && other.isLaterStep && one.connection === other.connection);
}

function isIoCall(access: Access): access is IoCall {
  return 'frames' in access;
}

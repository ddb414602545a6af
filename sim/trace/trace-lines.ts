import type { PlannedFault } from '../faults/plan.js';
import type { TraceRecord } from '../run.js';
import { stepOf, timeOfUs } from './first-difference.js';

/** One trace record, formatted for display. */
export interface TraceLine {
  readonly atMs: string;
  /** `node:step`, or '' for a fault. */
  readonly step: string;
  readonly kind: TraceRecord['kind'];
  readonly text: string;
}

const VALUE_MAX = 100;

export function traceLine(record: TraceRecord): TraceLine {
  return { atMs: formatMs(timeOfUs(record)), step: stepOf(record), kind: record.kind, text: describe(record) };
}

function describe(record: TraceRecord): string {
  switch (record.kind) {
    case 'observation': {
      const { type, ...fields } = record.record.observation;
      const where = record.record.actor === '' ? '' : `${record.record.actor}: `;
      return `${where}${type} ${describeFields(fields)}`.trimEnd();
    }
    case 'delivery': {
      const tookMs = formatMs(record.atUs - record.sentAtUs);
      return `${record.type} from ${record.from} to ${record.to} (took ${tookMs} ms)`;
    }
    case 'lost':
      return `${record.type} from ${record.from} to ${record.to} is dropped by ${record.by}`;
    case 'step':
      return record.what;
    case 'fault':
      return `${record.what === 'do' ? 'starts' : 'ends'}: ${record.name} (${record.fault})`;
  }
}

function describeFields(fields: Readonly<Record<string, unknown>>): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${describeValue(value)}`)
    .join(' ');
}

function describeValue(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.length > VALUE_MAX ? `${text.slice(0, VALUE_MAX)}…` : text;
}

/** Formats as milliseconds with three decimals, because virtual time is in microseconds. */
export function formatMs(us: number): string {
  return (us / 1000).toFixed(3);
}

/** The records of a step, plus up to `before` records before it and `after` records after it. */
export function aroundStep(
  trace: readonly TraceRecord[],
  step: string,
  before: number,
  after: number,
): readonly TraceRecord[] {
  // Skip `lost` records when looking for the end of the step. They can carry the sending step's number but appear much
  // later in the trace.
  const last = trace.findLastIndex((record) => record.kind !== 'lost' && stepOf(record) === step);
  if (last < 0) return trace.slice(-before);
  let first = last;
  while (first > 0 && stepOf(trace[first - 1]!) === step) first--;
  return trace.slice(Math.max(0, first - before), last + 1 + after);
}

/**
 * Describes the target of a planned fault.
 * @param triggeredBy The node whose event started the fault. If it is unknown, the text names the event instead.
 */
export function describeTarget({ fault, target, at }: PlannedFault, triggeredBy = describeTriggeringNode(at)): string {
  switch (target.kind) {
    case 'node':
      return target.node;
    case 'observer':
      return target.others === undefined ? triggeredBy : `the links between ${triggeredBy} and the other servers`;
    case 'links':
      return `${target.from.join(', ')} ${fault === 'partition' ? '<->' : '->'} ${target.to.join(', ')}`;
    case 'all':
      return 'all';
  }
}

function describeTriggeringNode(at: PlannedFault['at']): string {
  if ('ms' in at) return 'no node';
  if ('on' in at) return at.node ?? `the node that observes ${at.on} no. ${at.occurrence}`;
  const [node, verb] = at.when === 'delivered' ? [at.to, 'receives'] : [at.from, 'sends'];
  return node ?? `the node that ${verb} ${at.onMessage} no. ${at.occurrence}`;
}

export function describeMoment({ at }: PlannedFault): string {
  if ('ms' in at) return `${at.ms} ms`;
  if ('on' in at)
    return `${at.on}${at.subject === undefined ? '' : ` ${at.subject}`} no. ${at.occurrence}${at.node === undefined ? '' : ` of ${at.node}`}`;
  const { onMessage, occurrence, from, to, when = 'sent' } = at;
  const link = `${from === undefined ? '' : ` from ${from}`}${to === undefined ? '' : ` to ${to}`}`;
  return `message ${onMessage} no. ${occurrence} ${when}${link}`;
}

import { actorPathOf, nodeOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { Observation, ObservedRecord } from '../../../runtime/actor/observation.js';
import { AccessRecorder } from '../../races/access/recorder.js';
import { hostsOf } from '../../races/access/wire/exchange.js';
import type { RunResult } from '../../run.js';
import type { RanLine } from '../../world/host/machine.js';
import { Traffic, type Transfer } from './traffic.js';
import { oneLine } from './wire-text.js';

export interface ProcessStep {
  readonly step: StepAddress;
  readonly node: NodeId;
  readonly atUs: number;
  /** Why the process was called, such as `setTimeout(100)`. Empty if only the operating system did something. */
  cause: string;
  readonly lines: RanLine[];
  readonly received: Transfer[];
  readonly sent: Transfer[];
  /** Everything else that it did, in order. */
  readonly notes: Note[];
  /** The slowest of the operations that it started, if that took longer than usual. */
  delay?: { readonly what: string; readonly extraMs: number };
  /** The lines of packages that made its first write to a socket. */
  sentBy?: readonly RanLine[] | undefined;
}

export interface Note {
  /** A `loss` is something that a crash took from the disk. It is noted at the first step that uses a file again. */
  readonly kind: 'stdout' | 'stderr' | 'socket' | 'close' | 'disconnect' | 'file' | 'loss' | 'package' | 'split';
  /** Console output can have several lines. */
  readonly text: string;
  /** The files that a `file` or `loss` note is about. */
  readonly paths?: readonly string[];
  /** The lines of packages that did it. */
  readonly packageLines?: readonly RanLine[] | undefined;
  /** The step that closed the other end of the connection, or that started the call. */
  readonly causedBy?: StepAddress | undefined;
}

/** The steps of all processes in a run. A step in which a process did nothing to show is left out. */
export type ProcessSteps = ReadonlyMap<StepAddress, ProcessStep>;

/** Whether a traced run has steps of an actor that is named like a process. If so, repeat the run with `narrate`. */
export function hasProcessSteps({ trace = [] }: RunResult): boolean {
  return trace.some((record) => record.kind === 'step' && record.what.startsWith(`${PROCESS_ACTOR}: `));
}

export function nodesWithProcess(narration: readonly ObservedRecord[]): ReadonlySet<NodeId> {
  return new Set(
    narration.filter(({ observation }) => observation.type === 'process-callback').map(({ node }) => node),
  );
}

/** Processes exchange nothing but TCP segments. */
export function isBetweenProcesses(
  { from, to }: { from: AnyAddress; to: AnyAddress },
  nodes: ReadonlySet<NodeId>,
): boolean {
  return [from, to].every((address) => nodes.has(nodeOf(address)) && actorPathOf(address) === PROCESS_ACTOR);
}

/** Reads the records of a run that had `narrate` set. The result is in trace order. */
export function processStepsOf(narration: readonly ObservedRecord[]): ProcessSteps {
  const steps = new Map<StepAddress, ProcessStep>();
  const traffic = new Traffic();
  for (const { node, step: number, atUs, actor, observation } of narration) {
    if (actor !== PROCESS_ACTOR) continue;
    const address = `${node}:${number}`;
    const step = steps.get(address) ?? {
      step: address,
      node,
      atUs,
      cause: '',
      lines: [],
      received: [],
      sent: [],
      notes: [],
    };
    steps.set(address, step);
    if (observation.type === 'process-socket') addSocketEvent(step, observation as unknown as SocketEvent, traffic);
    else if (observation.type === 'database-wait') traffic.startWait(observation['connection'] as string);
    else if (observation.type === 'database-wait-end')
      traffic.endWait(observation['connection'] as string, observation['holder'] as string | undefined);
    else addRecord(step, observation);
  }
  for (const transfer of transfersWithCallers(traffic, narration)) {
    steps.get(transfer.sentAt)?.sent.push(transfer);
    steps.get(transfer.receivedAt ?? '')?.received.push(transfer);
    for (const { step, offset, text } of transfer.splits ?? []) {
      const what = `has read only the first ${offset} bytes of a message from ${transfer.from}, split ${text}`;
      steps.get(step)?.notes.unshift({ kind: 'split', text: what, causedBy: transfer.sentAt });
    }
  }
  return new Map(
    [...steps].filter(([, { lines, received, sent, notes }]) =>
      [lines, received, sent, notes.filter(({ kind }) => kind !== 'split')].some(({ length }) => length > 0),
    ),
  );
}

/** The user's lines that the actors of processes ran, by step. */
export function actorLinesOf(narration: readonly ObservedRecord[]): ReadonlyMap<StepAddress, readonly RanLine[]> {
  const records = narration.filter(({ observation }) => observation.type === 'actor-lines');
  return new Map(
    records.map(({ node, step, observation }) => [
      `${node}:${step}`,
      observation['lines'] as unknown as readonly RanLine[],
    ]),
  );
}

/** A timeout of the user's code that was pending when its node crashed. */
export interface LostTimer {
  readonly node: NodeId;
  /** The time of the crash. */
  readonly atUs: number;
  readonly call: string;
  readonly place: string;
  readonly setStep: number;
}

export function lostTimersOf(narration: readonly ObservedRecord[]): readonly LostTimer[] {
  return narration
    .filter(({ observation }) => observation.type === 'timer-lost')
    .map(({ node, atUs, observation }) => ({ ...(observation as unknown as LostTimer), node, atUs }));
}

/** All lines of packages that are known to have run in a step. */
export function packageLinesOf({ notes, sentBy = [] }: ProcessStep): readonly RanLine[] {
  return [...notes.flatMap(({ packageLines = [] }) => packageLines), ...sentBy];
}

function transfersWithCallers(traffic: Traffic, narration: readonly ObservedRecord[]): readonly Transfer[] {
  // Only a write to a database has an origin.
  const writes = narration.filter(
    ({ observation }) => observation.type === 'process-socket' && 'origin' in observation,
  );
  const databases = new Set(writes.map(({ observation }) => hostsOf(observation['connection'] as string).server));
  const { accesses } = new AccessRecorder(databases).take(narration, () => ({ touches: [] }));
  const callers = accesses.map(
    ({ connection, sent, offset, caller }) => [`${connection} ${sent.step} ${offset}`, caller] as const,
  );
  return traffic.transfers(databases, new Map(callers));
}

function addRecord(step: ProcessStep, record: Observation): void {
  const { notes } = step;
  const field = (name: string): string => record[name] as string;
  const origin = 'packageLines' in record && { packageLines: record['packageLines'] as unknown as readonly RanLine[] };
  switch (record.type) {
    case 'package-call':
    case 'package-result': {
      const paths = record['paths'] as readonly string[];
      const call = paths.length === 0 ? field('call') : `${field('call')}(${paths.join(', ')})`;
      if (record.type === 'package-call') notes.push({ kind: 'package', text: `calls ${call}`, paths, ...origin });
      else
        notes.push({
          kind: 'package',
          text: `${call} ${field('result')}`,
          paths,
          causedBy: `${step.node}:${field('startStep')}`,
        });
      break;
    }
    case 'process-unheard-error':
      notes.push({ kind: 'package', text: `an 'error' event on ${field('emitter')} has no listener`, ...origin });
      break;
    case 'process-slow': {
      const extraMs = Math.round(Number(record['extraUs']) / 1000);
      const what = field('kind') === 'callbacks' ? 'this callback' : field('cause');
      if (extraMs > (step.delay?.extraMs ?? 0)) step.delay = { what, extraMs };
      break;
    }
    case 'process-callback':
      step.cause ||= field('cause');
      step.lines.push(...(record['lines'] as unknown as readonly RanLine[]));
      break;
    case 'process-output':
      notes.push({
        kind: field('stream') === 'stderr' ? 'stderr' : 'stdout',
        text: field('text').replace(/\n$/, ''),
        ...origin,
      });
      break;
    case 'process-listening':
      notes.push({ kind: 'socket', text: `listens on ${field('address')}` });
      break;
    case 'file-operation': {
      const paths = 'to' in record ? [field('path'), field('to')] : [field('path')];
      notes.push({ kind: 'file', text: describeFileOperation(record as unknown as FileOperation), paths, ...origin });
      break;
    }
    case 'file-loss':
      notes.push({ kind: 'loss', text: field('summary'), paths: [field('path')] });
  }
}

interface SocketEvent {
  readonly event: string;
  readonly connection: string;
  readonly side: 'client' | 'server';
  readonly bytes: Uint8Array;
  readonly code: string;
  readonly packageLines?: readonly RanLine[];
}

function addSocketEvent(step: ProcessStep, record: SocketEvent, traffic: Traffic): void {
  const { event, connection, side, bytes, code, packageLines } = record;
  if (event === 'connect') return traffic.connect(connection);
  if (event === 'open') return side === 'server' ? traffic.accept(connection) : undefined;
  if (event === 'write') step.sentBy ??= packageLines;
  if (event === 'write') return traffic.write(connection, side, step.step, bytes);
  if (event === 'read') return traffic.read(connection, side, step.step, bytes);
  const { client, server } = hostsOf(connection);
  const [peer, which] =
    side === 'client' ? [server, `the connection to ${server}`] : [client, `the connection from ${client}`];
  const { isFirst, peerClosedAt: causedBy } = traffic.end(
    connection,
    side,
    event === 'end' || event === 'close' ? step.step : undefined,
  );
  if (event === 'error') {
    const why = causedBy === undefined ? '' : `, because ${peer} closed it in ${causedBy}`;
    step.notes.push({ kind: 'disconnect', text: `${which} fails with ${code}${why}`, causedBy });
  } else if (isFirst && event === 'peer-end') {
    const why = causedBy === undefined ? `the process on ${peer} has ended` : `${peer} closed it in ${causedBy}`;
    step.notes.push({ kind: 'disconnect', text: `${which} ends, because ${why}`, causedBy });
  } else if (isFirst) step.notes.push({ kind: 'close', text: `closes ${which}`, packageLines });
}

interface FileOperation {
  readonly operation: string;
  readonly path: string;
  readonly to?: string;
  readonly bytes?: number;
  readonly offset?: number;
  readonly size?: number;
  readonly hasFailed?: true;
  readonly text?: string;
}

function byteCount(count = 0): string {
  return count === 1 ? '1 byte' : `${count} bytes`;
}

function describeFileOperation(record: FileOperation): string {
  const { operation, path, to, bytes, offset = 0, size, text = '', hasFailed } = record;
  if (hasFailed === true) return `fails to ${operation} ${path}`;
  if (operation === 'write')
    return `writes ${byteCount(bytes)} to ${path}${offset > 0 ? ` at offset ${offset}` : ''}: ${oneLine(text)}`;
  if (operation === 'truncate') return `truncates ${path} to ${byteCount(size)}`;
  if (operation === 'mkdir') return `creates the directory ${path}`;
  return `${operation}s ${path}${to === undefined ? '' : ` to ${to}`}`;
}

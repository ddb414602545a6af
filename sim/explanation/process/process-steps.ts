import { actorPathOf, nodeOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { Observation, ObservedRecord } from '../../../runtime/actor/observation.js';
import type { RunResult } from '../../run.js';
import type { RanLine } from '../../world/host/machine.js';
import { hostsOf, Traffic, type Transfer } from './traffic.js';
import { oneLine } from './wire-text.js';

/** What a process did in one step. */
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
}

export interface Note {
  /** A `loss` is something that a crash took from the disk. It is noted at the first step that uses a file again. */
  readonly kind: 'stdout' | 'stderr' | 'socket' | 'file' | 'loss';
  /** Console output can have several lines. */
  readonly text: string;
  /** The files that a `file` or `loss` note is about. */
  readonly paths?: readonly string[];
}

/** The steps of all processes in a run. A step in which a process did nothing to show is left out. */
export type ProcessSteps = ReadonlyMap<StepAddress, ProcessStep>;

/** The name of the actor that runs a node's process. */
export const PROCESS_PATH = 'process';

/** Whether a traced run has steps of an actor that is named like a process. If so, repeat the run with `narrate`. */
export function hasProcessSteps({ trace = [] }: RunResult): boolean {
  return trace.some((record) => record.kind === 'step' && record.what.startsWith(`${PROCESS_PATH}: `));
}

/** The nodes that ran a process. */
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
  return [from, to].every((address) => nodes.has(nodeOf(address)) && actorPathOf(address) === PROCESS_PATH);
}

/** Reads the records of a run that had `narrate` set. The result is in trace order. */
export function processStepsOf(narration: readonly ObservedRecord[]): ProcessSteps {
  const steps = new Map<StepAddress, ProcessStep>();
  const traffic = new Traffic();
  for (const { node, step: number, atUs, actor, observation } of narration) {
    if (actor !== PROCESS_PATH) continue;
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
    else addRecord(step, observation);
  }
  for (const transfer of traffic.transfers()) {
    steps.get(transfer.sentAt)?.sent.push(transfer);
    steps.get(transfer.receivedAt ?? '')?.received.push(transfer);
  }
  return new Map(
    [...steps].filter(([, { lines, received, sent, notes }]) =>
      [lines, received, sent, notes].some(({ length }) => length > 0),
    ),
  );
}

function addRecord(step: ProcessStep, record: Observation): void {
  const { notes } = step;
  const field = (name: string): string => record[name] as string;
  switch (record.type) {
    case 'process-callback':
      step.cause ||= field('cause');
      step.lines.push(...(record['lines'] as unknown as readonly RanLine[]));
      break;
    case 'process-output':
      notes.push({ kind: field('stream') === 'stderr' ? 'stderr' : 'stdout', text: field('text').replace(/\n$/, '') });
      break;
    case 'process-listening':
      notes.push({ kind: 'socket', text: `listens on ${field('address')}` });
      break;
    case 'file-operation': {
      const paths = 'to' in record ? [field('path'), field('to')] : [field('path')];
      notes.push({ kind: 'file', text: describeFileOperation(record as unknown as FileOperation), paths });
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
}

function addSocketEvent({ step, notes }: ProcessStep, record: SocketEvent, traffic: Traffic): void {
  const { event, connection, side, bytes, code } = record;
  if (event === 'connect') traffic.connect(connection);
  else if (event === 'open' && side === 'server') traffic.accept(connection);
  else if (event === 'write' || event === 'read') traffic[event](connection, side, step, bytes);
  else if (event === 'error') {
    const { client, server } = hostsOf(connection);
    const which = side === 'client' ? `to ${server}` : `from ${client}`;
    notes.push({ kind: 'socket', text: `the connection ${which} fails with ${code}` });
  }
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

function describeFileOperation(record: FileOperation): string {
  const { operation, path, to, bytes, offset = 0, size, text = '', hasFailed } = record;
  if (hasFailed === true) return `fails to ${operation} ${path}`;
  if (operation === 'write')
    return `writes ${bytes} bytes to ${path}${offset > 0 ? ` at offset ${offset}` : ''}: ${oneLine(text)}`;
  if (operation === 'truncate') return `truncates ${path} to ${size} bytes`;
  if (operation === 'mkdir') return `creates the directory ${path}`;
  return `${operation}s ${path}${to === undefined ? '' : ` to ${to}`}`;
}

// Properties are synchronous and run in the main thread. This lets them query a database that another thread hosts.
import { MessageChannel, receiveMessageOnPort, type MessagePort } from 'node:worker_threads';
import type { Group } from '../world/group.js';
import type { FinalDatabase } from '../world/host/machine.js';

const REPLY_TIMEOUT_MS = 600_000;

/** Leads to the databases of one thread. They run until the port is closed. */
export interface DatabaseLine {
  readonly port: MessagePort;
  readonly nodeIndexes: readonly number[];
}

interface Call {
  readonly nodeIndex: number;
  readonly method: keyof FinalDatabase;
  readonly args: readonly unknown[];
  readonly replied: Int32Array;
}

/** Ends the group's processes, and keeps its databases running if it has any. */
export function disposeExceptDatabases(group: Group, hosted: readonly number[]): DatabaseLine | undefined {
  const nodeIndexes = hosted.filter((index) => group.databaseOf(index) !== undefined);
  for (const index of hosted) if (!nodeIndexes.includes(index)) group.hostOf(index)?.dispose();
  if (nodeIndexes.length === 0) return undefined;
  const { port1, port2 } = new MessageChannel();
  port1.on('close', () => group.dispose());
  port1.on('message', ({ nodeIndex, method, args, replied }: Call) => {
    const database = group.databaseOf(nodeIndex)!;
    try {
      port1.postMessage({ value: Reflect.apply(database[method], database, args) });
    } catch (error) {
      port1.postMessage({ error });
    }
    Atomics.store(replied, 0, 1);
    Atomics.notify(replied, 0);
  });
  return { port: port2, nodeIndexes };
}

export function remoteDatabase(lines: readonly DatabaseLine[], nodeIndex: number): FinalDatabase | undefined {
  const port = lines.find(({ nodeIndexes }) => nodeIndexes.includes(nodeIndex))?.port;
  if (port === undefined) return undefined;
  const call = <T>(method: Call['method'], ...args: unknown[]): T => {
    const replied = new Int32Array(new SharedArrayBuffer(4));
    port.postMessage({ nodeIndex, method, args, replied } satisfies Call);
    Atomics.wait(replied, 0, 0, REPLY_TIMEOUT_MS);
    const reply = receiveMessageOnPort(port)?.message as { value?: unknown; error?: Error } | undefined;
    if (reply === undefined) throw new Error('the thread that hosts the database did not reply');
    if (reply.error !== undefined) throw reply.error;
    return reply.value as T;
  };
  return {
    query: (...args) => call('query', ...args),
    advice: (attempts) => call('advice', attempts),
    recording: () => call('recording'),
    facts: () => call('facts'),
    accessLog: (...args) => call('accessLog', ...args),
  };
}

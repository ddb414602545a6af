import { parentPort, workerData } from 'node:worker_threads';
import { Connection, type Location } from './connection.js';
import { NativeWork } from './native-work.js';
import type { OperationName } from './operations.js';

export type ThreadData = { readonly location: Location; readonly memory: SharedArrayBuffer };

/** Null asks the thread to close the database and exit. */
export type ThreadRequest = {
  readonly id: number;
  readonly name: OperationName;
  readonly args: readonly unknown[];
  readonly storeId: string | undefined;
} | null;

export type ThreadResponse =
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: string }
  | { readonly cannotLoad: string };

const port = parentPort!;
const { location, memory } = workerData as ThreadData;
const nativeWork = new NativeWork(memory);
const respond = (response: ThreadResponse): void => port.postMessage(response);

function serve(): void {
  let connection: Connection;
  try {
    connection = new Connection(location);
  } catch (error) {
    return respond({ cannotLoad: (error as Error).message });
  }
  port.on('message', (request: ThreadRequest) => {
    void nativeWork.run(() => handle(connection, request)).then((hasRun) => hasRun || port.close());
  });
}

function handle(connection: Connection, request: ThreadRequest): Promise<void> {
  if (request === null) return connection.close().then(() => port.close());
  const { id, name, args, storeId } = request;
  return connection.run(name, args, storeId).then(
    (result) => respond({ id, result }),
    ({ message }: Error) => respond({ id, error: message }),
  );
}

void nativeWork.run(serve);

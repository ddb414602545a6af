import { parentPort, workerData } from 'node:worker_threads';
import { Connection, type Location } from './connection.js';
import type { OperationName } from './operations.js';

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
const respond = (response: ThreadResponse): void => port.postMessage(response);

function serve(): void {
  let connection: Connection;
  try {
    connection = new Connection(workerData as Location);
  } catch (error) {
    return respond({ cannotLoad: (error as Error).message });
  }
  port.on('message', (request: ThreadRequest) => void handle(connection, request));
}

function handle(connection: Connection, request: ThreadRequest): Promise<void> {
  if (request === null) return connection.close().then(() => port.close());
  const { id, name, args, storeId } = request;
  return connection.run(name, args, storeId).then(
    (result) => respond({ id, result }),
    ({ message }: Error) => respond({ id, error: message }),
  );
}

serve();

import { Buffer } from 'node:buffer';
import { createRequire } from 'node:module';
import type * as ConnectionModule from '../../races/access/connection.js';
import { onHost } from '../globals.js';

const BYTES_MAX = 16 * 1024 * 1024;

/** The bytes between a test's client and a database. In a pipeline, one reply does not make the connection idle. */
export class DatabaseTraffic {
  private readonly bytes = { client: '', server: '' };
  private byteCount = 0;

  add(sender: 'client' | 'server', bytes: Uint8Array): void {
    this.byteCount += bytes.length;
    if (this.byteCount <= BYTES_MAX) this.bytes[sender] += Buffer.from(bytes).toString('latin1');
  }

  /** Whether a command has no reply yet, or there was too much traffic to know. */
  mayAwaitReply(): boolean {
    if (this.byteCount > BYTES_MAX) return true;
    const { client, server } = this.bytes;
    return onHost(() => {
      const { decoderFor } = createRequire(import.meta.url)(
        '../../races/access/connection.js',
      ) as typeof ConnectionModule;
      const exchanges = decoderFor(client)?.decode(client, server) ?? [];
      const last = exchanges.findLast(({ command }) => command !== undefined);
      return last !== undefined && last.reply === undefined;
    });
  }
}

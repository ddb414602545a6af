// The replies of a server in one run. With them, an artifact replays on a machine that has no server.
import { Buffer } from 'node:buffer';
import { brotliCompressSync, brotliDecompressSync, constants, crc32 } from 'node:zlib';
import type { DatabaseRecording } from '../run.js';
import { InvalidRun } from '../world/inputs/invalid-run.js';
import type { Query, QueryResult, Request, Response, Server } from './server/server.js';

const JSON_BYTES_MAX = 128 * 1024 * 1024;
const STORED_BYTES_MAX = 8 * 1024 * 1024;

/** Each reply is stored with a checksum of its request. */
type Entry = readonly [checksum: number, reply: unknown];

function checksumOf(request: Request | Query): number {
  return crc32(JSON.stringify(request));
}

/** Passes requests to a server, and records the replies. */
export class Recorder implements Server {
  readonly version: string;
  private readonly responses: string[] = [];
  private readonly results: string[] = [];
  private bytes = 0;

  constructor(private readonly server: Server) {
    this.version = server.version;
  }

  handle(request: Request): Response {
    return this.record(this.responses, request, this.server.handle(request));
  }

  query(query: Query): QueryResult {
    return this.record(this.results, query, this.server.query(query));
  }

  release(): void {
    this.server.release();
  }

  /** Returns undefined if the replies are too large for an artifact. */
  recording(): DatabaseRecording | undefined {
    if (this.bytes > JSON_BYTES_MAX) return undefined;
    const json = `[[${this.responses.join()}],[${this.results.join()}]]`;
    const packed = brotliCompressSync(json, { params: { [constants.BROTLI_PARAM_QUALITY]: 4 } });
    return packed.length > STORED_BYTES_MAX ? undefined : { server: this.version, replies: packed.toString('base64') };
  }

  private record<Reply>(entries: string[], request: Request | Query, reply: Reply): Reply {
    if (this.bytes > JSON_BYTES_MAX) return reply;
    const entry = JSON.stringify([checksumOf(request), reply] satisfies Entry);
    this.bytes += Buffer.byteLength(entry) + '[[],]'.length;
    entries.push(entry);
    return reply;
  }
}

/** Replies from a recording. It throws `InvalidRun` at the first request that the recorded run did not make. */
export class RecordedServer implements Server {
  readonly version: string;
  private readonly responses: Entry[];
  private readonly results: Entry[];

  /** @param whyUnavailable Why the real server cannot run, and the remedy. */
  constructor(
    { server, replies }: DatabaseRecording,
    private readonly whyUnavailable: string,
  ) {
    this.version = server;
    try {
      const json = brotliDecompressSync(Buffer.from(replies, 'base64'), { maxOutputLength: JSON_BYTES_MAX });
      const [responses, results] = JSON.parse(json.toString()) as [Entry[], Entry[]];
      this.responses = responses.toReversed();
      this.results = [...results];
    } catch {
      throw new InvalidRun(`the recorded replies of ${server} are damaged, and ${whyUnavailable}`);
    }
  }

  handle(request: Request): Response {
    const [checksum, response] = this.responses.pop() ?? [];
    return checksum === checksumOf(request) ? (response as Response) : this.refuse();
  }

  query(query: Query): QueryResult {
    const wanted = checksumOf(query);
    const index = this.results.findIndex(([checksum]) => checksum === wanted);
    return index < 0 ? this.refuse() : (this.results.splice(index, 1)[0]![1] as QueryResult);
  }

  release(): void {}

  private refuse(): never {
    throw new InvalidRun(
      `the recorded replies of ${this.version} only replay the unchanged run. Explaining, minimising or changing it needs a real server, but ${this.whyUnavailable}`,
    );
  }
}

import type { RunningNode } from '../../runtime/node/index.js';
import { wallClockMs } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { t, type Type } from '../../runtime/schema/schema.js';
import type { LogArchive } from '../client/log-archive.js';
import { settledWithin } from '../client/settled-within.js';
import type { NodeConfig } from '../config/config.js';
import { membersOf } from '../config/topology.js';
import { LOG_STREAMS, type LogChunk } from './lines.js';
import type { LogBuffer } from './log-buffer.js';
import {
  logChunksType,
  mergeExcerpts,
  readExcerpt,
  storedChunk,
  type Excerpt,
  type ExcerptQuery,
} from './log-store.js';
import { LogWriter, WRITE_TIMEOUT_MS, type WritableLogs } from './log-writer.js';

export type LogRequest = 'append-logs' | 'read-logs';

/** A member's archive, and its connections to the other members. */
export interface MemberArchive extends LogArchive, WritableLogs {
  /** Whether all members use the same database. */
  readonly isShared: boolean;
  readonly peers: {
    connected(): readonly string[];
    serve(name: LogRequest, handler: (body: Plain) => Promise<Plain>): void;
    ask(member: string, name: LogRequest, body: Plain): Promise<Plain>;
  };
}

/** How many other members get a copy of each chunk, so that the log of a lost worker can still be read. */
const COPIES = 2;
const READ_TIMEOUT_MS = 3_000;
/** A member may first wait for a write, and then for a read. */
const PEER_TIMEOUT_MS = WRITE_TIMEOUT_MS + READ_TIMEOUT_MS + 1_000;

const queryType = t.object({ executionId: t.string, after: t.string, attempt: t.int, limit: t.int });
const lineType = t.object({
  executionId: t.string,
  attempt: t.int,
  token: t.int,
  number: t.int,
  atMs: t.int,
  stream: t.oneOf(...LOG_STREAMS),
  text: t.string,
  isPartial: t.optional(t.bool),
});
const memberExcerptType = t.object({ lines: t.array(lineType), hasMore: t.bool, isComplete: t.bool });

/** What one member has. `isComplete` is false if its archive could not be read. */
type MemberExcerpt = Excerpt & { readonly isComplete: boolean };

/** Stores logs on this member and its peers, and reads them from all members. */
export class ClusterLogs {
  readonly #writer: LogWriter;

  constructor(
    private readonly node: RunningNode,
    private readonly config: NodeConfig,
    private readonly buffer: LogBuffer,
    private readonly archive: MemberArchive | undefined,
    unarchivedFile: string,
  ) {
    this.#writer = new LogWriter(archive, unarchivedFile);
  }

  /** Never rejects. */
  async append(written: readonly LogChunk[]): Promise<void> {
    const chunks = written.map((chunk) => storedChunk(chunk, Math.floor(wallClockMs())));
    for (const peer of this.#peersForCopies()) {
      // A copy that is lost is not sent again. Reads then find the lines on the other members.
      this.archive?.peers.ask(peer, 'append-logs', chunks).catch(() => undefined);
    }
    await this.#writer.write(chunks);
  }

  async read(query: ExcerptQuery): Promise<Excerpt & { readonly unreachable: readonly string[] }> {
    const members = [this.node.node, ...this.#otherMembers()];
    const connected = this.archive?.peers.connected() ?? [];
    const excerpts = await Promise.all(
      members.map(async (member) => {
        if (member === this.node.node) return this.#readOwn(query);
        return connected.includes(member) ? settledWithin(this.#readPeer(member, query), PEER_TIMEOUT_MS) : undefined;
      }),
    );
    const unreachable = members.filter((_, index) => excerpts[index]?.isComplete !== true);
    return { ...mergeExcerpts(excerpts, query.limit), unreachable };
  }

  /** Handles a request from another member. */
  async serve(name: LogRequest, body: Plain): Promise<Plain> {
    if (name === 'read-logs') return this.#readOwn(checked(queryType, body));
    await this.#writer.write(checked(logChunksType, body));
    return null;
  }

  close(): void {
    this.#writer.close();
  }

  get #database(): LogArchive | undefined {
    return this.archive?.isAbsent === true ? undefined : this.archive;
  }

  async #readOwn(query: ExcerptQuery): Promise<MemberExcerpt> {
    await settledWithin(this.buffer.flush(), WRITE_TIMEOUT_MS);
    // Chunks move from memory to the archive, so memory is read first.
    const waiting = await readExcerpt(this.#writer.memory, query);
    const database = this.#database;
    const archived = database && (await settledWithin(readExcerpt(database, query), READ_TIMEOUT_MS));
    const merged = mergeExcerpts([archived, waiting], query.limit);
    return { ...merged, isComplete: this.#database === undefined || archived !== undefined };
  }

  async #readPeer(member: string, query: ExcerptQuery): Promise<MemberExcerpt> {
    return checked(memberExcerptType, await this.archive?.peers.ask(member, 'read-logs', query)) as MemberExcerpt;
  }

  #otherMembers(): readonly string[] {
    const { node, config } = this;
    const isStoreOnly = (peer: string): boolean => config.stores.includes(peer) && !membersOf(config).includes(peer);
    return Object.keys(node.peers).filter((peer) => peer !== node.node && !isStoreOnly(peer));
  }

  /** The members that follow this one by name, so that the copies are spread evenly. */
  #peersForCopies(): readonly string[] {
    if (this.archive === undefined || this.archive.isShared) return [];
    const peers = this.archive.peers.connected().toSorted();
    const own = this.node.node;
    return [...peers.filter((peer) => peer > own), ...peers.filter((peer) => peer < own)].slice(0, COPIES);
  }
}

function checked<T>(type: Type<T>, body: unknown): T {
  const error = type.check(body, 'body');
  if (error !== undefined) throw new TypeError(error);
  return body as T;
}

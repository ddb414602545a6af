import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { Compare, KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import { ask } from '../../../protocols/node/coordinator/requests.js';
import { replaceFile } from '../../../runtime/node/durable-files.js';
import type { RequestError, RunningNode } from '../../../runtime/node/index.js';
import { clearTimeout, performance, setTimeout, sleep } from '../../../runtime/node/real-time.js';
import { lastPartOf, put } from '../../../scheduler/store/index.js';
import { StoreReader } from '../../backup/store-reader.js';
import { readCoordinator } from '../../client/node-queries.js';
import { failure } from '../../client/replies.js';
import type { ControlReply, TokenSummary } from '../../control/control-protocol.js';
import { setTokenAdmin, type TokenRequest } from '../../control/token-admin.js';
import type { NodePart } from '../../lifecycle/node-part.js';
import type { Log } from '../../log/log.js';
import { listedToken, MAX_TOKENS, type ListedToken } from './token-list.js';
import type { Tokens } from './tokens.js';

const PREFIX = 'access/';
/** The tokens by name, and the hashes of revoked tokens that are in files. */
const TOKENS = `${PREFIX}tokens/`;
const REVOKED = `${PREFIX}revoked/`;
const COPY_FILE = 'cluster-tokens.json';

/** Anybody can cause a read by sending an unknown token, so reads are at least this far apart. */
const READ_GAP_MS = 100;
const RETRY_MS = 500;
/** A watch can miss a change without notice. So a request causes a read if the last one is this old. */
const STALE_MS = 30_000;
/** How long a command waits for an election. */
const COMMAND_MS = 8_000;

const copySchema = z.object({ version: z.literal(1), tokens: z.array(listedToken), revoked: z.array(z.string()) });
type Copy = z.infer<typeof copySchema>;

/**
 * The tokens in the replicated store. A member checks requests against its own copy, which it also keeps on disk. So the
 * tokens work while the cluster has no majority, when an operator needs status and metrics most.
 */
export class ClusterTokens implements NodePart {
  readonly #file: string;
  #copy: Copy = { version: 1, tokens: [], revoked: [] };
  #hasCopy = false;
  #node: RunningNode | undefined;
  #watch: StoreReader | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  #lastRead: Promise<unknown> = Promise.resolve();
  #nextRead: Promise<boolean> | undefined;
  #readMs = -Infinity;

  constructor(
    private readonly tokens: Tokens,
    dataDirectory: string,
    private readonly log: Log,
  ) {
    this.#file = join(dataDirectory, COPY_FILE);
  }

  started(node: RunningNode): void {
    this.#node = node;
    try {
      if (existsSync(this.#file)) this.#use(copySchema.parse(JSON.parse(readFileSync(this.#file, 'utf8'))));
    } catch {
      this.log('warn', 'tokens-unusable', { reason: `${this.#file} is damaged; the store's tokens will replace it` });
    }
    setTokenAdmin(node, (request) => this.#manage(node, request));
    this.#follow(node);
  }

  async close(): Promise<void> {
    this.#node = undefined;
    clearTimeout(this.#retryTimer);
    this.#watch?.close();
  }

  /** Resolves with true once the copy has every change from before this call, or with false if the store is down. */
  refresh(): Promise<boolean> {
    this.#nextRead ??= this.#lastRead.then(async () => {
      const waitMs = this.#readMs + READ_GAP_MS - performance.now();
      if (waitMs > 0) await sleep(waitMs);
      this.#nextRead = undefined;
      return this.#read();
    });
    return (this.#lastRead = this.#nextRead);
  }

  /** Whether the cluster may have revoked this token from a file, because this member has never read the store. */
  isUnchecked(name: string): boolean {
    return !this.#hasCopy && this.tokens.listedInFile().some((token) => token.name === name);
  }

  refreshIfStale(): void {
    if (performance.now() - this.#readMs > STALE_MS) void this.refresh();
  }

  #follow(node: RunningNode): void {
    const restart = (): void => {
      if (this.#watch !== watch || this.#node === undefined) return;
      this.#watch = undefined;
      watch.close();
      this.#retryTimer = setTimeout(() => this.#follow(node), RETRY_MS).unref();
    };
    const changed = (): void => void this.refresh().then((isRead) => isRead || restart());
    const watch = (this.#watch = new StoreReader(node, changed, PREFIX, restart));
    watch.follow().then(changed, restart);
  }

  async #read(): Promise<boolean> {
    this.#readMs = performance.now();
    const [result] = this.#node ? await readCoordinator(this.#node, [{ kind: 'range', prefix: PREFIX, limit: 0 }]) : [];
    if (result?.kind !== 'range' || this.#node === undefined) return false;
    const copy = copyOf(result.found);
    if (this.#hasCopy && JSON.stringify(copy) === JSON.stringify(this.#copy)) return true;
    this.#use(copy);
    try {
      replaceFile(this.#file, `${JSON.stringify(copy)}\n`);
    } catch (error) {
      this.log('error', 'tokens-not-saved', { file: this.#file, reason: (error as Error).message });
    }
    return true;
  }

  #use(copy: Copy): void {
    this.#copy = copy;
    this.#hasCopy = true;
    this.tokens.setClusterTokens(copy.tokens, copy.revoked);
  }

  async #manage(node: RunningNode, request: TokenRequest): Promise<ControlReply> {
    for (const untilMs = performance.now() + COMMAND_MS; !(await this.refresh()); await sleep(READ_GAP_MS))
      if (performance.now() >= untilMs || this.#node === undefined) return failure(NO_STORE);
    if (request.verb === 'create-token') return this.#create(node, request);
    if (request.verb === 'revoke-token') return this.#revoke(node, request.name);
    const tokens = [...summariesOf(this.#copy.tokens, 'cluster'), ...summariesOf(this.tokens.listedInFile(), 'file')];
    return { ok: true, result: { type: 'tokens', tokens } };
  }

  async #create(node: RunningNode, request: Extract<TokenRequest, { verb: 'create-token' }>): Promise<ControlReply> {
    const { name, role, namespace, sha256, created, expires } = request;
    const { tokens } = this.#copy;
    const isStored = (): boolean => this.#copy.tokens.some((token) => token.name === name && token.sha256 === sha256);
    const taken = failure(`there is already a token named ${name}; revoke it, or choose another name`);
    if (isStored()) return CHANGED;
    if ([...tokens, ...this.tokens.listedInFile()].some((token) => token.name === name)) return taken;
    if (tokens.length >= MAX_TOKENS)
      return failure(`the cluster has the maximum of ${MAX_TOKENS} tokens; revoke some first`);
    const token = { name, role, sha256, created, ...(namespace && { namespace }), ...(expires && { expires }) };
    const isFree = { key: TOKENS + name, target: 'create', operator: '=', operand: 0 } as const;
    return (await this.#write(node, [isFree], [put(TOKENS + name, token)])) ?? (isStored() ? CHANGED : taken);
  }

  async #revoke(node: RunningNode, name: string): Promise<ControlReply> {
    const isNamed = (token: ListedToken): boolean => token.name === name;
    const operations = this.tokens
      .listedInFile()
      .filter(isNamed)
      .map(({ sha256 }) => put(REVOKED + sha256, name));
    if (this.#copy.tokens.some(isNamed)) operations.push({ kind: 'delete', key: TOKENS + name });
    if (operations.length === 0)
      return failure(`there is no token named ${name}; "orrery token list --cluster" shows all names`);
    return (await this.#write(node, [], operations))!;
  }

  /** Retries through a change of leader. Resolves with undefined if a comparison fails. */
  async #write(
    node: RunningNode,
    compare: readonly Compare[],
    then: readonly Operation[],
  ): Promise<ControlReply | undefined> {
    const transaction = { type: 'txn', requestId: randomUUID(), compare, then, else: [] } as const;
    const reply = await ask(node, 'change the tokens', transaction, { timeoutMs: COMMAND_MS }).then(
      ({ succeeded }) => (succeeded ? CHANGED : undefined),
      (error: RequestError) => failure(NO_STORE, error.mayHaveHappened),
    );
    await this.refresh();
    return reply;
  }
}

/** Writes a restored member's copy, so that the backup's tokens and revocations apply before there is a majority. */
export function restoreTokens(dataDirectory: string, entries: Iterable<KeyValue>): void {
  replaceFile(join(dataDirectory, COPY_FILE), `${JSON.stringify(copyOf(entries))}\n`);
}

function copyOf(entries: Iterable<KeyValue>): Copy {
  const copy: Copy = { version: 1, tokens: [], revoked: [] };
  for (const { key, value } of entries) {
    // A token with a field that this release does not know may be restricted by it, so it grants nothing.
    const token = key.startsWith(TOKENS) ? listedToken.safeParse(value).data : undefined;
    if (token !== undefined) copy.tokens.push(token);
    if (key.startsWith(REVOKED)) copy.revoked.push(lastPartOf(key));
  }
  return copy;
}

const CHANGED: ControlReply = Object.freeze({ ok: true, result: { type: 'token-changed' } } as const);
const NO_STORE = `the cluster's store does not respond; "orrery status" shows which members are unreachable`;

function summariesOf(tokens: readonly ListedToken[], source: TokenSummary['source']): readonly TokenSummary[] {
  return tokens.map(({ sha256: _hash, ...fields }) => ({ ...fields, source }));
}

import { readFileSync, statSync } from 'node:fs';
import { orUndefined } from '../../../runtime/assert.js';
import { readText } from '../../../runtime/node/read-text.js';
import { NodeSetupError } from '../../../runtime/node/index.js';
import type { Log } from '../../log/log.js';
import { includesRole, type Caller, type Role } from '../../client/roles.js';
import { hashOf, readTokenList, type ListedToken } from './token-list.js';

type Grant = { readonly caller: Caller; readonly expiresMs: number; readonly listed?: ListedToken };
/** The permissions of each token, keyed by the token's hash, so that lookup timing reveals nothing about the token. */
type Grants = ReadonlyMap<string, Grant>;

/** The tokens that a node accepts. The files are checked on each request, so changes apply immediately. */
export class Tokens {
  readonly #files: readonly GrantFile[];
  #ofCluster: Grants = new Map();
  #revoked: ReadonlySet<string> = new Set();

  /** Throws NodeSetupError if a file is unusable. */
  constructor({ tokens, tokenFile }: { tokens?: string | undefined; tokenFile?: string | undefined }, log: Log) {
    this.#files = [
      ...(tokens === undefined ? [] : [new GrantFile(tokens, namedGrants, log)]),
      ...(tokenFile === undefined ? [] : [new GrantFile(tokenFile, singleGrant, log)]),
    ];
  }

  /** Returns the caller that a token identifies. Undefined if the token is unknown or has expired. */
  callerOf(token: string): Caller | undefined {
    const hash = hashOf(token);
    if (this.#revoked.has(hash)) return undefined;
    const grants = [this.#ofCluster.get(hash), ...this.#files.map((file) => file.current().get(hash))];
    return grants.find((grant) => grant !== undefined && Date.now() < grant.expiresMs)?.caller;
  }

  namesWith(role: Role): readonly string[] {
    const grants = [...this.#ofCluster.values(), ...this.#ofFiles()];
    const valid = grants.filter(({ caller, expiresMs }) => Date.now() < expiresMs && includesRole(caller.role, role));
    return valid.map(({ caller }) => caller.name);
  }

  /** The named tokens in this node's file, unless the cluster has revoked them. */
  listedInFile(): readonly ListedToken[] {
    return this.#ofFiles().flatMap(({ listed }) => listed ?? []);
  }

  /** @param revoked The hashes of tokens that no file can grant any more. */
  setClusterTokens(tokens: readonly ListedToken[], revoked: readonly string[]): void {
    this.#ofCluster = grantsOf(tokens);
    this.#revoked = new Set(revoked);
  }

  #ofFiles(): readonly Grant[] {
    return this.#files
      .flatMap((file) => [...file.current()])
      .flatMap(([hash, grant]) => (this.#revoked.has(hash) ? [] : grant));
  }
}

class GrantFile {
  #stamp: string;
  /** The permissions read from the file. Undefined while the file is unusable. */
  #grants: Grants | undefined;

  constructor(
    private readonly file: string,
    private readonly read: (file: string) => Grants,
    private readonly log: Log,
  ) {
    this.#stamp = stampOf(file);
    this.#grants = read(file);
  }

  /** An unusable file grants no access, because the edit that broke it may have been meant to revoke a token. */
  current(): Grants {
    const stamp = stampOf(this.file);
    const isChanged = stamp !== this.#stamp;
    if (!isChanged && this.#grants !== undefined) return this.#grants;
    this.#stamp = stamp;
    try {
      this.#grants = this.read(this.file);
      this.log('info', 'tokens-taken', { file: this.file, count: this.#grants.size });
    } catch (error) {
      this.#grants = undefined;
      if (isChanged) this.log('error', 'tokens-unusable', { reason: (error as Error).message });
    }
    return this.#grants ?? new Map();
  }
}

/** A fingerprint that changes whenever the file does. */
function stampOf(file: string): string {
  const stats = orUndefined(() => statSync(file));
  return stats === undefined ? '' : `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
}

function grantsOf(tokens: readonly ListedToken[]): Grants {
  return new Map(
    tokens.map((listed) => {
      const { name, role, namespace, sha256, expires } = listed;
      const caller = { name, role, ...(namespace === undefined ? {} : { namespace }) };
      return [sha256, { caller, listed, expiresMs: expires === undefined ? Infinity : Date.parse(expires) }];
    }),
  );
}

function namedGrants(file: string): Grants {
  try {
    return grantsOf(readTokenList(file));
  } catch (error) {
    throw new NodeSetupError(`http.tokens: ${(error as Error).message}; "orrery token create" writes this file`);
  }
}

function singleGrant(file: string): Grants {
  return new Map([[hashOf(readToken(file)), { caller: { name: '(tokenFile)', role: 'admin' }, expiresMs: Infinity }]]);
}

/** The minimum length of a token, so that it cannot be guessed. */
const MIN_TOKEN_LENGTH = 20;
const MAX_TOKEN_LENGTH = 1_000;

const REMEDY = 'create one with: openssl rand -hex 32';

/** Reads a token from the first line of a file. Throws NodeSetupError if it is not valid. */
export function readToken(file: string): string {
  const token = firstLineOf(file);
  if (!/^[\x21-\x7e]*$/.test(token))
    throw tokenFileError(`the token in ${file} has characters that are not allowed in a header; ${REMEDY}`);
  if (token.length >= MIN_TOKEN_LENGTH && token.length <= MAX_TOKEN_LENGTH) return token;
  throw tokenFileError(
    `the token in ${file} has ${token.length} characters, but needs ${MIN_TOKEN_LENGTH} to ${MAX_TOKEN_LENGTH}; ${REMEDY}`,
  );
}

function firstLineOf(file: string): string {
  try {
    const [line = ''] = readText(readFileSync(file), (problem) => new Error(problem)).split('\n', 1);
    return line.trim();
  } catch (error) {
    throw tokenFileError(`cannot read ${file}: ${(error as Error).message}; ${REMEDY}`);
  }
}

function tokenFileError(message: string): NodeSetupError {
  return new NodeSetupError(`http.tokenFile: ${message}`);
}

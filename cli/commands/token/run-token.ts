import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { ID_FORM, isTaskId } from '../../../scheduler/model/index.js';
import type { Role } from '../../../service/client/roles.js';
import {
  CLUSTER_TOKEN_PREFIX,
  generateToken,
  hashOf,
  MAX_TOKENS,
  readTokenList,
  writeTokenList,
  type ListedToken,
} from '../../../service/http/access/token-list.js';
import { readConfig } from '../../../service/config/config.js';
import type {
  ControlRequestBody,
  ControlResult,
  Result,
  TokenSummary,
} from '../../../service/control/control-protocol.js';
import { selectsNode, withDefaultNode, type TaskFlags } from '../../client/flags.js';
import { withNode } from '../../client/with-node.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { configHere } from '../../client/node-config.js';
import { shortest } from '../../../terminal/orrery-command.js';
import { processOutput, printTable } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';

export interface TokenFlags extends TaskFlags {
  readonly file?: string;
  readonly cluster?: true;
}

export interface CreateFlags extends TokenFlags {
  readonly role: Role;
  readonly namespace?: string;
  readonly days?: number;
}

const DAY_MS = 86_400_000;

export async function createToken(name: string, flags: CreateFlags): Promise<void> {
  if (!isTaskId(name)) throw new UsageError(`a token name must have ${ID_FORM}`);
  const { role, days, namespace } = flags;
  if (namespace !== undefined && (role === 'monitor' || role === 'admin'))
    throw new UsageError(
      `the role ${role} applies to the whole cluster. With --namespace, use reader, operator, producer or worker.`,
    );
  const token = isForCluster(flags) ? generateToken(CLUSTER_TOKEN_PREFIX) : generateToken();
  const expiry = days === undefined ? {} : { expires: new Date(Date.now() + days * DAY_MS).toISOString() };
  const fields = {
    name,
    role,
    ...(namespace === undefined ? {} : { namespace }),
    created: new Date().toISOString(),
    ...expiry,
  };
  const print = (place: string): void => {
    const output = processOutput();
    output.print(flags.json === true ? JSON.stringify({ ...fields, token }, null, 2) : token);
    output.note(`added ${name} (${role}) to ${place}. Save the token now: it cannot be shown again.`);
  };
  if (isForCluster(flags))
    return askCluster(flags, { verb: 'create-token', ...fields, sha256: hashOf(token) }, () => print('the cluster'));
  const file = fileOf(flags);
  changeList(file, (tokens) => {
    if (tokens.some((other) => other.name === name))
      throw new UsageError(`${file} already has a token named ${name}. Revoke it, or choose another name.`);
    if (tokens.length >= MAX_TOKENS)
      throw new UsageError(`${file} has the maximum of ${MAX_TOKENS} tokens. Revoke some first.`);
    return [...tokens, { ...fields, sha256: hashOf(token) }];
  });
  print(file);
}

export async function listTokens(flags: TokenFlags): Promise<void> {
  if (isForCluster(flags))
    return askCluster(flags, { verb: 'tokens' }, (result) => printTokens((result as Result<'tokens'>).tokens, flags));
  printTokens(
    tokensIn(fileOf(flags)).map(({ sha256: _hash, ...fields }) => fields),
    flags,
  );
}

function printTokens(tokens: readonly (Omit<TokenSummary, 'source'> & { source?: string })[], flags: TokenFlags): void {
  const output = processOutput();
  if (flags.json === true) return output.print(JSON.stringify(tokens, null, 2));
  const rows = tokens.map(({ name, role, namespace, created, expires = 'never', source }) => [
    name,
    namespace === undefined ? role : `${role} of ${namespace}`,
    created,
    expires,
    ...(source === undefined ? [] : [source]),
  ]);
  printTable(output, ['NAME', 'ROLE', 'CREATED', 'EXPIRES', ...(isForCluster(flags) ? ['SOURCE'] : [])], rows);
}

export async function revokeToken(name: string, flags: TokenFlags): Promise<void> {
  const output = processOutput();
  const print = (): void => output.print(flags.json === true ? JSON.stringify({ revoked: name }) : `revoked ${name}`);
  if (isForCluster(flags)) return askCluster(flags, { verb: 'revoke-token', name }, print);
  const file = fileOf(flags);
  changeList(file, (tokens) => {
    const others = tokens.filter((token) => token.name !== name);
    if (others.length < tokens.length) return others;
    throw new UsageError(
      `${file} has no token named ${JSON.stringify(name)}. Run "orrery token list" to see all names, or pass --cluster.`,
    );
  });
  print();
  output.note(`other nodes will accept this token until you copy ${file} to them`);
}

function isForCluster({ cluster, url }: TokenFlags): boolean {
  return cluster === true || url !== undefined;
}

/** Sends a request to a running member, and sets the exit code. */
async function askCluster(
  flags: TokenFlags,
  request: ControlRequestBody,
  print: (result: ControlResult) => void,
): Promise<void> {
  const node = withDefaultNode(flags);
  if (!selectsNode(node)) throw new UsageError('there is no orrery.yaml here. Use --config or --url.');
  process.exitCode = await withNode(node, async (client) => {
    print(await client.ask(request));
    return EXIT.fine;
  });
}

function fileOf({ file, config = configHere() }: TokenFlags): string {
  if (file !== undefined) return file;
  if (config === undefined) throw new UsageError('there is no orrery.yaml here. Use --config or --file.');
  const tokens = readConfig(config).http?.tokens;
  if (tokens !== undefined) return shortest(tokens);
  throw new UsageError(
    `${config} does not name a token file. Add "http: { listen: 127.0.0.1:7200, tokens: tokens.json }", or pass --cluster.`,
  );
}

function tokensIn(file: string): readonly ListedToken[] {
  return existsSync(file) ? readTokenList(file) : [];
}

/**
 * Updates the token file under a lock. Without the lock, a concurrent command could write back a token that was just
 * revoked.
 */
function changeList(file: string, change: (tokens: readonly ListedToken[]) => readonly ListedToken[]): void {
  const lock = `${file}.lock`;
  try {
    writeFileSync(lock, '', { flag: 'wx' });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    throw new UsageError(
      `another command is changing ${file}. Try again, or remove ${lock} if no other command is running.`,
    );
  }
  try {
    writeTokenList(file, change(tokensIn(file)));
  } finally {
    rmSync(lock);
  }
}

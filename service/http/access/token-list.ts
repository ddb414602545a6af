import { createHash, randomBytes } from 'node:crypto';
import { z } from 'zod';
import { replaceFile } from '../../../runtime/node/durable-files.js';
import { ID_FORM, isNamespace, isTaskId, NAMESPACE_FORM } from '../../../scheduler/model/index.js';
import type { SourceNode } from '../../../scheduler/task-files/index.js';
import { positionOf, readSource, valueOf, type Path } from '../../parsing/source-text.js';
import { FileFaultsError, WHOLE_FILE } from '../../parsing/yaml-text.js';
import { ROLES } from '../../client/roles.js';

export const MAX_TOKENS = 1_000;
const MAX_FILE_BYTES = 1024 * 1024;

export const listedToken = z.strictObject({
  name: z.string().refine(isTaskId, `use ${ID_FORM}`),
  role: z.enum(ROLES),
  namespace: z.string().refine(isNamespace, `use ${NAMESPACE_FORM}`).exactOptional(),
  sha256: z.string().regex(/^[0-9a-f]{64}$/, 'use 64 hexadecimal digits'),
  created: z.iso.datetime(),
  expires: z.iso.datetime().exactOptional(),
});
/** The stored entry of an access token. It holds only a hash, so the token cannot be recovered from it. */
export type ListedToken = z.infer<typeof listedToken>;

const tokenList = z.strictObject({ version: z.literal(1), tokens: z.array(listedToken).max(MAX_TOKENS) });

/** A member that does not know a token with this prefix reads the store before it refuses the token. */
export const CLUSTER_TOKEN_PREFIX = 'orrery_cluster_';

/** Generates a token. The prefix lets secret scanners recognise it. */
export function generateToken(prefix = 'orrery_'): string {
  return `${prefix}${randomBytes(32).toString('base64url')}`;
}

/** A token has 256 random bits, so unlike a password it needs neither salt nor a slow hash. */
export function hashOf(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

/**
 * Reads the token file. Throws FileFaultsError with the position of an error. The message is logged, so it never quotes
 * the file, which may contain a token by mistake.
 */
export function readTokenList(file: string): readonly ListedToken[] {
  const { source, values } = readDocument(file);
  const read = tokenList.safeParse(values, { error: withoutUnknownNames });
  if (read.success) return read.data.tokens;
  throw new FileFaultsError(
    read.error.issues.slice(0, 1).map(({ path, message }) => {
      return { file, ...positionOf(source, path as Path), field: path.join('.'), message };
    }),
  );
}

function readDocument(file: string): { readonly source: SourceNode; readonly values: unknown } {
  try {
    const source = readSource(file, MAX_FILE_BYTES);
    return { source, values: valueOf(file, source) };
  } catch (error) {
    const problem = error instanceof FileFaultsError ? error.faults[0] : undefined;
    if (problem === undefined || problem.line === WHOLE_FILE.line) throw error;
    const message = 'this is not a valid token list; check quotes, commas and brackets';
    throw new FileFaultsError([{ ...problem, field: '', message }]);
  }
}

function withoutUnknownNames({ code, path = [] }: z.core.$ZodRawIssue): string | undefined {
  if (code !== 'unrecognized_keys') return undefined;
  const { shape } = path.length === 0 ? tokenList : listedToken;
  return `has an unknown field; use only ${Object.keys(shape).join(', ')}`;
}

/** Replaces the file atomically, so a running node reads either the old list or the new one. */
export function writeTokenList(file: string, tokens: readonly ListedToken[]): void {
  replaceFile(file, `${JSON.stringify({ version: 1, tokens }, null, 2)}\n`);
}

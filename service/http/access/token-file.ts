import { readFileSync } from 'node:fs';
import { NodeSetupError } from '../../../runtime/node/index.js';

/** Nobody guesses one of this length. */
const MIN_TOKEN_LENGTH = 20;
const MAX_TOKEN_LENGTH = 1_000;

const REMEDY = 'make one with: openssl rand -hex 32';

/** The first line of a file. Throws NodeSetupError where it cannot be a token. */
export function readToken(file: string): string {
  const token = firstLineOf(file);
  if (!/^[\x21-\x7e]*$/.test(token))
    throw fault(`the token in ${file} has characters that no header can carry; ${REMEDY}`);
  if (token.length >= MIN_TOKEN_LENGTH && token.length <= MAX_TOKEN_LENGTH) return token;
  throw fault(`the token in ${file} has ${token.length} characters; give ${MIN_TOKEN_LENGTH} at least: ${REMEDY}`);
}

function firstLineOf(file: string): string {
  try {
    const [line = ''] = readFileSync(file, 'utf8').split('\n', 1);
    return line.trim();
  } catch (error) {
    throw fault(`cannot read ${file}: ${(error as Error).message}; ${REMEDY}`);
  }
}

function fault(message: string): NodeSetupError {
  return new NodeSetupError(`http.tokenFile: ${message}`);
}

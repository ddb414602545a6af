import type { LocalhostAttempt } from '../world/host/machine.js';
import { ENGINES } from './engines/installation.js';
import type { DatabaseParams } from './params.js';

/** If a process has looked for this database on localhost, says what to add to its options. */
export function localhostAdvice(
  node: string,
  params: DatabaseParams,
  attempts: readonly LocalhostAttempt[],
): string | undefined {
  const { kind, port, user, database, settings } = params;
  const attempt = attempts.find((each) => each.port === port || each.kind === kind);
  if (attempt === undefined) return undefined;
  const problem = `${attempt.node} tried localhost:${attempt.port} for ${ENGINES[kind].name}, which is at ${node}:${port} and not on localhost`;
  const url =
    kind !== 'redis'
      ? `${kind}://${encodeURIComponent(user)}@${node}:${port}/${encodeURIComponent(database)}`
      : `redis://${'requirepass' in settings ? ':PASSWORD@' : ''}${node}:${port}`;
  const values = { url, host: node, port };
  const entries = Object.entries(attempt.variables).map(([name, form]) => `${name}: '${values[form]}'`);
  return entries.length === 0
    ? `${problem}; use the option env to point it to ${url}`
    : `${problem}; add this to its options: env: { ${entries.join(', ')} }`;
}

// Finds what an SQL statement may change in its session: settings and advisory locks. This only decides which sessions the server
// is asked about, and for which settings. So it claims too much when in doubt.
import type * as Sql from 'libpg-query';
import type { SessionChange } from '../access/access.js';
import type { Scope } from './sql-scope.js';

/** The form of the name of an application's own setting, such as `app.tenant`. */
const DOTTED_NAME = /\b[a-z_]\w{0,62}(?:\.[a-z_]\w{0,62})+/gi;

export function changesOfSet({ kind, name = '', is_local }: Sql.VariableSetStmt): readonly SessionChange[] {
  if (is_local || kind?.startsWith('VAR_RESET') || name.startsWith('TRANSACTION')) return [];
  // `SET SESSION CHARACTERISTICS` changes settings of other names.
  return [kind === 'VAR_SET_MULTI' ? { kind: 'unknown' } : { kind: 'set', name: nameOf(name) }];
}

export function changesOfCall(name: string, args: readonly Sql.Node[], scope: Scope): readonly SessionChange[] {
  if (/^pg_(try_)?advisory_lock/.test(name)) return [{ kind: 'lock' }];
  if (name.startsWith('pg_advisory_unlock')) return [{ kind: 'unlock' }];
  if (name !== 'set_config') return [];
  const [settings, , isLocal] = args.map((arg) => scope.valuesOf(arg));
  if (isLocal?.every((value) => /^(t|y|on|1)/i.test(value))) return [];
  return settings?.map((setting) => ({ kind: 'set', name: nameOf(setting) })) ?? [{ kind: 'set' }];
}

/** The changes of code that cannot be analysed. Any dotted name in its source or parameters may be a setting. */
export function unknownChanges(texts: readonly string[]): readonly SessionChange[] {
  const names = new Set(texts.flatMap((text) => text.match(DOTTED_NAME) ?? []).map(nameOf));
  return [{ kind: 'unknown' }, ...[...names].map((name) => ({ kind: 'unknown', name }) as const)];
}

function nameOf(setting: string): string {
  return `SET ${setting.toLowerCase()}`;
}

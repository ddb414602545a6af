// What built-in functions and commands touch besides tables.
import type * as Sql from 'libpg-query';
import type { Touch } from '../access/access.js';
import { lastOf } from '../../../runtime/collections/lists.js';
import { anything } from './sql-changes.js';
import { namesOf } from './sql-parser.js';
import { canonical, NULL, type Scope, type Values } from './sql-scope.js';

/** Built-in functions that run a query, or use data outside of tables. */
const OPAQUE_FUNCTION =
  /^(lo_|lo(read|write)$|dblink|crosstab|connectby$|setval$|ts_stat$|pg_(terminate|cancel)_backend$)|_to_xml/;
/** These settings decide which tables and rows any later statement sees. */
export const AMBIENT_SETTINGS: readonly string[] = ['search_path', 'role', 'session_authorization'];

/** The touches of a call of the function `name`. A function that is not listed here, such as `lower`, has none. */
export function builtInTouches(name: string, args: readonly Sql.Node[], scope: Scope): readonly Touch[] {
  const first = scope.valuesOf(args[0]);
  if (name === 'pg_notify') return named('channel', 'write', first);
  if (name === 'current_setting') return setting('read', first);
  if (name === 'set_config') {
    const [, , isLocal] = args;
    return scope.valuesOf(isLocal)?.join() === 'true' ? [] : setting('write', first);
  }
  if (name === 'nextval') return [{ kind: 'table', name: 'a sequence', mode: 'write' }];
  if (name === 'currval' || name === 'lastval') return [anything('read')];
  if (OPAQUE_FUNCTION.test(name)) return [anything('write')];
  if (!/^pg_(try_)?advisory_/.test(name)) return [];
  const key = lockKey(args, scope);
  return named('lock', name.endsWith('_shared') ? 'share' : 'lock', key ? [`advisory lock ${key}`] : undefined);
}

/**
 * The touches of settings that other requests can see, because a pool passes a connection on with its settings. Only
 * `AMBIENT_SETTINGS` and the application's own settings count. The name of an own setting has a dot, as in `app.tenant_id`.
 */
export function setting(mode: Touch['mode'], names: Values): readonly Touch[] {
  const shared = names
    ?.map((name) => name.toLowerCase())
    .filter((name) => name.includes('.') || AMBIENT_SETTINGS.includes(name));
  return named('setting', mode, shared);
}

/** One touch for each name. If the names are unknown, one touch that covers all. */
export function named(kind: Touch['kind'], mode: Touch['mode'], names: Values): readonly Touch[] {
  if (names === undefined) return [{ kind, name: kind === 'lock' ? 'advisory lock' : '', isPrefix: true, mode }];
  return names.filter((name) => name !== NULL).map((name) => ({ kind, name, mode }));
}

/** The text of the key of an advisory lock, if it is a constant or the hash of one. */
function lockKey(args: readonly Sql.Node[], scope: Scope): string | undefined {
  const parts = args.map((arg) => {
    if ('FuncCall' in arg) {
      const name = lastOf(namesOf(arg.FuncCall.funcname));
      const hashed = name.startsWith('hashtext') ? lockKey(arg.FuncCall.args ?? [], scope) : undefined;
      return hashed === undefined ? undefined : `${name}(${hashed})`;
    }
    const values = scope.valuesOf(arg)?.map(canonical);
    return values?.length === 1 ? values[0] : undefined;
  });
  return parts.includes(undefined) ? undefined : parts.join(', ');
}

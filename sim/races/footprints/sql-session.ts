// Finds what an SQL statement changes in its session: its settings and its advisory locks. A function's own statements are not
// followed, because they may not run. The exception is an unlock, so that no lock is wrongly taken for held.
import type * as Sql from 'libpg-query';
import { lastOf } from '../../../runtime/collections/lists.js';
import type { SessionChange } from '../access/access.js';
import type { SqlCommand } from '../access/wire/exchange.js';
import { lockKey } from './sql-built-ins.js';
import { namesOf, walk } from './sql-parser.js';
import type { Scope } from './sql-scope.js';

/** These end with the transaction, or only name the connection. */
const NOT_INHERITED = /^(transaction|application_name$)/i;
const SESSION_FUNCTION = /^(set_config|pg_(try_)?advisory_(un)?lock(_shared|_all)?)$/;

/** @param calls The names of all functions that the statements may call, also through other functions. */
export function sessionChangesOf(
  statements: readonly Sql.Node[],
  calls: ReadonlySet<string>,
  scope: Scope,
  command: SqlCommand,
): readonly SessionChange[] {
  const changes: SessionChange[] = [];
  const names = [...calls].filter((name) => SESSION_FUNCTION.test(name));
  for (const statement of statements) {
    if ('VariableSetStmt' in statement) changes.push(...changesOfSet(statement.VariableSetStmt, scope));
    else if ('DiscardStmt' in statement && statement.DiscardStmt.target === 'DISCARD_ALL')
      changes.push({ kind: 'reset' }, { kind: 'unlock' });
    else if ('SelectStmt' in statement && names.length > 0)
      walk(statement, (type, node) => {
        if (type === 'FuncCall') changes.push(...changesOfCall(node as Sql.FuncCall, scope, command));
      });
  }
  const hidesUnlock = names.some((name) => name.includes('unlock')) && !changes.some(({ kind }) => kind === 'unlock');
  return hidesUnlock ? [...changes, { kind: 'unlock' }] : changes;
}

function changesOfSet({ kind, name = '', args = [], is_local }: Sql.VariableSetStmt, scope: Scope): SessionChange[] {
  if (is_local) return [];
  if (kind === 'VAR_RESET_ALL') return [{ kind: 'reset' }];
  return changesOfSetting(name, args.map((arg) => scope.valuesOf(arg)?.join() ?? '?').join());
}

function changesOfSetting(setting: string, value: string): SessionChange[] {
  if (NOT_INHERITED.test(setting)) return [];
  const name = `SET ${setting.toLowerCase()}`;
  return [/^(none)?$/i.test(value) ? { kind: 'reset', name } : { kind: 'set', name, value }];
}

function changesOfCall({ funcname, args = [] }: Sql.FuncCall, scope: Scope, { returned }: SqlCommand): SessionChange[] {
  const name = lastOf(namesOf(funcname));
  if (!SESSION_FUNCTION.test(name)) return [];
  if (name === 'set_config') {
    const [setting, value = '?', isLocal = ''] = args.map((arg) => scope.valuesOf(arg)?.join());
    return setting !== undefined && /^f/i.test(isLocal) ? changesOfSetting(setting, value) : [];
  }
  const key = args.length === 0 ? undefined : lockKey(args, scope);
  if (name.includes('unlock')) return [{ kind: 'unlock', ...(key !== undefined && { value: key }) }];
  // A computed column has the number 0.
  const isTaken = !name.includes('try') || /^t(rue)?$/.test(returned?.get(0)?.join() ?? '');
  return isTaken ? [{ kind: 'lock', value: key ?? '?' }] : [];
}

import { Buffer } from 'node:buffer';
import { message, namedQuery, repliesIn, resultOf, StatementError } from '../../../database/engines/postgres-client.js';
import type { Probe, SessionValue } from '../change-log.js';

export const postgresProbe: Probe = {
  logOut: 'X\0\0\0\x04',
  request: (settings) => namedQuery('orrery', queryFor(settings)).toString('latin1'),
  split(received) {
    const all = repliesIn(Buffer.from(received, 'latin1'));
    if (all === undefined) return { forClient: '', unread: received };
    const own = all.slice(0, all.findIndex(({ type }) => type === 'Z') + 1);
    // The server has ended the session, and the client must learn why.
    if (own.length === 0) return { forClient: received };
    const encoded = (messages: typeof own): string =>
      messages.map(({ type, body }) => message(type, body).toString('latin1')).join('');
    const rest = received.slice(encoded(own).length);
    // The reply to a probe has a CloseComplete. Any other is for a statement that the client had pipelined.
    if (!own.some(({ type }) => type === '3')) {
      const later = this.split(rest);
      return { ...later, forClient: encoded(own) + later.forClient };
    }
    const notifications = own.filter(({ type }) => type === 'A');
    return { forClient: encoded(notifications) + rest, result: valuesIn(own) };
  },
};

function valuesIn(replies: Parameters<typeof resultOf>[0]): { readonly values?: readonly SessionValue[] } {
  try {
    return { values: resultOf(replies) as SessionValue[] };
  } catch (error) {
    if (!(error instanceof StatementError)) throw error;
    return {};
  }
}

/**
 * `pg_settings` has neither the role nor the application's own settings. To learn their defaults, the query resets them for its
 * own transaction. The settings of a transaction end with it, and `application_name` only labels the connection.
 */
function queryFor(settings: readonly string[]): string {
  const names = ['role', 'session_authorization', ...settings.filter((name) => /^[\w.]+$/.test(name))];
  return `with listed as materialized (select lower(name) as name, setting, source, reset_val from pg_catalog.pg_settings),
      unlisted as materialized (select name, current_setting(name, true) as setting from unnest('{${names.join()}}'::text[]) name
        where name not in (select name from listed) order by 1)
    select 'SET ' || name as name, setting as value from listed
      where source = 'session' and setting <> reset_val and name !~ '^(transaction_|application_name$)'
    union all select 'SET ' || name, setting from unlisted
      where case when setting <> '' then setting is distinct from set_config(name, null, true) end
    union all select 'advisory lock', concat_ws(' ', classid, objid, objsubid, mode) from pg_catalog.pg_locks
      where locktype = 'advisory' and pid = pg_backend_pid()`;
}

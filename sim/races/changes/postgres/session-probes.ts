// Asks PostgreSQL which settings and advisory locks an application's session has. Only the session itself can read its settings,
// so the query goes into the application's own connection while it is idle, and the reply is kept from the client.
import { Buffer } from 'node:buffer';
import type { Observation } from '../../../../runtime/actor/observation.js';
import { message, namedQuery, repliesIn, resultOf, StatementError } from '../../../database/engines/postgres-client.js';
import type { Input } from '../../../database/server/server.js';
import type { Session } from '../../../database/session.js';

/** The value of a `message` for a database node. From the first one on, a session is also probed just before it closes. */
export type ProbeRequest = {
  /** The connections to probe now, such as `api:32768->db:5432`. A busy one gets no report. */
  readonly probe: readonly string[];
  /** The application's own settings, such as `app.tenant`. PostgreSQL cannot list them. */
  readonly settings: readonly string[];
};

/** A setting that differs from the session's default, such as `SET role`, or an `advisory lock`. */
export type SessionValue = { readonly name: string; readonly value: string };

/** Observed for each probe. `values` is unset if the query failed. */
export type ProbeReport = {
  readonly type: 'database-session';
  readonly connection: string;
  readonly values?: readonly SessionValue[];
};

const TERMINATE = 'X\0\0\0\x04';

export class SessionProbes {
  private settings: readonly string[] = [];
  /** For each session with a probe in flight: the part of the reply that has arrived. */
  private readonly replies = new WeakMap<Session, string>();

  constructor(private readonly observe: (report: Observation) => void) {}

  /** Returns the inputs that probe the requested sessions. */
  start({ probe, settings }: ProbeRequest, sessions: Iterable<Session>): readonly Input[] {
    this.settings = settings;
    const requested = [...sessions].filter(({ label }) => probe.includes(label));
    for (const connection of probe)
      if (!requested.some(({ label }) => label === connection)) this.report(connection, { values: [] });
    return requested.flatMap((session) => (session.isIdle ? this.ask(session) : []));
  }

  /** Takes the session's inputs. If they close it, a probe goes first. */
  takeInputs(session: Session): readonly Input[] {
    const { isIdle } = session;
    const inputs = session.takeInputs();
    const [first] = inputs;
    const closes = first?.kind === 'end' || (first?.kind === 'input' && first.bytes === TERMINATE);
    return isIdle && closes ? [...this.ask(session), ...inputs] : inputs;
  }

  /** Takes the server's output, and returns the part that is for the client. */
  forClient(session: Session, bytes: string): string {
    const earlier = this.replies.get(session);
    if (earlier === undefined) return bytes;
    const received = earlier + bytes;
    this.replies.set(session, received);
    const all = repliesIn(Buffer.from(received, 'latin1'));
    if (all === undefined) return '';
    this.replies.delete(session);
    const own = all.slice(0, all.findIndex(({ type }) => type === 'Z') + 1);
    // The server has ended the session, and the client must learn why.
    if (own.length === 0) return received;
    const encoded = (messages: typeof own): string =>
      messages.map(({ type, body }) => message(type, body).toString('latin1')).join('');
    const rest = received.slice(encoded(own).length);
    // The reply to a probe has a CloseComplete. Any other is for a statement that the client had pipelined.
    if (!own.some(({ type }) => type === '3')) {
      this.replies.set(session, '');
      return encoded(own) + this.forClient(session, rest);
    }
    this.report(session.label, valuesIn(own));
    const notifications = own.filter(({ type }) => type === 'A');
    return encoded(notifications) + rest;
  }

  private report(connection: string, values: Pick<ProbeReport, 'values'>): void {
    this.observe({ type: 'database-session', connection, ...values } satisfies ProbeReport);
  }

  private ask(session: Session): readonly Input[] {
    if (this.replies.has(session)) return [];
    this.replies.set(session, '');
    return [{ kind: 'input', id: session.id, bytes: namedQuery('orrery', queryFor(this.settings)).toString('latin1') }];
  }
}

function valuesIn(replies: Parameters<typeof resultOf>[0]): Pick<ProbeReport, 'values'> {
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

// Asks an SQL server which settings and advisory locks an application's session has. Only the session itself can read its settings,
// so the query goes into the application's own connection while it is idle, and the reply is kept from the client.
import type { Observation } from '../../../runtime/actor/observation.js';
import type { Input } from '../../database/server/server.js';
import type { Session } from '../../database/session.js';
import type { DatabaseKind } from '../../process-nodes.js';
import type { Probe, SessionValue } from './change-log.js';
import { mysqlProbe } from './mysql/session-probe.js';
import { postgresProbe } from './postgres/session-probe.js';

/** The value of a `message` for a database node. From the first one on, a session is also probed just before it closes. */
export type ProbeRequest = {
  /** The connections to probe now, such as `api:32768->db:5432`. A busy one gets no report. */
  readonly probe: readonly string[];
  /** The application's own settings, such as `app.tenant`. PostgreSQL cannot list them. */
  readonly settings: readonly string[];
};

/** Observed for each probe. `values` is unset if the query failed. */
export type ProbeReport = {
  readonly type: 'database-session';
  readonly connection: string;
  readonly values?: readonly SessionValue[];
};

export class SessionProbes {
  private settings: readonly string[] = [];
  /** For each session with a probe in flight: the part of the reply that has arrived. */
  private readonly replies = new WeakMap<Session, string>();

  private readonly probe: Probe;

  constructor(
    kind: DatabaseKind,
    private readonly observe: (report: Observation) => void,
  ) {
    this.probe = kind === 'mysql' ? mysqlProbe : postgresProbe;
  }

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
    const closes = first?.kind === 'end' || (first?.kind === 'input' && first.bytes === this.probe.logOut);
    return isIdle && closes ? [...this.ask(session), ...inputs] : inputs;
  }

  /** Takes the server's output, and returns the part that is for the client. */
  forClient(session: Session, bytes: string): string {
    const earlier = this.replies.get(session);
    if (earlier === undefined) return bytes;
    const { forClient, unread, result } = this.probe.split(earlier + bytes);
    if (unread === undefined) this.replies.delete(session);
    else this.replies.set(session, unread);
    if (result !== undefined) this.report(session.label, result);
    return forClient;
  }

  private report(connection: string, values: Pick<ProbeReport, 'values'>): void {
    this.observe({ type: 'database-session', connection, ...values } satisfies ProbeReport);
  }

  private ask(session: Session): readonly Input[] {
    if (this.replies.has(session)) return [];
    this.replies.set(session, '');
    return [{ kind: 'input', id: session.id, bytes: this.probe.request(this.settings) }];
  }
}

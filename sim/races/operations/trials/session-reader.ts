// After a trial, asks the SQL servers for the state of each session in which a statement may have left some.
import { groupBy, lastOf } from '../../../../runtime/collections/lists.js';
import { REDIS_DATABASE, type Access, type AccessLog } from '../../access/access.js';
import { leavesTransactionOpen } from '../../access/conflicts.js';
import type { SessionValue } from '../../changes/change-log.js';
import type { ProbeReport, ProbeRequest } from '../../changes/session-probes.js';
import type { SteeredRun } from './steered-run.js';

export interface SessionValues {
  /** By connection. A closed connection has the values that it had at its end. */
  readonly byConnection: ReadonlyMap<string, readonly SessionValue[]>;
  /** The settings that were first seen in this trial, on a connection that closed before they could be read. */
  readonly unread: readonly string[];
  /** The entries for `accept` that name state which can never be read. */
  readonly uncompared: readonly string[];
}

/** A job may be using a connection at the moment, so it is asked again. Each pause is 1 ms longer than the last. */
const FIRST_PAUSE_MS = 5;

export class SessionReader {
  private readonly reports = new Map<string, ProbeReport>();

  /** @param settings The application's own settings. All boots share this set, and each adds to it. */
  constructor(
    private readonly run: SteeredRun,
    private readonly send: (node: string, request: ProbeRequest) => void,
    private readonly settings: Set<string>,
  ) {}

  /** From now on, the node reports the state of each session that closes. */
  watch(node: string, probe: readonly string[] = []): void {
    this.send(node, { probe, settings: [...this.settings] });
  }

  note(report: ProbeReport): void {
    this.reports.set(report.connection, report);
  }

  /** @param limitMs How long to wait for a connection that is busy. */
  read({ accesses, sessions }: AccessLog, limitMs: number): SessionValues {
    const changing = accesses.filter(({ sessionChanges = [] }) =>
      sessionChanges.some(({ kind, name }) => kind !== 'unlock' && name !== REDIS_DATABASE),
    );
    const closed = new Set(sessions.filter(({ ended }) => ended).map(({ id }) => id));
    const unread = changing
      .filter(({ session }) => closed.has(session))
      .flatMap(({ sessionChanges = [] }) => sessionChanges.flatMap(({ kind, name }) => (kind === 'set' && name) || []))
      .filter((name) => name.includes('.') && !this.settings.has(settingOf(name)));
    const changes = changing.flatMap(({ sessionChanges = [] }) => sessionChanges);
    for (const { name } of changes) if (name?.includes('.')) this.settings.add(settingOf(name));

    const connections = new Set(changing.map(({ connection }) => connection));
    const latest = [...groupBy(accesses, ({ session }) => session).values()].map(lastOf);
    // An open transaction is session state by itself, and a probe would run inside it.
    const busy = this.probe(
      latest.filter(
        (last) => connections.has(last.connection) && !closed.has(last.session) && !leavesTransactionOpen(last),
      ),
      limitMs,
    );
    const reports = [...connections].flatMap((connection) => this.reports.get(connection) ?? []);
    this.reports.clear();
    const hasComputedName = changes.some(({ kind, name }) => kind === 'set' && name === undefined);
    const hasFailed = reports.some(({ values }) => values === undefined);
    return {
      byConnection: new Map(reports.map(({ connection, values = [] }) => [connection, values])),
      unread,
      uncompared: [
        ...(hasComputedName ? ['set_config'] : []),
        ...(hasFailed ? ['pg_settings'] : []),
        ...busy.map(({ database }) => `${database} (busy connection)`),
      ],
    };
  }

  /** Probes the sessions of these statements. Returns the statements whose sessions stayed busy. */
  private probe(accesses: readonly Access[], limitMs: number): readonly Access[] {
    // A restarted server may reuse the name of a connection that has closed.
    for (const { connection } of accesses) this.reports.delete(connection);
    const waiting = (): readonly Access[] => accesses.filter(({ connection }) => !this.reports.has(connection));
    for (let pauseMs = FIRST_PAUSE_MS, leftMs = limitMs; leftMs >= 0 && waiting().length > 0; leftMs -= pauseMs++) {
      for (const [node, own] of groupBy(waiting(), ({ database }) => database))
        this.watch(
          node,
          own.map(({ connection }) => connection),
        );
      this.run.runUntil(() => waiting().length === 0, pauseMs);
    }
    return waiting();
  }
}

/** `SET app.tenant` has the setting `app.tenant`. */
function settingOf(name: string): string {
  return name.slice('SET '.length);
}

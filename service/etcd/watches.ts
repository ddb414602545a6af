import type { StoreAnswer, StoreRequest } from '../../protocols/lease/index.js';
import type { WatchSpec } from '../../protocols/lease/messages.js';
import { clearInterval, setInterval } from '../../runtime/node/real-time.js';
import type { EtcdConnection } from './connection.js';
import { EtcdFailure } from './errors.js';
import { SessionWatch } from './session-watch.js';
import { WatchStream } from './watch-stream.js';

const SESSION_IDLE_MS = 10_000;

interface Session {
  round: number;
  heardAtMs: number;
  readonly watches: Map<string, SessionWatch>;
}

/** The watches of all sessions. A watch stays open while its session keeps requesting it. */
export class Watches {
  private readonly stream: WatchStream;
  private readonly sessions = new Map<string, Session>();
  private readonly idleCheck: NodeJS.Timeout;

  constructor(
    private readonly connection: EtcdConnection,
    private readonly respond: (message: StoreAnswer) => void,
  ) {
    this.stream = new WatchStream(connection);
    this.idleCheck = setInterval(() => this.forgetIdle(), SESSION_IDLE_MS / 4);
  }

  handleRound({ session: name, round, watches }: Extract<StoreRequest, { type: 'store-watch' }>): void {
    const session = this.sessions.get(name) ?? { round: -1, heardAtMs: 0, watches: new Map<string, SessionWatch>() };
    if (round <= session.round) return;
    this.sessions.set(name, session);
    session.round = round;
    session.heardAtMs = Date.now();
    const named = new Set(watches.map(({ watchId }) => watchId));
    for (const [watchId, watch] of session.watches) if (!named.has(watchId)) this.drop(session, watchId, watch);
    for (const spec of watches) this.applySpec(name, session, spec);
  }

  /** Handles a subscriber's request to resend events, after the subscriber has detected a gap. */
  handleResend({ session, watchId, nextRevision }: Extract<StoreRequest, { type: 'store-watch-next' }>): void {
    if (nextRevision > 0) this.sessions.get(session)?.watches.get(watchId)?.placeAt(nextRevision);
  }

  moved(): void {
    this.stream.leave();
  }

  close(): void {
    clearInterval(this.idleCheck);
    this.stream.close();
    this.sessions.clear();
  }

  private applySpec(name: string, session: Session, spec: WatchSpec): void {
    const known = session.watches.get(spec.watchId);
    if (known?.isFor(spec) === true) return known.syncWith(spec);
    if (known !== undefined) this.drop(session, spec.watchId, known);
    const fail = ({ error, detail }: EtcdFailure): void => {
      session.watches.delete(spec.watchId);
      this.respond({ type: 'store-watch-failed', session: name, watchId: spec.watchId, error, detail });
    };
    const problem = validateSpec(spec);
    if (problem !== undefined) return fail(new EtcdFailure('invalid', problem));
    const { connection, stream, respond } = this;
    const watch = new SessionWatch(name, spec, { connection, stream, respond, fail });
    session.watches.set(spec.watchId, watch);
    watch.syncWith(spec);
  }

  private drop(session: Session, watchId: string, watch: SessionWatch): void {
    session.watches.delete(watchId);
    watch.end();
  }

  private forgetIdle(): void {
    for (const [name, session] of this.sessions) {
      if (Date.now() - session.heardAtMs < SESSION_IDLE_MS) continue;
      for (const [watchId, watch] of session.watches) this.drop(session, watchId, watch);
      this.sessions.delete(name);
    }
  }
}

function validateSpec({ from = '', end, nextRevision }: WatchSpec): string | undefined {
  if (end !== undefined && end <= from) return 'end: must be after "from", or the range is empty';
  return nextRevision < 0 ? `nextRevision: ${nextRevision} is negative` : undefined;
}

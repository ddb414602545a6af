import type { StatementDelay } from '../faults/world-control.js';
import type { Session } from './session.js';

/** The active `slow-statement` faults of one database. Each holds back the input of at most one session. */
export class StatementDelays {
  private readonly active = new Map<string, StatementDelay & { held?: Session }>();

  add(name: string, delay: StatementDelay): void {
    this.active.set(name, { ...delay });
  }

  /** Returns the session that the fault held. */
  remove(name: string): Session | undefined {
    const held = this.active.get(name)?.held;
    this.active.delete(name);
    return held;
  }

  holds(session: Session): boolean {
    return this.active.size > 0 && [...this.active.values()].some(({ held }) => held === session);
  }

  /** Called with the statements that have arrived on a session. Returns the sessions that this releases. */
  arrive(session: Session, statements: readonly string[]): readonly Session[] {
    const matching = [...this.active].filter(([, { statement }]) =>
      statements.some((name) => name === (statement ?? name)),
    );
    const met = matching.filter(([, { held, untilRepeated }]) => held !== undefined && untilRepeated === true);
    if (met.length > 0) return met.map(([name]) => this.remove(name)!);
    const free = matching.find(([, { held, client = session.client }]) => !held && client === session.client);
    if (free !== undefined) free[1].held = session;
    return [];
  }
}

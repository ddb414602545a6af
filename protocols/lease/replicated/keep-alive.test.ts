import { describe, expect, it } from 'vitest';
import { IsolatedServer } from './isolated-server.fixture.js';

const LEASE = 'mine';
const KEPT = { type: 'store-kept', leaseId: LEASE, attempt: 7, ttlMs: 1000 };
const WHOLE_NOTED = { kind: 'lease-checkpoint', leases: [{ leaseId: LEASE, remainingMs: 1000 }] };
const END = { kind: 'lease-expire', leaseId: LEASE };

/** A server with a one-second lease whose checkpointed TTL is `notedMs`. */
class Keeper extends IsolatedServer {
  constructor(notedMs = 1000, options: object = {}) {
    super(options);
    this.granted(LEASE);
    if (notedMs < 1000) this.notes(notedMs);
  }
  notes(remainingMs: number): void {
    this.apply({ kind: 'lease-checkpoint', leases: [{ leaseId: LEASE, remainingMs }] });
  }
  keepAlive(): void {
    this.ask({ type: 'store-keep-alive', leaseId: LEASE, attempt: 7 });
  }
}

describe('a keep-alive of a replicated lease', () => {
  it('is answered once Raft confirms leadership, and keeps the lease alive meanwhile', () => {
    const server = new Keeper().promoted();
    server.passMs(600);
    server.keepAlive();
    server.passMs(999);
    expect([server.answers(), server.proposals]).toEqual([[], []]);
    server.confirm();
    expect(server.answers()).toEqual([KEPT]);
    server.passMs(999);
    expect(server.proposals).toEqual([]);
    server.passMs(1);
    expect(server.proposals).toEqual([END]);
  });

  it.each([1000, 400])('does not renew a lease that ran out during a pause (checkpoint: %i ms)', (notedMs) => {
    const server = new Keeper(notedMs).promoted();
    server.keepAlive();
    // After the pause, Raft's response is handled before the expiry timer.
    server.node.nowUs += 1_000_000;
    server.commit();
    server.confirm();
    expect([server.answers(), server.proposals]).toEqual([[], [END]]);
  });

  it('cannot cancel a proposed expiry, even if the proposal fails', () => {
    const server = new Keeper().promoted();
    server.keepAlive();
    server.passMs(1000);
    expect(server.proposals).toEqual([END]);
    server.confirm();
    server.keepAlive();
    expect(server.answers()).toEqual([]);
    server.commit();
    expect(server.answers()).toEqual([{ type: 'store-lease-gone', leaseId: LEASE, attempt: 7 }]);
    const refused = new Keeper().promoted();
    refused.passMs(1000);
    refused.fail();
    refused.keepAlive();
    refused.commit();
    expect(refused.answers()).toEqual([]);
    refused.passMs(100);
    expect(refused.proposals).toEqual([END]);
  });

  it('is redirected by a follower, or if the term changed while it was pending', () => {
    const follower = new Keeper();
    follower.becomes('follower', 1, 'n3');
    follower.keepAlive();
    expect(follower.answers()).toEqual([{ type: 'store-elsewhere', leader: 'n3' }]);
    expect(follower.questions).toEqual([]);
    for (const isPromoted of [true, false]) {
      const server = new Keeper().promoted(1);
      server.keepAlive();
      const [asked] = server.take();
      server.becomes('follower', 2, 'n3');
      server.becomes('leader', 3);
      if (isPromoted) server.confirm();
      const confirmed = { type: 'read-done', index: 1, result: { kind: 'revision', revision: 0 } } as const;
      server.say(confirmed, asked?.replyTo);
      expect(server.answers()).toEqual([{ type: 'store-elsewhere', leader: '' }]);
    }
  });

  it('checkpoints the full TTL first, but only if the log has or will have less', () => {
    const whole = new Keeper().promoted();
    whole.keepAlive();
    expect(whole.proposals).toEqual([]);

    const short = new Keeper(400).promoted();
    short.keepAlive();
    short.confirm();
    expect([short.answers(), short.proposals]).toEqual([[], [WHOLE_NOTED]]);
    short.commit();
    expect(short.answers()).toEqual([KEPT]);
    expect(short.state.store.leases.get(LEASE)?.remainingMs).toBe(1000);

    const soonShort = new Keeper(1000, { checkpointEveryMs: 400 }).promoted();
    soonShort.passMs(200);
    const note = { ...WHOLE_NOTED, leases: [{ leaseId: LEASE, remainingMs: 800 }] };
    soonShort.keepAlive();
    expect(soonShort.proposals).toEqual([note, WHOLE_NOTED]);

    // While the keep-alive waits for its read index, the server proposes a checkpoint with a lower TTL.
    const meanwhile = new Keeper(1000, { checkpointEveryMs: 400 }).promoted();
    meanwhile.keepAlive();
    meanwhile.passMs(200);
    meanwhile.confirm();
    expect([meanwhile.answers(), meanwhile.proposals]).toEqual([[], [note, WHOLE_NOTED]]);
    meanwhile.commit();
    expect(meanwhile.answers()).toEqual([KEPT]);
  });

  it('is answered while a later checkpoint, counted from the keep-alive, is in flight', () => {
    const server = new Keeper(1000, { checkpointEveryMs: 400 }).promoted();
    server.passMs(200);
    server.keepAlive();
    server.commit(1);
    server.passMs(400);
    const later = { ...WHOLE_NOTED, leases: [{ leaseId: LEASE, remainingMs: 600 }] };
    expect(server.proposals).toEqual([WHOLE_NOTED, later]);
    server.commit(1);
    expect([server.answers(), server.proposals]).toEqual([[KEPT], [later]]);
  });

  it('that arrives before promotion restores the full TTL despite a lower checkpoint', () => {
    const server = new Keeper(400);
    server.becomes('leader', 1);
    server.keepAlive();
    server.passMs(50);
    server.confirm();
    expect([server.answers(), server.proposals]).toEqual([[], [WHOLE_NOTED]]);
    server.passMs(999);
    expect(server.proposals).toEqual([WHOLE_NOTED]);
    server.commit();
    expect(server.answers()).toEqual([KEPT]);
  });
});

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { resetFor, type TcpSegment } from '../../network/tcp-segments.js';
import { BUFFER_BYTES, Connection, type Syn } from './connection.js';

const SYN: Syn = {
  type: 'tcp-syn',
  source: 1,
  sourceAddress: '10.0.0.1',
  sourcePort: 5,
  address: '10.0.0.2',
  port: 80,
};
const PATTERN = Buffer.alloc(
  4 * BUFFER_BYTES,
  Uint8Array.from({ length: 251 }, (_, index) => index),
);

/** Two connections and the link between them. Each fate lists the delays of a segment's copies. Later ones arrive. */
class Link {
  readonly ends = [new Connection(1, 'client', SYN), new Connection(2, 'server', SYN)] as const;
  readonly log: TcpSegment[] = [];
  nowUs = 0;
  private inFlight: { atUs: number; to: number; segment: TcpSegment }[] = [];
  private hasSyn = false;

  constructor(public fateOf: (index: number) => readonly number[] | undefined = () => undefined) {}

  /** Runs until nothing is left to do before the given time. `act` stands for the programs at both ends. */
  run(untilUs: number, act: () => void = () => undefined): void {
    for (;;) {
      act();
      const active = this.ends.slice(0, this.hasSyn ? 2 : 1);
      active.forEach((end, index) => end.poll(this.nowUs).forEach((segment) => this.send(1 - index, segment)));
      this.inFlight.sort((a, b) => a.atUs - b.atUs);
      const nextUs = Math.min(this.inFlight[0]?.atUs ?? Infinity, ...active.map(({ dueUs }) => dueUs));
      if (nextUs > untilUs) return void (this.nowUs = untilUs);
      this.nowUs = nextUs;
      if (this.inFlight[0]?.atUs === nextUs) this.deliver(this.inFlight.shift()!);
    }
  }

  private deliver({ to, segment }: { to: number; segment: TcpSegment }): void {
    if (segment.type === 'tcp-syn') return void (this.hasSyn = true);
    const reset = this.ends[to]!.receive(segment, this.nowUs);
    if (reset !== undefined) this.send(1 - to, reset);
  }

  private send(to: number, segment: TcpSegment): void {
    const delaysUs = this.fateOf(this.log.push(segment) - 1) ?? [1000];
    for (const delayUs of delaysUs) this.inFlight.push({ atUs: this.nowUs + delayUs, to, segment });
  }
}

const program = fc.record({
  writes: fc.array(fc.oneof(fc.nat(20), fc.nat(20), fc.nat(BUFFER_BYTES / 2)), { maxLength: 8 }),
  readsFromUs: fc.constantFrom(0, 0, 3_000_000),
});
const delayUs = fc.oneof(fc.integer({ min: 1, max: 5000 }), fc.integer({ min: 1, max: 5_000_000 }));
const fates = fc.array(fc.array(delayUs, { maxLength: 2 }), { maxLength: 60, size: 'max' });

test('each side reads exactly what the other wrote, whatever is lost, duplicated or reordered', async () => {
  const property = fc.property(program, program, fates, (client, server, fateList) => {
    const link = new Link((index) => fateList[index]);
    const sides = [client, server].map((side) => ({ ...side, left: [...side.writes], written: 0, read: 0 }));
    const act = (): void =>
      link.ends.forEach((end, index) => {
        const side = sides[index]!;
        if (!end.isEstablished) return;
        while (side.left[0] === 0) side.left.shift();
        const count = end.write(PATTERN.subarray(side.written, side.written + (side.left[0] ?? 0)));
        side.written += count;
        if (side.left.length > 0) side.left[0]! -= count;
        else end.end();
        expect(end.readableBytes).toBeLessThanOrEqual(BUFFER_BYTES);
        if (link.nowUs < side.readsFromUs) return;
        const bytes = end.read(end.readableBytes);
        expect(PATTERN.subarray(side.read, (side.read += bytes.length)).equals(bytes)).toBe(true);
        if (end.hasPeerEnded && side.left.length === 0) end.close();
      });
    for (const untilUs of [3_000_000, 600_000_000]) link.run(untilUs, act);
    const total = (writes: number[]): number => writes.reduce((sum, count) => sum + count, 0);
    expect(sides.map(({ read }) => read)).toEqual([total(server.writes), total(client.writes)]);
    for (const end of link.ends) {
      expect(end).toMatchObject({ hasPeerEnded: true, isFinished: true });
      // A lost last acknowledgement is answered with a reset, which a closed socket does not report.
      expect([undefined, 'EPIPE']).toContain(end.error);
    }
  });
  // 60 lost segments of a handshake stay just below its timeout.
  await fc.assert(property, { numRuns: sized(150, 5000) });
});

function established(): Link {
  const link = new Link();
  link.run(10_000);
  link.log.length = 0;
  return link;
}

test('requests and responses carry the acknowledgements, and an idle connection has no timer', () => {
  const link = established();
  for (const end of [...link.ends, ...link.ends]) {
    end.write(PATTERN.subarray(0, 10));
    link.run(link.nowUs + 5000);
  }
  link.run(1e9);
  expect(link.log.map(({ type }) => type)).toEqual(['tcp-data', 'tcp-data', 'tcp-data', 'tcp-data', 'tcp-ack']);
  expect(link.ends.map(({ dueUs }) => dueUs)).toEqual([Infinity, Infinity]);
});

test('a full receive buffer never times out, and a lost window update only delays the writer', () => {
  const link = established();
  const [writer, reader] = link.ends;
  link.run(2000e6, () => writer.write(PATTERN));
  expect([writer.error, reader.readableBytes]).toEqual([undefined, BUFFER_BYTES]);
  const update = link.log.length;
  link.fateOf = (index) => (index === update ? [] : undefined);
  reader.read(BUFFER_BYTES);
  link.run(2005e6);
  expect(reader.readableBytes).toBe(BUFFER_BYTES);
});

test('a reset does not overtake the bytes that were written before it', () => {
  const link = established();
  const [client, server] = link.ends;
  client.write(PATTERN.subarray(0, 1));
  link.run(1e6);
  const response = link.log.length;
  link.fateOf = (index) => (index === response ? [] : undefined);
  server.write(PATTERN.subarray(0, 7));
  server.close();
  link.run(2e6);
  expect([client.readableBytes, client.error]).toEqual([7, 'ECONNRESET']);
});

test('segments from another socket do not disturb a connection', () => {
  const [client] = established().ends;
  client.receive(resetFor(SYN)!, 0);
  expect(client.receive({ type: 'tcp-syn-ack', source: 3, target: 1 }, 0)).toMatchObject({
    type: 'tcp-reset',
    target: 3,
  });
  expect([client.error, client.isFinished]).toEqual([undefined, false]);
});

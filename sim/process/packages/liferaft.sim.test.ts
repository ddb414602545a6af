import { expect, test } from 'vitest';
import { processScenario, simulate, writeProject } from '../simulate.fixture.js';
import { runRepeatably, withFault } from './repeat.fixture.js';

const NODES = ['n1', 'n2', 'n3'];

/** A member that sends each packet over a TCP connection of its own. Its log is always empty. */
const member = (options: string): string => `
  import net from 'node:net';
  import { hostname } from 'node:os';
  import Raft from 'liferaft';
  class EmptyLog { getLastInfo = async () => ({ index: 0, term: 0, committedIndex: 0 }); }
  function readJson(socket, use) {
    let text = '';
    socket.setTimeout(2000, () => socket.destroy());
    socket.on('data', (chunk) => (text += chunk)).on('end', () => text && use(JSON.parse(text))).on('error', () => {});
  }
  class Member extends Raft {
    write(packet, done) {
      readJson(net.connect(7000, this.address).end(JSON.stringify(packet)), (reply) => done(null, reply));
    }
  }
  const raft = new Member(hostname(), { 'election min': 1500, 'election max': 3000, heartbeat: 1000, ${options} });
  for (const peer of ${JSON.stringify(NODES)}) raft.join(peer);
  raft.on('leader', () => console.log(hostname(), raft.term, Math.round(process.uptime())));
  net.createServer({ allowHalfOpen: true }, (socket) =>
    readJson(socket, (packet) => raft.emit('data', packet, async (reply) => socket.end(JSON.stringify(await reply))))).listen(7000);`;

const cluster = (options: string) => Object.fromEntries(NODES.map((id) => [id, member(options)]));

test('liferaft elects a leader, and another one when the first crashes', async () => {
  const programs = cluster('Log: EmptyLog');
  const folder = writeProject({ 'member.mjs': programs['n1']! });
  const calm = await simulate(processScenario(folder, Object.fromEntries(NODES.map((id) => [id, 'member.mjs']))));
  expect(calm.lines).toHaveLength(1);
  const [leader, term] = calm.lines[0]!.split(' ');
  const lines = await runRepeatably(programs, withFault('crash', leader!, 10_000, 10_000));
  expect(lines[0]).toBe(calm.lines[0]);
  const [successor, laterTerm] = lines[1]!.split(' ');
  expect(successor).not.toBe(leader);
  expect(Number(laterTerm)).toBeGreaterThan(Number(term));
});

test('a liferaft follower without the optional log dies at the first heartbeat', async () => {
  const folder = writeProject({ 'member.mjs': member('') });
  const { violation } = await simulate(
    processScenario(folder, Object.fromEntries(NODES.map((id) => [id, 'member.mjs']))),
  );
  expect(violation).toMatch(/^process-failed: .*unhandled rejection .*reading 'getLastInfo'/);
});

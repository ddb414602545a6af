import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../../runtime/node/index.js';
import { freePort } from '../../../test-support/free-port.js';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { raftClient, raftMember, stateMachine } from './index.js';

const definition = {
  init: () => ({ total: 0, kept: null }),
  commands: {
    add(state, amount, { notify }) {
      notify({ total: (state.total += amount) });
      return state.total;
    },
    keep: (state, value) => (state.kept = value),
    refuse() {
      throw Object.assign(new RangeError('the seat is taken'), { code: 'TAKEN', socket: new WeakMap() });
    },
    leak: () => ({ pattern: /x/ }),
  },
  queries: { total: (state) => state.total, kept: (state) => state.kept, broken: (state) => state.missing.field },
};
const counter = stateMachine(definition);

const PATIENT = { timeoutMs: 120_000 };
const failure = (code, mayHaveHappened, text = '') => ({
  name: 'RequestError',
  code,
  mayHaveHappened,
  message: expect.stringContaining(text),
});

/** Returns a function that starts one of the nodes `ids`. The first `founders` of them found the group. */
async function cluster(ids, parameters = {}, founders = ids.length) {
  const folder = temporaryFolder();
  const peers = {};
  for (const id of ids) peers[id] = { host: '127.0.0.1', port: await freePort() };
  const fast = { members: ids.slice(0, founders), electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 30 };
  return async (id, machine = counter, own = {}) => {
    const warnings = [];
    const node = await startNode({
      node: id,
      cluster: 'test',
      listen: peers[id],
      peers,
      dataDirectory: join(folder, id),
      actors: [raftMember(machine, { ...fast, ...parameters, ...own })],
      journal: 'written',
      limits: { minBackoffMs: 5, maxBackoffMs: 50, maxQueuedMs: 1 },
      event: ({ warning }) => void (warning !== undefined && warnings.push(warning)),
    });
    onTestFinished(() => node.stop());
    return { node, group: raftClient(node, machine), warnings };
  };
}

/** A client whose requests go through `ask`. */
const clientWith = (node, ask) =>
  raftClient({ node: node.node, signal: node.signal, stateOf: node.stateOf.bind(node), ask }, counter);

const THREE = ['n1', 'n2', 'n3'];
const startAll = async (start) => Promise.all(THREE.map((id) => start(id)));
const startOne = async (parameters) => (await cluster(['n1'], parameters))('n1');

describe('a call', () => {
  it('takes effect once for each request id, on any member, with values of any kind', async () => {
    const members = await startAll(await cluster(THREE));
    const totals = await Promise.all(members.map(({ group }) => group.add(5, { requestId: 'same', ...PATIENT })));
    expect(totals).toEqual([5, 5, 5]);
    const value = { at: new Date(5), bytes: Buffer.alloc(900_000, 1), sizes: new Map([[1n, undefined]]) };
    expect(await members[0].group.keep(value, { requestId: 'same', ...PATIENT })).toStrictEqual(value);
    for (const { group } of members) expect(await group.kept(undefined, PATIENT)).toStrictEqual(value);
  });

  it('is rejected if its request id was used with another input', async () => {
    const { group } = await startOne();
    const keep = (value) => group.keep(value, { requestId: 'same', ...PATIENT });
    const first = { at: new Date(1), tags: ['a'] };
    await keep(first);
    const reuse = failure('invalid', false, 'requestId "same" belongs to a command with another input');
    await expect(keep({ ...first, at: new Date(2) })).rejects.toMatchObject(reuse);
    expect(await keep({ tags: ['a'], at: new Date(1) })).toEqual(first);
  });

  it('rejects with what the command or query threw, and the member goes on', async () => {
    const { group } = await startOne();
    const cause = { name: 'RangeError', code: 'TAKEN' };
    await expect(group.refuse(undefined, PATIENT)).rejects.toMatchObject({
      ...failure('failed', false, 'taken'),
      cause,
    });
    await expect(group.broken(undefined, PATIENT)).rejects.toMatchObject(failure('failed', false, 'field'));
    await expect(group.leak(undefined, PATIENT)).rejects.toMatchObject(
      failure('failed', false, 'result.pattern: an instance of RegExp'),
    );
    expect(await group.add(1)).toBe(1);
  });

  it('is refused before any effect if its input or options are invalid', async () => {
    const { node, group } = await startOne();
    await group.total(undefined, PATIENT);
    await expect(group.keep({ f() {} })).rejects.toMatchObject(failure('invalid', false, 'input.f: a function'));
    await expect(group.keep('x'.repeat(2e6))).rejects.toMatchObject(failure('invalid', false, 'the limit is'));
    await expect(group.add(1, { requestId: 7 })).rejects.toMatchObject(failure('invalid', false, 'requestId'));
    await expect(group.add(1, { requestID: 'r' })).rejects.toMatchObject(
      failure('invalid', false, 'no option requestID'),
    );
    await expect(group.leak({ requestId: 'r' })).rejects.toMatchObject(
      failure('invalid', false, 'leak(undefined, { requestId })'),
    );
    const raw = await node.ask('raft', { type: 'propose', requestId: 'raw', command: { upgrade: {} } });
    expect(raw).toMatchObject({ type: 'propose-failed', error: 'invalid' });
    await node.stop();
    await expect(group.add(1)).rejects.toMatchObject(failure('stopped', false));
  });

  it('says whether it may have happened when there is no quorum', async () => {
    const alone = await (await cluster(THREE))('n1');
    // On a slow machine the last attempt could time out before its refusal arrives, and its outcome would be unknown.
    const patient = clientWith(alone.node, (to, message) => alone.node.ask(to, message, PATIENT));
    await expect(patient.add(1, { timeoutMs: 200 })).rejects.toMatchObject(failure('timeout', false, 'add did not'));

    const members = await startAll(await cluster(THREE, { checkQuorum: false }));
    await members[0].group.add(1, PATIENT);
    await expect.poll(() => members.filter(({ group }) => group.status().role === 'leader')).toHaveLength(1);
    const leader = members.find(({ group }) => group.status().role === 'leader');
    await Promise.all(members.filter((member) => member !== leader).map(({ node }) => node.stop()));
    await expect(leader.group.add(1, { timeoutMs: 200 })).rejects.toMatchObject(failure('timeout', true));
    await expect(leader.group.total(undefined, { timeoutMs: 200 })).rejects.toMatchObject(failure('timeout', false));
  });

  it('is not applied again when its retry comes after the group has forgotten the request', async () => {
    const { node, group } = await startOne();
    await group.total(undefined, PATIENT);
    let isFirst = true;
    // The first reply is lost, and 10,000 other commands come before the retry.
    const ask = async (...request) => {
      const reply = await node.ask(...request);
      if (!isFirst) return reply;
      isFirst = false;
      await Promise.all(Array.from({ length: 10_000 }, () => group.keep(null, PATIENT)));
      return { type: 'propose-failed', error: 'unknown', detail: 'lost' };
    };
    await expect(clientWith(node, ask).add(1, PATIENT)).rejects.toMatchObject(failure('unavailable', true));
    expect(await group.total()).toBe(1);
  });
});

describe("a caller's requestId", () => {
  it('is kept after 10,000 other commands, by a new leader that got a snapshot, and after a restart', async () => {
    const start = await cluster(THREE, { compactAfterEntries: 2000, keepEntries: 0 });
    const [first, second, third] = await startAll(start);
    await third.group.total(undefined, PATIENT);
    await third.node.stop();
    const id = { requestId: 'order-7', ...PATIENT };
    const repeat = async ({ group }) => {
      await group.total(undefined, PATIENT);
      expect([await group.add(1, id), await group.total(undefined, PATIENT)]).toEqual([1, 1]);
      await expect(group.refuse(undefined, id)).rejects.toMatchObject(failure('failed', false, 'taken'));
    };
    await repeat(first);
    await first.group.keep('x'.repeat(300), id);
    await Promise.all(Array.from({ length: 10_000 }, () => first.group.keep(null, PATIENT)));
    await repeat(second);
    await expect(second.group.add(2, id)).rejects.toMatchObject(failure('invalid', false, 'another input'));
    await expect(second.group.keep('x'.repeat(300), id)).rejects.toMatchObject(failure('failed', true, 'already run'));

    const behind = await start('n3');
    for (const gone of ['n1', 'n2']) await behind.group.removeMember(gone, PATIENT);
    await repeat(behind);
    await behind.node.stop();
    await repeat(await start('n3'));
  });

  it('is forgotten by all members of an idle group after its period', async () => {
    const start = await cluster(THREE);
    const brief = stateMachine({ ...definition, keepRequestIdsMs: 500 });
    const members = await Promise.all(THREE.map((id) => start(id, brief)));
    const isForgotten = ({ replica }) =>
      replica.machine.callerIds.clockMs > 500 && replica.machine.callerIds.bytes === 0;
    await members[0].group.add(1, { requestId: 'a', ...PATIENT });
    for (const { node } of members)
      await expect.poll(() => node.stateOf('raft', isForgotten), { timeout: 30_000 }).toBe(true);
    expect(await members[1].group.total(undefined, PATIENT)).toBe(1);
    expect(members.flatMap(({ warnings }) => warnings)).toEqual([]);
  });

  it('is refused immediately when the group has no room for it, unlike other calls', async () => {
    const small = stateMachine({ ...definition, maxRequestIdBytes: 1 });
    const { group, warnings } = await (await cluster(['n1']))('n1', small);
    const add = (requestId) => group.add(1, { requestId, ...PATIENT });
    await add('a');
    await expect(add('b')).rejects.toMatchObject(failure('unavailable', false, 'raise maxRequestIdBytes'));
    expect([await add('a'), await add(undefined)]).toEqual([1, 2]);
    expect(warnings).toEqual([expect.stringContaining('maxRequestIdBytes')]);
  });
});

it('makes concurrent calls wait, and refuses those that have waited too long without sending them', async () => {
  const { node, group } = await startOne();
  await group.total(undefined, PATIENT);
  const { promise: released, resolve: release } = Promise.withResolvers();
  const slow = clientWith(node, (...request) => released.then(() => node.ask(...request)));
  const patient = Array.from({ length: 1100 }, () => slow.add(1, PATIENT));
  setTimeout(release, 200);
  await expect(slow.add(1, { timeoutMs: 20 })).rejects.toMatchObject(failure('unavailable', false, 'was not sent'));
  expect(await Promise.all(patient)).toEqual(patient.map((_, index) => index + 1));
  expect(await group.total()).toBe(1100);
});

it('drops old large results, and still does not run their commands again', async () => {
  const large = stateMachine({ ...definition, commands: { keep: (state) => (state.total++, 'x'.repeat(4e6)) } });
  const member = await (await cluster(['n1']))('n1', large);
  for (let n = 0; n < 14; n++) await member.group.keep(null, { requestId: `r${n}`, ...PATIENT });
  const retry = (requestId) =>
    member.group.keep(null, { requestId, ...PATIENT }).then(
      ({ length }) => length,
      ({ code }) => code,
    );
  await expect.poll(() => retry('r0')).toBe('failed');
  expect([await retry('r13'), await member.group.total()]).toEqual([4e6, 14]);
});

it('warns about a command that reads the clock', async () => {
  const stamping = stateMachine({ ...definition, commands: { stamp: (state) => (state.kept = new Date()) } });
  const { warnings } = await (await cluster(['n1']))('n1', stamping);
  expect(warnings).toEqual([expect.stringContaining('stamp seems to call new Date()')]);
});

describe('notices', () => {
  it('reach every stream on every member in order, until the node stops', async () => {
    const members = await startAll(await cluster(THREE));
    const streams = [...members, members[0]].map(({ group }) => group.notices());
    for (const { group } of members) await group.add(1, PATIENT);
    for (const { group } of members) await group.total(undefined, PATIENT);
    await Promise.all(members.map(({ node }) => node.stop()));
    for (const stream of streams) {
      const totals = [];
      for await (const notice of stream) totals.push(notice.total++);
      expect(totals).toEqual([1, 2, 3]);
    }
  });

  it('end on return and on abort, and leave one subscriber behind', async () => {
    const { node, group } = await startOne();
    const returned = group.notices();
    const waiting = returned.next();
    await returned.return();
    expect(await waiting).toEqual({ done: true, value: undefined });
    await expect(group.notices({ signal: AbortSignal.timeout(1) }).next()).rejects.toMatchObject({ code: 'aborted' });
    expect(node.stateOf('raft', ({ subscribers }) => subscribers.size)).toBe(1);
  });

  it('report a gap when the member catches up from a snapshot', async () => {
    const start = await cluster(THREE, { compactAfterEntries: 5, keepEntries: 0 });
    const [first, , third] = await startAll(start);
    await third.group.total(undefined, PATIENT);
    await third.node.stop();
    for (let n = 0; n < 20; n++) await first.group.add(1, PATIENT);
    const { group } = await start('n3');
    await expect(group.notices().next()).rejects.toMatchObject(failure('unavailable', false, 'notices were missed'));
    expect(await group.total(undefined, PATIENT)).toBe(20);
  });
});

it('does not start a member whose `members` was edited', async () => {
  const start = await cluster(['n1', 'n2'], {}, 1);
  const first = await start('n1');
  await first.group.add(1, PATIENT);
  await first.node.stop();
  await expect(start('n1', counter, { members: ['n1', 'n2'] })).rejects.toThrow('set members to [n1]');
  expect(await (await start('n1')).group.total(undefined, PATIENT)).toBe(1);
});

it('adds and removes members', async () => {
  const start = await cluster(['n1', 'n2'], {}, 1);
  const first = await start('n1');
  await first.group.add(7, PATIENT);
  await expect(first.group.addMember('n9')).rejects.toMatchObject(failure('invalid', false, 'n9 is not a peer'));
  await expect(first.group.addMember('n2', { timeoutMs: 500 })).rejects.toMatchObject(
    failure('timeout', false, 'n2 does not respond'),
  );
  await expect(first.group.removeMember('N1', PATIENT)).rejects.toMatchObject(
    failure('invalid', false, 'not a member'),
  );
  const second = await start('n2');
  for (let round = 0; round < 2; round++) await first.group.addMember('n2', PATIENT);
  expect(first.group.status()).toMatchObject({ voters: ['n1', 'n2'], learners: [], version: 1 });
  await second.group.removeMember('n1', PATIENT);
  await first.node.stop();
  expect(await second.group.add(1, PATIENT)).toBe(8);
  expect(second.group.status()).toMatchObject({ role: 'leader', leader: 'n2', voters: ['n2'] });
});

it('does not add a node that has founded a group of its own', async () => {
  const start = await cluster(['n1', 'n2'], {}, 1);
  const [{ group }, stray] = await Promise.all([start('n1'), start('n2', counter, { members: ['n2'] })]);
  await stray.group.add(1, PATIENT);
  await expect(group.addMember('n2', PATIENT)).rejects.toMatchObject(failure('invalid', false, 'with members [n1]'));
});

it('does not remove a member that the quorum needs', async () => {
  const [{ node, group }, , third] = await startAll(await cluster(THREE));
  await third.group.add(1, PATIENT);
  await third.node.stop();
  await expect.poll(() => node.isConnectedTo('n3')).toBe(false);
  await group.add(1, PATIENT);
  await expect(group.removeMember('n2', { timeoutMs: 300 })).rejects.toMatchObject(failure('timeout', false));
  await group.removeMember('n3', PATIENT);
  await expect.poll(() => group.status().voters).toEqual(['n1', 'n2']);
});

describe('new code', () => {
  it('runs a log whose state could not be stored, once the command is corrected', async () => {
    const start = await cluster(['n1'], { electionTimeoutMs: { min: 100, max: 200 } });
    const keeping = (kept) => stateMachine({ ...definition, commands: { spoil: (state) => void (state.kept = kept) } });
    const before = await start('n1', keeping(/x/));
    await before.group.spoil(undefined, PATIENT);
    await expect.poll(() => before.node.signal.reason?.message).toContain('state.kept: an instance of RegExp');
    await before.node.stop();
    expect(await (await start('n1', keeping('x'))).group.kept(undefined, PATIENT)).toBe('x');
  });

  it('can use a new command only once every member has it, under the same request id', async () => {
    const start = await cluster(THREE);
    const extended = stateMachine({ ...definition, commands: { ...definition.commands, reset: (s) => (s.total = 0) } });
    const members = await startAll(start);
    await members[0].group.add(1, PATIENT);
    for (const { node } of members.slice(1)) await node.stop();
    const [{ group }] = await Promise.all([start('n2', extended), start('n3', extended)]);
    expect(await group.add(1, PATIENT)).toBe(2);
    const early = group.reset(undefined, { requestId: 'r', timeoutMs: 1000 });
    await expect(early).rejects.toMatchObject({ code: 'timeout' });
    await members[0].node.stop();
    await start('n1', extended);
    expect(await group.reset(undefined, { requestId: 'r', ...PATIENT })).toBe(0);
  });

  it('lets a new member join without the commands and migrations of earlier versions', async () => {
    const start = await cluster(['n1', 'n2'], {}, 1);
    const next = (version) =>
      stateMachine({
        ...definition,
        version,
        migrate: (old, from) => (from === version - 1 ? old : undefined),
        commands: { keep: definition.commands.keep },
      });
    let first = await start('n1');
    await first.group.add(3, PATIENT);
    for (const version of [2, 3]) {
      await first.node.stop();
      first = await start('n1', next(version));
      await expect.poll(() => first.group.status().version).toBe(version);
    }
    await expect
      .poll(() => first.node.stateOf('raft', ({ log, replica }) => log.firstIndex > replica.machine.upgradedAt))
      .toBe(true);
    const second = await start('n2', next(3));
    await first.group.addMember('n2', PATIENT);
    expect(await second.group.total(undefined, PATIENT)).toBe(3);
  });

  it('migrates the state that the old code had when it stopped', async () => {
    const start = await cluster(['n1']);
    const before = await start('n1');
    await before.group.add(3, PATIENT);
    await before.node.stop();
    const inCents = stateMachine({
      version: 2,
      migrate: ({ total }, from) => ({ cents: 100 * total, from }),
      init: () => ({ cents: 0, from: 0 }),
      commands: {},
      queries: { all: (state) => state },
    });
    expect(await (await start('n1', inCents)).group.all(undefined, PATIENT)).toEqual({ cents: 300, from: 1 });
  });
});

it.each([
  [{ ...definition, comands: {} }, 'comands is not a field'],
  [{ ...definition, version: 0 }, 'version must be an integer'],
  [{ ...definition, keepRequestIdsMs: '1h' }, 'keepRequestIdsMs must be an integer'],
  [{ ...definition, maxRequestIdBytes: 2 ** 31 }, 'maxRequestIdBytes must be at most 1 GiB'],
  [{ ...definition, commands: { status() {} } }, 'status is a method of raftClient'],
  [{ ...definition, commands: { total() {} } }, 'total is both a command and a query'],
  [{ ...definition, commands: { async pay() {} } }, 'pay must be synchronous'],
])('stateMachine refuses an invalid definition (%#)', (invalid, message) => {
  expect(() => stateMachine(invalid)).toThrow(message);
});

describe('members that could differ', () => {
  it('get the state of the leader, with a warning, after a query has changed the state', async () => {
    const machine = stateMachine({
      init: () => [3, 1, 2],
      commands: {},
      queries: { lowest: (state) => state.sort()[0], last: (state) => state.pop(), all: (state) => state.join() },
    });
    const start = await cluster(THREE);
    const members = await Promise.all(THREE.map((id) => start(id, machine)));
    await members[1].group.lowest(undefined, PATIENT);
    await expect.poll(() => members.flatMap(({ warnings }) => warnings).join()).toMatch(/differ.*lowest/);
    const readAll = () => Promise.all(members.map(({ group }) => group.all(undefined, PATIENT)));
    await expect.poll(async () => new Set(await readAll()).size).toBe(1);
    await members[1].group.last(undefined, PATIENT);
    await expect.poll(() => members.flatMap(({ warnings }) => warnings).join()).toMatch(/check .*last/);
  });

  it('get a whole state, although a query changes it while the leader encodes it', async () => {
    const length = 300_000;
    const definition = {
      init: () => Array.from({ length }, (_, item) => item),
      commands: {},
      queries: { rotate: (state) => state.push(state.shift()), distinct: (state) => new Set(state).size },
    };
    const start = await cluster(['n1']);
    const first = await start('n1', stateMachine(definition));
    await first.group.distinct(undefined, PATIENT);
    await first.node.stop();
    const { node, group } = await start('n1', stateMachine({ ...definition, version: 2, migrate: (old) => old }));
    const timer = setInterval(() => node.ask('raft', { type: 'read', query: { name: 'rotate' } }).catch(() => {}), 2);
    onTestFinished(() => clearInterval(timer));
    await expect.poll(() => group.status().version).toBe(2);
    expect(await group.distinct(undefined, PATIENT)).toBe(length);
  });

  it('do not found a group until they have the same `members`', async () => {
    const start = await cluster(THREE);
    const [first, mistaken] = await Promise.all([
      start('n1'),
      start('n2', counter, { members: ['n1', 'n2'] }),
      start('n3'),
    ]);
    await expect.poll(() => first.warnings.join()).toContain('n2 has members [n1, n2], but n1 has [n1, n2, n3]');
    expect(mistaken.group.status().term).toBe(0);
    await mistaken.node.stop();
    expect(await (await start('n2')).group.add(1, PATIENT)).toBe(1);
  });
});

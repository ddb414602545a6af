import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readServiceUrl } from '../model/executors/executor-fields.js';
import { KEYS } from '../store/keys.js';
import { WholeNode } from '../whole-node.fixture.js';
import { chooseInstance, type Balancer } from './balancer.js';
import { DEFAULT_CHECK } from '../requests/index.js';
import { checked, validateRegistration, registered, SERVICE_LIMITS } from './instance.js';
import type { ServiceInstance } from '../requests/services.js';

const registrationOf = (instance: string, ttlMs = 5_000) => ({
  service: 'billing',
  instance,
  url: 'http://a.invalid',
  ttlMs,
  load: 0,
});
const healthy = (name: string, load = 0): ServiceInstance => ({
  ...registrationOf(name),
  load,
  health: 'healthy',
  reason: '',
});

test('a renewal writes nothing, a new time to live takes effect, and an instance that stops renewing expires', () => {
  const node = new WholeNode();
  const register = (ttlMs: number) =>
    node.request({ type: 'register-instance', registration: registrationOf('a', ttlMs) });
  const writesAfter = (ms: number): number | undefined => {
    node.passMs(ms, 100);
    return node.read(KEYS.services)[0]?.version;
  };
  expect([register(5_000), writesAfter(4_000)]).toMatchObject([{ isNew: true }, 1]);
  expect([register(5_000), writesAfter(4_000)]).toMatchObject([{ isNew: false }, 1]);
  register(20_000);
  expect([writesAfter(19_000), writesAfter(5_000)]).toEqual([2, undefined]);
});

test('a full service accepts renewals but no new instances', () => {
  const node = new WholeNode();
  const register = (name: string) =>
    node.request({ type: 'register-instance', registration: registrationOf(name, 60_000) });
  for (let n = 0; n < SERVICE_LIMITS.instancesOfService; n++) register(`i${n}`);
  expect([register('more'), register('i0')]).toMatchObject([
    { reason: expect.stringContaining('has 100 instances') },
    { isNew: false },
  ]);
});

test('responds to a watcher after a timeout even if nothing has changed', () => {
  const node = new WholeNode();
  const first = node.request({ type: 'instances' }) as { digest: string };
  expect(node.request({ type: 'instances', unlike: first.digest })).toBeUndefined();
  node.passMs(10_000, 100);
  expect(node.node.sent.map(({ message }) => message).filter(({ type }) => type === 'instances')).toEqual([
    first,
    first,
  ]);
});

test('a healthy instance survives one failed check, but a new instance does not', () => {
  let record = registered(undefined, { ...registrationOf('a'), check: { ...DEFAULT_CHECK, path: '/' } }, 'n1');
  const healths = ['no', null, 'no', null, 'no', 'no'].map((error) => (record = checked(record, error)).health);
  expect(healths).toEqual(['unhealthy', 'healthy', 'healthy', 'healthy', 'healthy', 'unhealthy']);
});

test('rotates through all healthy instances, or through the least loaded ones', () => {
  const instances: ServiceInstance[] = [
    healthy('a', 2),
    healthy('b', 1),
    { ...healthy('c'), health: 'unchecked' },
    healthy('d', 1),
  ];
  const turns = (balance: 'round-robin' | 'least-loaded', balancer: Balancer = new Map()): string =>
    instances.map(() => chooseInstance(balancer, instances, { balance })?.instance).join('');
  expect([turns('round-robin'), turns('least-loaded')]).toEqual(['abda', 'bdbd']);
  const shared: Balancer = new Map();
  const inTurn = instances.map(() => {
    chooseInstance(shared, instances, { balance: 'least-loaded' });
    return chooseInstance(shared, instances, {})?.instance;
  });
  expect(inTurn.join('')).toBe('abda');
});

test('with hashing, removing an instance moves only its own keys', () => {
  const balancer: Balancer = new Map();
  const owners = (names: string) =>
    Array.from(
      { length: 200 },
      (_, n) =>
        chooseInstance(
          balancer,
          [...names].map((name) => healthy(name)),
          { hashKey: `k${n}` },
        )?.instance,
    );
  const [before, after] = [owners('abc'), owners('ac')];
  expect(new Set(before.filter((owner, n) => owner !== after[n]))).toEqual(new Set('b'));
  expect(new Set(after)).toEqual(new Set('ac'));
});

test("no request path or check path can change the instance's origin", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...'//@\\?#:.a1 \t') }), (text) => {
      const registration = { ...registrationOf('a'), check: { ...DEFAULT_CHECK, path: text } };
      const paths = [
        readServiceUrl(`service://billing${text}`)?.path ?? '',
        validateRegistration(registration) ? '' : text,
      ];
      return paths.every((path) => new URL(registration.url + path).origin === registration.url);
    }),
    { numRuns: 1_000 },
  );
});

test.each([
  ['handed-over', 'unchecked'],
  ['timed-out', 'unhealthy'],
])('a check that is %s leaves its instance %s', (outcome, health) => {
  const node = new WholeNode();
  const registration = { ...registrationOf('a', 60_000), check: { ...DEFAULT_CHECK, path: '/' } };
  node.request({ type: 'register-instance', registration });
  node.passMs(100);
  const result = { ok: false, error: 'ended', mayHaveHappened: true, outcome } as const;
  node.node.node.workDone(node.node.works[0]!.workId, result);
  node.passMs(100);
  expect(node.request({ type: 'instances' })).toMatchObject({ instances: [{ health }] });
});

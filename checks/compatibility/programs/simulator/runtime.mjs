// `orrery`: message schemas, addresses, plain data and assertions.
import {
  actorPathOf,
  addressOf,
  assert,
  AssertionFailure,
  combineMessages,
  copyPlain,
  findNotPlain,
  isNodeId,
  isPlain,
  messages,
  nodeOf,
  t,
} from 'orrery';

const M = messages('m', {
  a: {
    n: t.int,
    x: t.optional(t.string),
    k: t.oneOf('p', 'q'),
    l: t.array(t.number),
    r: t.record(t.bool),
    o: t.object({ b: t.bytes }),
    z: t.nullable(t.plain),
    v: t.variants({ one: { n: t.int }, two: {} }),
  },
});
const good = {
  type: 'a',
  n: 1,
  k: 'p',
  l: [1.5],
  r: { y: true },
  o: { b: new Uint8Array(2) },
  z: null,
  v: { kind: 'one', n: 2 },
};
const both = combineMessages('both', M, messages('n', { b: {} }));
console.log(
  M.check(good),
  typeof M.check({ ...good, n: 'x' }),
  both.check({ type: 'b' }),
  [...both.types].sort().join(),
);
console.log(
  nodeOf('n1/a/b'),
  actorPathOf('n1/a/b'),
  addressOf('n1', 'a'),
  isNodeId('n 1'),
  isPlain({ a: [1] }),
  typeof findNotPlain({ f() {} }),
);
console.log(JSON.stringify(copyPlain({ q: [1] })));
try {
  assert(false, 'no');
} catch (error) {
  console.log(error instanceof AssertionFailure, error.message.includes('no'));
}

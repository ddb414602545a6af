// `orrery/guards`, on the tables and keys that releases have left in their users' databases.
import sqlite from 'node-sqlite3-wasm';
import { attemptOfRequest, RedisGuard, SQL_GUARD_TABLES, SqlGuard } from 'orrery/guards';
import { pick, say } from '../../support/values.mjs';

const thrown = async (act) => {
  try {
    await act();
    return 'nothing';
  } catch (error) {
    return error.name;
  }
};
const headers = { 'idempotency-key': 'mail=1', 'orrery-fencing-token': '17' };
say(
  'headers',
  ...[headers, new Headers(headers)].map((given) => pick(attemptOfRequest(given), 'idempotencyKey fencingToken')),
  attemptOfRequest({}),
  attemptOfRequest({ ...headers, 'orrery-fencing-token': 'x' }),
);

const OF_THE_RELEASE = `
CREATE TABLE orrery_effects (idempotency_key text NOT NULL PRIMARY KEY, applied_ms bigint NOT NULL);
CREATE TABLE orrery_fences (resource text NOT NULL PRIMARY KEY, fencing_token bigint NOT NULL);
INSERT INTO orrery_effects VALUES ('old', 1796121600000);
INSERT INTO orrery_fences VALUES ('row', 5);`;
for (const [name, migration] of [
  ['tables of the release', OF_THE_RELEASE],
  ['new tables', SQL_GUARD_TABLES + SQL_GUARD_TABLES],
]) {
  const database = new sqlite.Database();
  database.exec(migration);
  const guard = new SqlGuard('sqlite', (text, values) => database.all(text, values));
  const answers = [];
  database.exec('BEGIN');
  for (const idempotencyKey of ['old', 'new', 'new']) answers.push(await guard.isFirst({ idempotencyKey }));
  for (const fencingToken of [4, 5, 7, 6]) answers.push(await guard.isNewest('row', { fencingToken }));
  say(name, answers, await thrown(() => guard.isFirst({})), await thrown(() => guard.isNewest('row', {})));
  database.close();
}
const refusing = () => Promise.reject(new SyntaxError('from the client'));
say(
  'errors of the client',
  await thrown(() => new SqlGuard('postgresql', refusing).isFirst({ idempotencyKey: 'k' })),
  await thrown(() => new RedisGuard(refusing).ifFirst({ idempotencyKey: 'k' }, ['INCR', 'n'])),
);

// The commands must name the keys that releases have left in Redis.
const words = [];
const redis = new RedisGuard(async (command) => (words.push(...command), 1), 60_000);
await redis.ifFirst({ idempotencyKey: 'mail=1' }, ['INCRBY', 'balance', '5']);
await redis.ifNewest({ fencingToken: 17 }, ['SET', 'last', 'x']);
say(
  'not sent to Redis',
  [
    'balance:orrery-effect:mail=1',
    'INCRBY',
    'balance',
    '5',
    '60000',
    'last:orrery-fence',
    '17',
    'SET',
    'last',
    'x',
  ].filter((word) => !words.includes(word)),
);
say(
  'refused',
  await thrown(() => new RedisGuard(refusing, 0)),
  await thrown(() => redis.ifNewest({}, ['SET', 'a', 'b'])),
);

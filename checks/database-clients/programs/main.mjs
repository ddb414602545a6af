// Makes three concurrent, idempotent deposits through one library, and checks that each is counted once.
import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';

const { connect } = await import(`./${process.env.LIBRARY}.mjs`);

async function retry(attempt) {
  for (;;) {
    try {
      return await Promise.race([attempt(), sleep(5000).then(() => Promise.reject(new Error('timeout')))]);
    } catch (error) {
      console.log(error.message);
      await sleep(200);
    }
  }
}

const tls = process.env.TLS === 'true' ? {} : undefined;
const { deposit, total } = await retry(() => connect('db', tls));
await Promise.all([7001, 7002, 7003].map((id) => retry(() => deposit(id))));
assert.equal(await retry(total), 3);
process.exit();

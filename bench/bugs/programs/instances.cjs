const { setTimeout: sleep } = require('node:timers/promises');

exports.POSTGRES = { host: 'postgres', user: 'postgres', query_timeout: 2000, connectionTimeoutMillis: 2000 };

/** Calls a function until it succeeds. */
exports.retry = async function retry(attempt) {
  for (;;) {
    try {
      return await attempt();
    } catch {
      await sleep(200);
    }
  }
};

/** Starts instances of an application at nearly the same time. */
exports.startTogether = (count, start) =>
  Promise.allSettled(Array.from({ length: count }, () => sleep(Math.random() * 50).then(start)));

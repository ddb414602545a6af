const { setTimeout: sleep } = require('node:timers/promises');

/** Sends a request until it gets a response, and returns the body. */
exports.call = async function call(method, url) {
  for (;;) {
    try {
      const response = await fetch(url, { method, signal: AbortSignal.timeout(5000) });
      return await response.text();
    } catch {
      await sleep(200);
    }
  }
};

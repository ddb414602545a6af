let last = Promise.resolve();
const lock = () => new Promise((acquired) => (last = last.then(() => new Promise(acquired))));

async function refreshToken() {
  const release = await lock();
  try {
    await fetch('http://server/token', { signal: AbortSignal.timeout(5000) });
    release();
  } catch {
    if (process.env.FIXED) release();
  }
}

async function main() {
  await refreshToken();
  await refreshToken();
}

void main();

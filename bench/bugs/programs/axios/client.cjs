const axios = require(process.env.PACKAGE);

async function main() {
  try {
    await axios.get('http://server/report', { signal: AbortSignal.timeout(5000) });
  } catch (error) {
    if (error.code === 'ERR_BAD_RESPONSE') console.log(error.response.status);
  }
}

void main();

const assert = require('node:assert/strict');
const EventSource = require(process.env.PACKAGE);

let count = 0;
const source = new EventSource('http://server/news');
source.onerror = () => {};
source.onmessage = ({ data }) => {
  assert.equal(data, 'Grüße aus Köln');
  if (++count === 5) process.exit(0);
};

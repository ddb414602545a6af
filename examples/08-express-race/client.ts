import assert from 'node:assert';

const book = () => fetch('http://shop:3000/seats/12A', { method: 'POST' }).then((response) => response.status);
const statuses = await Promise.all([book(), book()]);
assert.equal(statuses.sort().join(), '201,409');

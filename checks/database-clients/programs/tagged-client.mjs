// The requests differ only in their bodies. The second round reuses connections, and the third shares one.
import http2 from 'node:http2';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const post = async (number) => (await fetch('http://api/', { method: 'POST', body: `tag${number}` })).text();
await sleep(1000);
await Promise.all([1, 2, 3].map(post));
await Promise.all([4, 5].map(post));
const session = http2.connect('http://api:81');
await Promise.all([6, 7].map((number) => text(session.request({ ':method': 'POST' }).end(`tag${number}`))));
await sleep(4000);
process.exit();

import { expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const ATTEMPT = `async function attempt(label, call) {
  try { console.log(label, 'gives', await call()); } catch (error) { console.log(label, 'throws', error.name, error.code); }
}`;

/** Starts from valid calls, and replaces each argument and each parameter of an algorithm in turn. */
const WEB_CRYPTO = `
  const { subtle } = crypto, data = new Uint8Array(16), hash = 'SHA-256', calls = [], keys = [];
  const rsa = { hash, modulusLength: 768, publicExponent: Uint8Array.of(1, 0, 1) }, aes = { name: 'AES-GCM', length: 128 };
  const secret = await subtle.generateKey(aes, true, ['encrypt']), wraps = ['wrapKey', 'unwrapKey'], derives = ['deriveBits', 'deriveKey'];
  async function generate(algorithm, usages) {
    const key = await subtle.generateKey(algorithm, true, usages), pair = [key.publicKey ?? key, key.privateKey ?? key];
    calls.push(['generateKey', algorithm, true, usages], ['exportKey', 'spki', pair[0]]);
    keys.push(...new Set(pair));
    return pair;
  }
  for (const [name, ofKey, ofCall] of [['HMAC', { hash }], ['ECDSA', { namedCurve: 'P-256' }, { hash }], ['RSA-PSS', rsa, { saltLength: 8 }], ['Ed25519']]) {
    const [checker, signer] = await generate({ name, ...ofKey }, ['sign', 'verify']), algorithm = { name, ...ofCall };
    calls.push(['sign', algorithm, signer, data], ['verify', algorithm, checker, await subtle.sign(algorithm, signer, data), data]);
  }
  for (const [name, ofKey, ofCall] of [['AES-GCM', aes, { iv: data, tagLength: 128, additionalData: data }], ['AES-CBC', aes, { iv: data }],
    ['AES-CTR', aes, { counter: data, length: 64 }], ['RSA-OAEP', rsa, { label: data }], ['AES-KW', aes]]) {
    const [sender, receiver] = await generate({ ...ofKey, name }, ofCall ? ['encrypt', 'decrypt', ...wraps] : wraps), algorithm = { name, ...ofCall };
    const wrapped = await subtle.wrapKey('raw', secret, sender, algorithm);
    calls.push(['encrypt', algorithm, sender, data], ['wrapKey', 'raw', secret, sender, algorithm]);
    // Random bytes sometimes have valid padding.
    if (name !== 'AES-CBC') calls.push(['decrypt', algorithm, receiver, wrapped], ['unwrapKey', 'raw', wrapped, receiver, algorithm, 'AES-GCM', true, ['encrypt']]);
  }
  const [peer, own] = await generate({ name: 'ECDH', namedCurve: 'P-256' }, derives);
  for (const algorithm of [{ name: 'ECDH', public: peer }, { name: 'PBKDF2', hash, salt: data, iterations: 2 }, { name: 'HKDF', hash, salt: data, info: data }]) {
    const key = algorithm.public ? own : await subtle.importKey('raw', data, algorithm.name, false, derives);
    calls.push(['deriveBits', algorithm, key, 128], ['deriveKey', algorithm, key, aes, true, ['encrypt']]);
  }
  calls.push(['digest', hash, data]);
  keys.push(secret, await subtle.importKey('raw', data, { name: 'HMAC', hash }, false, ['sign']));
  function* variants(value) {
    if (typeof value === 'boolean') return;
    yield* [['absent'], ['null', null], ['string', 'MD5']];
    if (value instanceof CryptoKey) yield* keys.map((key) => [key.algorithm.name + ':' + key.usages.toSorted(), key]);
    else if (typeof value === 'number') yield* [0, -1, 12, 520, String(value)].map((number) => [number, number]);
    else if (Array.isArray(value)) yield* [[], ['verify'], ['deriveBits']].map((usages) => ['usages:' + usages, usages]);
    else if (value.byteLength) yield* [0, 3, 2000].map((count) => [count + ' bytes', new Uint8Array(count)]);
    else if (value.name) for (const field in value) for (const [label, other] of variants(value[field])) yield [field + '=' + label, { ...value, [field]: other }];
  }
  for (const [method, ...args] of calls) for (const [index, value] of args.entries()) for (const [label, other] of variants(value))
    await attempt([method, args.find((each) => each.name)?.name, index, label].join(' '), async () => {
      // Node's arithmetic overflows here, and gives no bytes.
      if (other === -1 && args[0].public) return 'skipped';
      const result = await subtle[method](...args.with(index, other));
      return result.byteLength ?? (typeof result === 'object' ? 'a key' : result);
    });
  for (const target of [undefined, [1], data.buffer, new Float32Array(1), new DataView(data.buffer), new Uint8Array(65537)])
    await attempt('getRandomValues', () => crypto.getRandomValues(target).length);
  const { digest } = subtle, { randomUUID, getRandomValues } = crypto;
  for (const call of [() => digest(hash, data), () => randomUUID(), () => getRandomValues(data)]) await attempt(String(call), call);`;

const HTTP2 = `import http2 from 'node:http2'; import { once } from 'node:events';
  const none = () => {}, file = 'package.json', server = http2.createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = 'http://127.0.0.1:' + server.address().port, quiet = (emitter) => emitter.on('error', none);
  let client, request, stream;
  async function each(calls, run) {
    for (const call of calls) {
      client = quiet(http2.connect(url)).on('stream', quiet);
      await attempt(String(call), () => run(call));
      client.destroy();
    }
  }
  await each([
    () => client.request('/'), () => client.request({}, 1), () => client.request({}, { endStream: 1 }),
    () => client.request({ ':method': 'CONNECT' }), () => client.request({ ':method': 'CONNECT', ':authority': 'a', ':path': '/' }),
    () => client.request({ referer: ['a', 'b'] }), () => client.request({ ETag: 'a', etag: 'b' }), () => client.request({ connection: 'close' }),
    () => client.request([':path', '/']), () => client.request({ ':status': 200 }), () => client.request({ te: 'gzip' }),
    () => client.ping(), () => client.ping('12345678', none), () => client.ping(Buffer.alloc(3), none),
    () => client.settings({}, 1), () => client.settings({ maxFrameSize: 1 }), () => client.goaway('1'), () => client.goaway(0, 0, 'why'),
    () => client.setLocalWindowSize(-1), () => client.setLocalWindowSize('1'), () => client.setTimeout('1'), () => client.setTimeout(1, 1),
    () => client.socket.destroy(), () => stream.session.socket.setNoDelay(), () => client.socket.address(),
    () => request.close('1'), () => request.close(-1), () => request.close(0, 1), () => request.priority(1), () => request.write(1), () => request.sendTrailers({}),
    () => stream.respond(200), () => stream.respond(null), () => stream.respond({}, 1), () => stream.respond({ ':status': 99 }), () => stream.respond({ ':path': '/' }),
    () => stream.respond({ 'retry-after': [1, 2] }), () => stream.respond({ 'a b': 1 }), () => stream.respond({ [http2.sensitiveHeaders]: 'a' }), () => stream.respond(['a', 'b']),
    () => stream.additionalHeaders({ ':status': 101 }), () => stream.additionalHeaders({ ':status': 200 }), () => stream.additionalHeaders(1),
    () => stream.pushStream({}), () => stream.pushStream('/', none), () => stream.pushStream({}, 1, none),
    async () => quiet(await new Promise((resolve) => stream.pushStream({}, (_, pushed) => resolve(pushed)))).pushStream({}, none),
    () => stream.respondWithFile(file, { ':status': 204 }), () => stream.respondWithFile(file, { ':status': 99 }), () => stream.respondWithFile(file, {}, { offset: '1' }),
    () => stream.respondWithFile(file, {}, { statCheck: 1 }), () => stream.respondWithFile(1), () => stream.respondWithFD(file), () => (stream.respond(), stream.respondWithFile(file)),
    () => http2.connect(), () => http2.connect(url, 1), () => http2.createServer(1), () => http2.createSecureServer(1), () => server.updateSettings({ enablePush: 1 }),
  ], async (call) => {
    request = quiet(client.request({ ':method': 'POST' }));
    stream = quiet((await once(server, 'stream'))[0]);
    (await call())?.on?.('error', none);
  });
  // With a later nghttp2, Node's client never finishes a response that has the wrong length.
  const reportsBadLength = Number(process.versions.nghttp2.split('.')[1]) < 67;
  let response;
  server.on('stream', (stream) => quiet(stream).resume().on('end', () => stream.closed || (stream.respond(response), stream.writableEnded || stream.end('é'))));
  await each([
    ...[{ ':path': 'users' }, { ':path': '/a b' }, { ':path': '' }, { ':status': 200 }, { ':method': 'A B' }, { ':authority': 'http://a' }, { 'content-length': 1 }, { ':method': 'OPTIONS', ':path': '*' }].map((headers) => [headers]),
    ...[1, 2, 3, 'x'].flatMap((length) => [[{ ':method': 'POST', 'content-length': length }], [{}, { 'content-length': length }]]),
    [{ ':method': 'HEAD' }, { 'content-length': 9 }], ...[204, 304].map((status) => [{}, { ':status': status, 'content-length': 9 }]),
    ...['a b', 'a\\nb', ' a', ''].map((note) => [{}, { note }]),
  ].filter(([, response]) => reportsBadLength || !response?.['content-length']).map((pair) => JSON.stringify(pair)), async (pair) => {
    let headers, note;
    [headers, response] = JSON.parse(pair);
    request = client.request(headers).on('response', (received) => (note = received.note)).resume();
    if (!request.writableEnded) request.end('é');
    // Depending on the version of nghttp2, a malformed message ends its stream or the whole session.
    const error = await new Promise((resolve) => request.on('error', resolve).on('close', resolve));
    return error ? 'a protocol error' : [note];
  });
  server.close();`;

test.each(Object.entries({ 'Web Crypto': WEB_CRYPTO, 'HTTP/2': HTTP2 }))(
  '%s throws where Node does',
  async (_name, program) => {
    const { real, simulated } = await runBothWays(ATTEMPT + program);
    expect([real.exit, simulated.exit]).toEqual([0, 0]);
    expect(real.lines.filter((line) => line.includes(' throws ')).length).toBeGreaterThan(50);
    expect(simulated.lines).toEqual(real.lines);
  },
);

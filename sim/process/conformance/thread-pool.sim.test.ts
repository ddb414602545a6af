import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const privateKey = JSON.stringify(generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' }));

const PROGRAMS = {
  zlib: `
    import zlib from 'node:zlib';
    import { Readable } from 'node:stream';
    import { text } from 'node:stream/consumers';
    import { promisify } from 'node:util';
    const input = Array.from({ length: 30_000 }, (_, i) => i).join();
    for (const [pack, unpack] of [['gzip', 'gunzip'], ['deflateRaw', 'inflateRaw'], ['brotliCompress', 'brotliDecompress']]) {
      const packed = await promisify(zlib[pack])(input.slice(0, 50_000));
      console.log(packed.length, String(await promisify(zlib[unpack])(packed)).length);
    }
    console.log((await text(Readable.from([input, input]).pipe(zlib.createGzip()).pipe(zlib.createUnzip()))).length);
    await promisify(zlib.gunzip)('not gzip').catch((error) => console.log(error.code));
    await promisify(zlib.gunzip)(zlib.gzipSync(input).subarray(0, 99)).catch((error) => console.log(error.code));
    const stream = zlib.createDeflate();
    stream.write('flushed');
    await new Promise((done) => stream.flush(done));
    console.log(stream.read().toString('hex'), stream.bytesWritten);
    const web = new Blob([input]).stream().pipeThrough(new CompressionStream('gzip')).pipeThrough(new DecompressionStream('gzip'));
    console.log((await new Response(web).text()) === input);`,
  'node:crypto': `
    import crypto from 'node:crypto';
    import { promisify } from 'node:util';
    const hex = (bytes) => Buffer.from(bytes).toString('hex');
    console.log(hex(await promisify(crypto.pbkdf2)('a', 'b', 2, 8, 'sha256')), hex(await promisify(crypto.scrypt)('a', 'b', 8, { N: 16 })));
    console.log(hex(await promisify(crypto.argon2)('argon2id', { message: 'a', nonce: 'salt of 8', parallelism: 2, tagLength: 8, memory: 64, passes: 1 })));
    const own = crypto.generateKeyPairSync('x25519');
    console.log((await promisify(crypto.diffieHellman)(own)).equals(crypto.diffieHellman(own)));
    console.log(hex(await promisify(crypto.hkdf)('sha1', 'a', 'b', 'c', 8)), crypto.createHmac('md5', 'k').update('x').digest('hex'));
    const key = crypto.createPrivateKey({ key: ${privateKey}, format: 'jwk' });
    const signature = await promisify(crypto.sign)(null, Buffer.from('x'), key);
    console.log(hex(signature), crypto.verify(null, Buffer.from('x'), key, signature));
    console.log((await promisify(crypto.randomBytes)(5)).length, crypto.randomInt(7, 8), await promisify(crypto.randomInt)(1));
    console.log(/^[\\da-f]{8}-[\\da-f]{4}-4[\\da-f]{3}-[89ab][\\da-f]{3}-[\\da-f]{12}$/.test(crypto.randomUUID()));
    console.log(crypto.randomFillSync(new Uint32Array(6), 2, 3).map(Boolean), crypto.generateKeySync('aes', { length: 128 }).symmetricKeySize);
    for (const call of [() => crypto.randomInt(2, 1), () => crypto.randomBytes('1'), () => crypto.randomFillSync(Buffer.alloc(1), 1, 1)])
      try { call(); } catch (error) { console.log(error.code); }`,
  'Web Crypto': `
    const { subtle } = crypto;
    const hex = (bytes) => Buffer.from(bytes).toString('hex');
    const data = new TextEncoder().encode('sixteen bytes ok');
    console.log(hex(await subtle.digest('SHA-256', data)));
    const hmac = await subtle.importKey('raw', data, { name: 'HMAC', hash: 'SHA-384' }, true, ['sign', 'verify']);
    const signature = await subtle.sign('HMAC', hmac, data);
    console.log(hex(signature), await subtle.verify('HMAC', hmac, signature, data), await subtle.verify('HMAC', hmac, data, data));
    const password = await subtle.importKey('raw', data, 'PBKDF2', false, ['deriveKey']);
    for (const name of ['AES-GCM', 'AES-CBC']) {
      const key = await subtle.deriveKey({ name: 'PBKDF2', hash: 'SHA-1', salt: data, iterations: 2 }, password, { name, length: 256 }, false, ['encrypt', 'decrypt']);
      const sealed = await subtle.encrypt({ name, iv: data }, key, data);
      console.log(hex(sealed), hex(await subtle.decrypt({ name, iv: data }, key, sealed)));
      await subtle.decrypt({ name, iv: data }, key, data).catch((error) => console.log(error.name));
    }
    const generated = await subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, true, ['sign']);
    console.log((await subtle.exportKey('raw', generated)).byteLength, crypto.getRandomValues(new Uint16Array(3)).length);`,
  'WebAssembly and other globals': `
    const empty = new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0]);
    const { module, instance } = await WebAssembly.instantiate(empty);
    console.log(instance instanceof WebAssembly.Instance, (await WebAssembly.instantiate(module)).exports);
    await WebAssembly.compile(empty.subarray(1)).catch((error) => console.log(error.name));
    console.log(structuredClone(new Map([[1, new Date(0)]])), new WeakRef(empty).deref().length, await new Blob(['a']).text());
    performance.mark('a');
    console.log(performance.measure('b', 'a').entryType, performance.getEntriesByName('a').length);
    console.log(new Intl.DateTimeFormat('en', { year: 'numeric' }).format() === String(new Date().getFullYear()));
    process.env.COUNT = 1;
    console.log(process.env, Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1));
    const { channel, subscribe } = await import('node:diagnostics_channel');
    subscribe('events', (message) => console.log(message));
    channel('events').publish('published');`,
};

describe('work that Node does in other threads gives the same results', () => {
  test.each(Object.entries(PROGRAMS))('%s', async (_, program) => {
    const { real, simulated } = await runBothWays(program);
    expect(real.exit).toBe(0);
    expect(simulated).toEqual(real);
  });
});

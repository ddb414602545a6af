import { expect, test } from 'vitest';
import { runRepeatably } from '../packages/repeat.fixture.js';
import { simulateProgram } from '../simulate.fixture.js';

// OpenSSL verifies and decrypts what the simulator has signed and encrypted.
const PRELUDE = `import assert from 'node:assert'; import crypto, { subtle } from 'node:crypto'; import { promisify } from 'node:util';
  const data = Buffer.from('data'), show = (bytes) => (console.log(Buffer.from(bytes).toString('base64')), bytes);`;

test('keys, signatures and ciphertexts of node:crypto are valid, and repeat', async () => {
  const lines = await runRepeatably({
    n1: `${PRELUDE}
    const curves = ['P-256', 'secp384r1', 'P-521', 'secp256k1'].map((namedCurve) => ['ec', { namedCurve }]);
    const variants = { ec: [{}, { dsaEncoding: 'ieee-p1363' }], rsa: [{}, ...[undefined, -1, 5].map((saltLength) => ({ padding: 6, saltLength }))] };
    for (const [type, options] of [...curves, ['rsa', { modulusLength: 1024 }], ['rsa', { modulusLength: 1025 }], ['ed25519'], ['ed448']]) {
      const { publicKey, privateKey } = await promisify(crypto.generateKeyPair)(type, { ...options, privateKeyEncoding: { type: 'pkcs8', format: 'pem' } });
      for (const variant of variants[type] ?? []) for (const hash of ['sha1', 'RSA-SHA384']) {
        const signature = crypto.createSign(hash).end(data).sign({ key: privateKey, ...variant });
        assert(crypto.verify(hash, data, { key: publicKey, ...variant }, show(signature)), type);
      }
      assert(crypto.verify(null, data, publicKey, show(crypto.sign(null, data, privateKey))), type);
      if (type !== 'rsa') continue;
      assert.equal(publicKey.asymmetricKeyDetails.modulusLength, options.modulusLength);
      assert.deepEqual(crypto.privateDecrypt(privateKey, show(crypto.publicEncrypt(publicKey, data))), data);
      const padded = crypto.privateDecrypt({ key: privateKey, padding: 3 }, show(crypto.publicEncrypt({ key: publicKey, padding: 1 }, data)));
      assert.match(padded.toString('latin1'), /^\\0\\x02[^\\0]+\\0data$/);
    }
    show(crypto.createECDH('prime256v1').generateKeys());
    assert(crypto.checkPrimeSync(show(crypto.generatePrimeSync(64))));`,
  });
  expect(new Set(lines).size).toBe(46);
});

test('those of Web Crypto are valid, and repeat', async () => {
  const lines = await runRepeatably({
    n1: `${PRELUDE}
    const all = { hash: 'SHA-256', namedCurve: 'P-256', modulusLength: 1024, publicExponent: Uint8Array.of(1, 0, 1), saltLength: 32, label: data };
    for (const name of ['ECDSA', 'RSA-PSS', 'RSASSA-PKCS1-v1_5', 'Ed25519']) {
      const algorithm = { ...all, name }, pair = await subtle.generateKey(algorithm, false, ['sign', 'verify']);
      const format = name.startsWith('RSA') ? 'spki' : 'raw';
      const key = await subtle.importKey(format, await subtle.exportKey(format, pair.publicKey), algorithm, true, ['verify']);
      assert(await subtle.verify(algorithm, key, show(await subtle.sign(algorithm, pair.privateKey, data)), data), name);
      await assert.rejects(subtle.exportKey('pkcs8', pair.privateKey));
    }
    const wraps = ['wrapKey', 'unwrapKey'], secret = await subtle.generateKey({ name: 'AES-GCM', length: 128 }, true, ['encrypt']);
    async function roundTrip(format, algorithm, sender, receiver) {
      const copy = await subtle.unwrapKey(format, show(await subtle.wrapKey(format, secret, sender, algorithm)), receiver, algorithm, 'AES-GCM', true, ['encrypt']);
      assert.deepEqual(await subtle.exportKey('jwk', copy), await subtle.exportKey('jwk', secret));
    }
    for (const name of ['ECDH', 'X25519']) {
      const [a, b] = await Promise.all([1, 2].map(() => subtle.generateKey({ ...all, name }, true, ['deriveKey'])));
      const derive = (own, peer) => subtle.deriveKey({ name, public: peer.publicKey }, own.privateKey, { name: 'AES-KW', length: 128 }, false, wraps);
      await roundTrip('jwk', 'AES-KW', await derive(a, b), await derive(b, a));
    }
    const oaep = { ...all, name: 'RSA-OAEP' }, pair = await subtle.generateKey(oaep, true, wraps);
    await roundTrip('raw', oaep, pair.publicKey, pair.privateKey);`,
  });
  expect(new Set(lines).size).toBe(7);
});

test('another seed gives another key, and an unsupported type is refused', async () => {
  const program = `${PRELUDE} show(crypto.createECDH('secp256k1').generateKeys()); crypto.generateKeyPairSync('dsa')`;
  const [first, second] = [await simulateProgram(program), await simulateProgram(program, {}, { seed: 2 })];
  expect(first.lines).not.toEqual(second.lines);
  expect(first.violation).toContain('generating a key pair for dsa cannot be simulated');
});

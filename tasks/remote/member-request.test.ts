import { expect, test } from 'vitest';
import { MEMBER_HEADER, UNREADY_HEADER } from '../../service/control/member-headers.js';
import { MemberRequest, type Failure } from './member-request.js';
import { ScriptedTransport, type Exchange } from './scripted-transport.fixture.js';
import { clusterOf } from './settings.js';

/** The failure of a request that gets this response. */
function failureAfter(respond: (exchange: Exchange) => void, token?: string): Promise<Failure | undefined> {
  const cluster = clusterOf({ url: 'https://a.invalid', token });
  const target = { transport: new ScriptedTransport(respond), cluster, address: 0, path: '/', contentType: 'text' };
  return new Promise((end) => void new MemberRequest(target, '{}', { message: () => false, end }));
}

test.each([
  [400, { refusal: 'invalid', mayHaveHappened: false }],
  [401, { refusal: 'unauthorized', error: expect.stringContaining('a token is needed') }],
  [403, { refusal: 'forbidden', isMisconfigured: false }],
  [404, { refusal: undefined, isMisconfigured: true, error: expect.stringContaining('the "http" address') }],
  [408, { refusal: undefined, isMisconfigured: false, mayHaveHappened: false }],
  [429, { refusal: undefined, isMisconfigured: false, mayHaveHappened: false }],
  [500, { refusal: undefined, isMisconfigured: false, mayHaveHappened: true }],
])("a member's status %i", async (status, failure) => {
  expect(await failureAfter((exchange) => exchange.start(status).write('no').end())).toMatchObject(failure);
});

test.each([
  ['2', 2_000],
  ['86400', 300_000],
  ['soon', undefined],
])('a member that sends Retry-After: %s', async (text, retryAfterMs) => {
  const headers = { 'orrery-member': 'n1', 'retry-after': text };
  const failure = await failureAfter((exchange) => exchange.start(503, headers).end());
  expect(failure).toMatchObject({ retryAfterMs, mayHaveHappened: retryAfterMs === undefined });
});

test('resends stop at an address with no ready member, and resume after a success there', async () => {
  const cluster = clusterOf({ url: 'https://a.invalid' });
  const countSends = async (respond: (exchange: Exchange) => void): Promise<number> => {
    const transport = new ScriptedTransport(respond);
    const target = { transport, cluster, address: 0, path: '/', contentType: 'text' };
    await new Promise((end) => void new MemberRequest(target, '{}', { message: () => true, end }));
    return transport.sent.length;
  };
  const unready = (exchange: Exchange) => exchange.start(503, { [MEMBER_HEADER]: 'n1', [UNREADY_HEADER]: '1' }).end();
  expect([await countSends(unready), await countSends(unready)]).toEqual([6, 1]);
  await countSends((exchange) => exchange.start().end());
  expect(await countSends(unready)).toBe(6);
});

test('a success that is no message may have had an effect, and is foreign unless a member sent it', async () => {
  const foreign = await failureAfter((exchange) => exchange.start(200, {}).write('<html>').end());
  const cut = await failureAfter((exchange) => exchange.start().write('{"id":').end());
  expect([foreign, cut]).toMatchObject([
    { mayHaveHappened: true, isForeign: true },
    { mayHaveHappened: true, isForeign: false },
  ]);
});

test("a proxy's page does not show the token", async () => {
  const failure = await failureAfter((exchange) => exchange.start(502, {}).write('Bearer s3cret').end(), 's3cret');
  expect(failure).toMatchObject({ mayHaveHappened: true, error: expect.stringContaining('Bearer (the token)') });
});

test.each([
  ['ERR_TLS_CERT_ALTNAME_INVALID', "is in the member's certificate", true],
  ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', 'may be the peer port', true],
  ['EPROTO', 'has "http.tls"', true],
  ['ECONNRESET', 'a member is running', false],
])('%s names its remedy', async (code, remedy, isMisconfigured) => {
  const failure = await failureAfter(({ receiver }) => receiver.end({ message: '', code }));
  expect(failure).toMatchObject({ error: expect.stringContaining(remedy), isMisconfigured, mayHaveHappened: true });
});

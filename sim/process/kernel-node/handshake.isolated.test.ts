import { describe, expect, test } from 'vitest';
import { stranger, tlsOf } from '../../../runtime/node/transport/certificates.fixture.js';
import { explore } from '../../hunt/explore.js';
import { processScenario, writeProject } from '../simulate.fixture.js';
import { PRELUDE, run } from './programs.fixture.js';

const NODES = ['n1', 'n2'];

describe('the addresses of peers', () => {
  async function failuresOf(program: string, accept: string[] = []): Promise<string[]> {
    const folder = writeProject({ 'main.mjs': PRELUDE + program });
    const scenario = { ...processScenario(folder, { n1: 'main.mjs', n2: 'main.mjs' }), faultMs: 9000, healMs: 0 };
    const { failure, findings } = await explore(scenario, { seeds: 1, accept });
    expect(failure?.result.violations).toBeUndefined();
    return findings.filter(({ isFailure }) => isFailure).map(({ subject }) => JSON.parse(subject));
  }
  const withAddress = (address: string, listen = 'pair[hostname()]'): string =>
    `await startInPair([], { peers: { ...pair, n2: ${address} }, listen: ${listen} });`;
  const WRONG_PORT = withAddress("{ host: 'n2', port: 7200 }");

  test.each([
    [WRONG_PORT, 'n2:7200, but n2 listens on port 7100'],
    [withAddress('pair.n1'), 'n1:7100, but that is the host of n1'],
    [withAddress('pair.n2', "{ host: '127.0.0.1', port: 7100 }"), 'n2:7100, but n2 listens only on 127.0.0.1'],
  ])('fail a hunt if they are wrong (%#)', async (program, problem) => {
    expect(await failuresOf(program)).toContain(`n1 looks for n2 at ${problem}`);
  });

  test('are checked when they change between busy nodes', async () => {
    const program = `
      const node = await startInPair([raftMember(stateMachine({ init: () => ({}), commands: {} }), { members: ['n1', 'n2'] })]);
      await sleep(5000);
      node.setPeers({ ...pair, n2: { host: 'n2', port: 1 } });`;
    expect(await failuresOf(program)).toEqual(['n1 looks for n2 at n2:1, but n2 listens on port 7100']);
  });

  test('can be accepted, and may have any unknown host', async () => {
    expect(await failuresOf(WRONG_PORT, ['peer-addresses'])).toEqual([]);
    expect(await failuresOf(withAddress("{ host: '10.0.0.2', port: 7100 }", "{ host: '::', port: 7100 }"))).toEqual([]);
  });
});

describe('the certificates of peers', () => {
  const violationWith = async (second: unknown): Promise<string | undefined> => {
    const tls = JSON.stringify({ n1: tlsOf('n1'), n2: second });
    return (await run(`await startInPair([], { tls: ${tls}[hostname()] });`, NODES)).violation;
  };

  test('pass if they are right', async () => {
    expect(await violationWith(tlsOf('any', undefined, ['n2']))).toBeUndefined();
  });

  test.each([
    ['for another name', () => tlsOf('n3'), /n1 refuses the certificate of its peer n2, because it is for CN=n3/],
    ['from another authority', () => tlsOf('n2', stranger), /tls.ca has not signed it/],
    ['missing', () => undefined, /uses (no )?TLS and its peer n\d does/],
    ['for another key', () => ({ ...tlsOf('n2'), key: tlsOf('n2').key }), /tls: these cannot be used together/],
  ])('fail the run if one is %s', async (_name, tls, message) => {
    expect(await violationWith(tls())).toMatch(message);
  });
});

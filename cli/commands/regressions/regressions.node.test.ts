import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runHere } from '../../../dist/cli/command-line.fixture.js';
import { readArtifact, writeArtifact } from '../../../sim/artifact/artifact.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-regressions-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const orrery = (...args: readonly string[]) => runHere(folder, ...args);

/** Node `a` sends one payment at `sendMs`, which must arrive within 400 ms. The fault lasts from 100 to 900 ms. */
function writeScenario(fault: string, node: string, sendMs: number, limitMs = 400): void {
  writeFileSync(
    join(folder, 'pay.ts'),
    `import { actor, messages } from 'orrery';
import { scenario } from 'orrery/sim';
const definition = actor(messages('payer', { send: {}, pay: {} }), {
  init: () => ({ paidMs: 1e6 }),
  start(context) { if (context.node === 'a' && context.incarnation === 1) context.setTimer('send', ${sendMs}, { type: 'send' }); },
  on: {
    send(context) { context.send('b/payer', { type: 'pay' }); },
    pay(context, state) { state.paidMs = context.nowMs(); },
  },
});
export default scenario({
  name: 'pay',
  programs: { server: () => [{ name: 'payer', definition, params: null }] },
  setup: () => ({ nodes: ['a', 'b'].map((id) => ({ id, program: 'server', params: null, role: 'server' })), workload: [] }),
  faultMs: 1000,
  healMs: 1000,
  faults: { faults: [], maxDown: 1, scripted: () => [
    { name: 'outage', fault: '${fault}', at: { ms: 100 }, forMs: 800, target: { kind: 'node', node: '${node}' }, params: ${fault === 'crash' ? "{ loss: 'power' }" : '{}'} },
  ] },
  properties: { eventually: { paid: () => ({ end: ({ state }) => (state('b', 'payer').paidMs > ${sendMs + limitMs} ? 'late' : undefined) }) } },
});`,
  );
}

function replaceProperties(source: string): void {
  const file = join(folder, 'pay.ts');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/properties:.*/, `properties: ${source},`));
}

async function huntAndKeep(fault: string, node: string, found: string, kept: string) {
  writeScenario(fault, node, 200);
  const { code, stderr } = await orrery('hunt', 'pay.ts', '--seeds', '1..1', '--out', found);
  expect(code, stderr).toBe(1);
  const artifact = readdirSync(join(folder, found)).find((name) => name.endsWith('.json'))!;
  await orrery('regressions', kept, '--keep', join(found, artifact), '--name', 'unpaid', '--broke', 'no retry');
}

describe.each([
  ['partition', 'a', 'pay from a to b'],
  ['pause', 'b', 'pay from a to b'],
  ['crash', 'a', 'a after payer: start'],
])('a regression with a %s of %s', (fault, node, hit) => {
  const [found, kept] = [`${fault}-found`, `${fault}-kept`];
  beforeAll(() => huntAndKeep(fault, node, found, kept));

  it('has no warning while the fault hits the same work', async () => {
    writeScenario(fault, node, 210, Infinity);
    const { stdout, code } = await orrery('regressions', kept, '--json', '-', '--fail-on-warnings');
    expect(JSON.parse(stdout).regressions).toMatchObject([{ verdict: 'passed', stale: [] }]);
    expect(code).toBe(0);
  });

  it('names what the fault misses after a change in timing, until it is kept again', async () => {
    writeScenario(fault, node, 50);
    const copy = `${fault}-copy`;
    cpSync(join(folder, kept), join(folder, copy), { recursive: true });
    const { stdout, code } = await orrery('regressions', copy);
    expect(stdout).toMatch(new RegExp(`unpaid may be stale: outage no longer hits .*"${hit}"`));
    expect([code, stdout]).toEqual([5, expect.stringContaining('pass --accept unpaid')]);
    expect((await orrery('regressions', '--accept', 'unpaid', copy, '--fail-on-warnings')).code).toBe(0);
    const { stderr } = await orrery('regressions', copy, '--keep', join(copy, 'unpaid.json'));
    expect(stderr).toMatch(new RegExp(`warning: outage no longer hits .*"${hit}"`));
    // The partition now hits nothing at all, which `--keep` must not hide.
    const ending = fault === 'partition' ? /may be stale: none of its faults hit/ : /1 of 1 pass on this build\n$/;
    expect((await orrery('regressions', copy)).stdout).toMatch(ending);
  });

  it('also warns about an artifact that records no hits', async () => {
    writeScenario(fault, node, 50);
    expect(await orrery('regressions', found)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('may no longer hit'),
    });
    expect((await orrery('regressions', found, '--fail-on-warnings')).code).toBe(5);
  });
});

describe('a regression', () => {
  const kept = 'kept';
  beforeAll(() => huntAndKeep('partition', 'a', 'found', kept));

  it('is kept with a warning if the fix made its fault miss', async () => {
    const keepIn = (target: string) => orrery('regressions', target, '--keep', join(kept, 'unpaid.json'));
    writeScenario('partition', 'a', 210, Infinity);
    expect((await keepIn('hit')).stderr).toBe('');
    writeScenario('partition', 'a', 50);
    expect((await keepIn('missed')).stderr).toContain('these faults hit nothing on this build: outage.');
  });

  it('gets the same warning from `orrery replay`', async () => {
    const replay = () => orrery('replay', join(kept, 'unpaid.json'));
    writeScenario('partition', 'a', 210, Infinity);
    expect((await replay()).stderr).not.toContain('stale');
    writeScenario('partition', 'a', 50);
    expect((await replay()).stderr).toMatch(/may be stale: outage no longer hits .*"pay from a to b"/);
  });

  it('gets a warning from `orrery replay --uncut` if it records no hits and the run differs', async () => {
    const artifact = readArtifact(join(folder, kept, 'unpaid.json'));
    const { hits: _hits, ...regression } = artifact.regression!;
    writeArtifact(join(folder, 'found/no-hits.json'), { ...artifact, regression, cutAtMs: 1500 });
    writeScenario('partition', 'a', 50);
    expect((await orrery('replay', 'found/no-hits.json', '--uncut')).stderr).toContain('may no longer hit');
  });

  it('gets a warning from `orrery replay --plan` about a fault that hits nothing', async () => {
    const file = join(kept, 'unpaid.json');
    const replay = () => orrery('replay', file, '--plan', file);
    writeScenario('partition', 'a', 210, Infinity);
    expect((await replay()).stderr).not.toContain('hit nothing');
    writeScenario('partition', 'a', 50);
    expect((await replay()).stderr).toMatch(/pay.ts .*has changed[^]*these faults hit nothing: outage/);
  });

  it('gets no such warning about a node that crashes before its first turn', async () => {
    writeScenario('partition', 'a', 200, Infinity);
    const fault = { name: 'down', fault: 'crash', at: { ms: 0 }, forMs: 50, target: { kind: 'node', node: 'b' } };
    writeFileSync(join(folder, 'down.json'), JSON.stringify({ faults: [{ ...fault, params: {} }] }));
    const { code, stderr } = await orrery('replay', 'pay.ts', '--seed', '1', '--plan', 'down.json');
    expect([code, stderr]).toEqual([0, '']);
  });

  it('passes `orrery replay` if it was kept after the fix', async () => {
    writeScenario('partition', 'a', 210, Infinity);
    await orrery('regressions', 'after-fix', '--keep', join(kept, 'unpaid.json'));
    expect((await orrery('replay', join('after-fix', 'unpaid.json'))).code).toBe(0);
  });

  it('needs a check by hand only if it was kept after the fix', async () => {
    const keepIn = async (target: string) =>
      (await orrery('regressions', target, '--keep', join(kept, 'unpaid.json'))).stdout;
    writeScenario('partition', 'a', 200);
    expect(await keepIn('failing')).not.toContain('Put the bug back');
    writeScenario('partition', 'a', 210, Infinity);
    expect(await keepIn('passing')).toContain('Put the bug back');
    replaceProperties("{ always: { other: () => ({ end: () => 'another bug' }) } }");
    expect(await keepIn('failing-otherwise')).toContain('Put the bug back');
  });

  it.each([
    ['{}', ['the scenario no longer has the property paid']],
    ['{ eventually: { paid: () => ({ ends: () => "late" }) } }', ['the property paid checked nothing']],
    [
      '{ eventually: { paid: () => ({ end() {}, exemptionCounts: () => ({ outage: { checked: 0, excused: 1 } }) }) } }',
      ['the property paid excused everything that it saw'],
    ],
    [
      '{ eventually: { paid: () => ({ end() {}, exemptionCounts: () => ({ a: { checked: 0, excused: 1 }, b: { checked: 1, excused: 0 } }) }) } }',
      [],
    ],
  ])('says whether its property still checks anything, given %s', async (properties, stale) => {
    writeScenario('partition', 'a', 200);
    replaceProperties(properties);
    const { stdout } = await orrery('regressions', kept, '--json', '-');
    expect(JSON.parse(stdout).regressions).toMatchObject([{ verdict: 'passed', stale }]);
  });

  it('is not counted as a pass if it is inconclusive', async () => {
    writeScenario('partition', 'a', 200);
    replaceProperties('{}, faultMs: 50, healMs: 10');
    const { stdout, code } = await orrery('regressions', kept);
    expect(stdout).toContain('0 of 1 pass on this build, 1 inconclusive');
    expect(code).toBe(5);
  });

  it('is named in the error if its scenario file is missing', async () => {
    rmSync(join(folder, 'pay.ts'));
    const { stderr, code } = await orrery('regressions', kept);
    writeScenario('partition', 'a', 200);
    expect(stderr).toContain(`${join(kept, 'unpaid.json')} needs the scenario`);
    expect(stderr).toContain('no such file');
    expect(code).toBe(2);
  });

  it('cannot be passed in place of its folder', async () => {
    const { code, stderr } = await orrery('regressions', join(kept, 'unpaid.json'));
    expect(stderr).toContain('not a folder. Name the folder that contains');
    expect(code).toBe(2);
  });

  it('is kept without a folder in an installed package, with a warning', () => {
    const [root, installed] = [
      fileURLToPath(new URL('../../..', import.meta.url)),
      join(folder, 'my app/node_modules/orrery'),
    ];
    cpSync(join(root, 'package.json'), join(installed, 'package.json'));
    for (const name of ['dist', 'node_modules']) symlinkSync(join(root, name), join(installed, name), 'junction');
    const main = ['--preserve-symlinks', '--preserve-symlinks-main', join(installed, 'dist/cli/main.js')];
    const args = ['regressions', '--keep', join(kept, 'unpaid.json'), '--name', 'unpaid', '--broke', 'no retry'];
    const { stderr } = spawnSync(process.execPath, [...main, ...args], {
      cwd: folder,
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect(stderr).toContain('the default folder is in node_modules');
    expect(readdirSync(join(installed, 'props/regressions'))).toEqual(['unpaid.json']);
  });
});

describe('a minimised regression, which stops at its violation', () => {
  /** The node observes `amount` at `atMs`. A negative amount is the bug. */
  function writeLedger(atMs: number, amount: number, excuses = false, isClosed = 'setup.workload.length > 0'): void {
    writeFileSync(
      join(folder, 'ledger.ts'),
      `import { actor, messages } from 'orrery';
import { scenario } from 'orrery/sim';
const definition = actor(messages('ledger', { book: {}, close: {} }), {
  init: () => ({}),
  start(context) { context.setTimer('book', ${atMs}, { type: 'book' }); },
  on: { close() {}, book(context) { context.observe({ type: 'booked', amount: ${amount} }); } },
});
export default scenario({
  name: 'ledger', faultMs: 1000, healMs: 9000, faults: 'none',
  programs: { server: () => [{ name: 'ledger', definition, params: null }] },
  setup: () => ({ nodes: [{ id: 'a', program: 'server', params: null, role: 'server' }], workload: [{ atMs: 50, to: 'a/ledger', message: { type: 'close' } }] }),
  properties: { always: {
    positive: () => ({
      watches: ['booked'],
      observe: ({ observation }) => (observation.amount < 0 && !${excuses} ? 'negative' : undefined),
      end: ({ setup }) => (${isClosed} ? undefined : 'the ledger was never closed'),
      exemptionCounts: () => ({ warmUp: { checked: ${Number(!excuses)}, excused: ${Number(excuses)} } }),
    }),
    small: () => ({ watches: ['booked'], observe: ({ observation }) => (observation.amount > 9 ? 'large' : undefined) }),
  } },
});`,
    );
  }
  const check = () => orrery('regressions', 'cut');

  beforeAll(async () => {
    writeLedger(100, -1);
    await orrery('hunt', 'ledger.ts', '--seeds', '1..1', '--out', 'ledger', '--minimise');
    await orrery('regressions', 'cut', '--keep', 'ledger/ledger-1-small.json', '--name', 'negative', '--broke', 'sign');
    expect(JSON.parse(readFileSync(join(folder, 'cut/negative.json'), 'utf8')).cutAtMs).toBeLessThan(5000);
  });

  it('is stale if the bug now shows later, and `orrery replay --uncut` fails', async () => {
    writeLedger(5000, -1);
    expect(await check()).toMatchObject({
      code: 5,
      stdout: expect.stringMatching(/positive fails at 5\d{3}\b.*--uncut/),
    });
    const replay = (...options: readonly string[]) => orrery('replay', 'cut/negative.json', ...options);
    expect(await replay()).toMatchObject({ code: 0, stderr: expect.stringContaining('add --uncut') });
    expect((await replay('--plan', 'cut/negative.json')).stderr).toContain('add --uncut');
    expect(await replay('--uncut')).toMatchObject({ code: 1, stdout: expect.stringMatching(/: negative$/m) });
  });

  it('gets the warning about its faults from `orrery replay --uncut` too', async () => {
    writeLedger(5000, 1, false, 'true');
    const artifact = readArtifact(join(folder, 'cut/negative.json'));
    const regression = { ...artifact.regression!, hits: { outage: ['pay from a to b'] } };
    writeArtifact(join(folder, 'cut/moved.json'), { ...artifact, regression });
    const { stderr } = await orrery('replay', 'cut/moved.json', '--uncut');
    rmSync(join(folder, 'cut/moved.json'));
    expect(stderr).toContain('may be stale: outage no longer hits');
  });

  it('is stale if another property ends the longer run', async () => {
    writeLedger(5000, 10);
    expect(await check()).toMatchObject({ code: 5, stdout: expect.stringMatching(/small fails at 5\d{3}\b/) });
  });

  it('passes after the fix, even if a check at the end of the run needs a request that was removed', async () => {
    writeLedger(5000, 1);
    expect((await check()).code).toBe(0);
  });

  it('is stale if a check at the end also fails with all the requests', async () => {
    writeLedger(5000, 1, false, 'false');
    expect(await check()).toMatchObject({ code: 5, stdout: expect.stringContaining('from which it was minimised') });
  });

  it('is stale if its property excuses everything', async () => {
    writeLedger(100, -1, true);
    expect(await check()).toMatchObject({ code: 5, stdout: expect.stringContaining('positive excused everything') });
  });
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { BANK } from '../../sim/process/bank.fixture.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';
import { findBrowser, launchChromium, newPage, openFile, settled } from './chromium.fixture.js';

/** Two members sell the same order twice, as processes or as actors. */
const TICKETS = {
  'member.ts': `import { raftMember, stateMachine } from 'orrery/raft';
export const office = stateMachine({
  init: () => ({ sold: new Map<string, number>() }),
  commands: {
    sell(state, { id }: { id: string }, { observe }) {
      state.sold.set(id, (state.sold.get(id) ?? 0) + 1);
      observe({ type: 'sold', id });
      return state.sold.get(id);
    },
  },
});
export const member = () => [raftMember(office, { members: ['n1', 'n2'] })];`,
  'server.ts': `import { hostname } from 'node:os';
import { startNode } from 'orrery/node';
import { raftClient } from 'orrery/raft';
import { member, office } from './member.js';
const peers = { n1: { host: 'n1', port: 7100 }, n2: { host: 'n2', port: 7100 } };
const options = { cluster: 'c', peers, dataDirectory: 'data', allowPlaintext: true, actors: member() };
const group = raftClient(await startNode({ ...options, node: hostname(), listen: peers[hostname()] }), office);
if (hostname() === 'n1') for (const id of ['o1', 'o1']) await group.sell({ id });`,
  'scenario.ts': `import { observedOnce } from 'orrery/props';
import { nodeProcess, scenario } from 'orrery/sim';
import { member } from './member.js';
const command = { name: 'sell', value: { id: 'o1' } };
const sell = (atMs) => ({ atMs, to: 'n1/raft', message: { type: 'propose', requestId: 'r' + atMs, command } });
const of = (program, workload) => scenario({
  name: 'tickets',
  programs: { program },
  setup: () => ({ nodes: ['n1', 'n2'].map((id) => ({ id, program: 'program' })), workload }),
  faults: 'none',
  faultMs: 6000,
  healMs: 0,
  properties: { always: { once: observedOnce('sold', 'id') } },
});
export const process = of(() => [nodeProcess(new URL('./server.ts', import.meta.url))], []);
export const actors = of(member, [sell(4000), sell(4500)]);`,
};

describe.skipIf(findBrowser() === undefined)('the debugger for processes', () => {
  const folder = writeProject(BANK);
  const errors: string[] = [];
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    browser = await launchChromium();
    page = await newPage(browser);
    page.on('pageerror', ({ message }) => errors.push(message));
  });
  afterAll(() => browser?.close());

  async function textOf(selector: string): Promise<string> {
    await settled(page);
    return (await page.locator(selector).allTextContents()).join('\n');
  }

  /** Delays the first of the two racing requests until the second has finished. */
  async function delayFirstRequest(): Promise<void> {
    await page.click('.entry:has-text("→ 120")');
    await settled(page);
    await page.fill('[aria-label="Delay in ms"]', '50');
    await page.click('text=Delay it by');
  }

  it('shows the lines, traffic and console output of a step in a saved page, which cannot rerun', async () => {
    expect(await runHere(folder, 'ui', './scenario.ts', '--seed', '1', '--html', 'run.html')).toMatchObject({
      code: 0,
    });
    await openFile(page, join(folder, 'run.html'));
    await page.click('.entry:has-text("balance 130")');
    expect(await textOf('[aria-label=Code]')).toContain('balance = current + 10; → 130');
    expect(await textOf('[aria-label=Sent]')).toContain('200 OK 130 (for POST /balance)');
    expect(await textOf('[aria-label=Console]')).toContain('<b>balance 130');
    expect(await textOf('.code .ran')).toContain('balance = current + 10;');
    await page.keyboard.press('c');
    await page.waitForSelector('[aria-label=Received]:has-text("POST /balance from c1")');
    expect(await textOf('#details')).not.toMatch(/Drop it|Delay it/);
    await page.click('[role=tab]:has-text("Faults")');
    await page.waitForSelector('.note:has-text("without --html")');
    expect(errors).toEqual([]);
  });

  it.each(['process', 'actors'])('shows the command of a stateMachine in %s, with its code and state', async (kind) => {
    const project = writeProject(TICKETS);
    await runHere(project, 'ui', `./scenario.ts#${kind}`, '--seed', '1', '--html', 'run.html');
    await openFile(page, join(project, 'run.html'));
    await page.waitForSelector('[aria-label=Commands]');
    expect(await textOf('.headline')).toMatch(/^n\d\/raft applies sell\(.*o1.*\)$/);
    expect(await textOf('[aria-label=Commands]')).toMatch(/sell at log index \d+.*input: .*o1.*returned: 2/s);
    expect(await textOf('[aria-label="Changes of the machine"]')).toContain('sold.o1: 1 → 2');
    expect(await textOf('[aria-label="State of the machine"]')).toMatch(/sold: .*o1.*2/);
    expect(await textOf('.code .ran')).toContain("observe({ type: 'sold', id });");
    expect(errors).toEqual([]);
  });

  it('shows the source of a package that throws', async () => {
    const failing = writeProject({
      ...BANK,
      'client.mjs': `import 'late';`,
      'node_modules/late/index.js': `setTimeout(() => {\n  throw new Error('too late');\n}, 50);`,
    });
    await runHere(failing, 'ui', './scenario.ts', '--seed', '1', '--html', 'run.html');
    await openFile(page, join(failing, 'run.html'));
    await page.click('.entry:has-text("too late")');
    expect(await textOf('.code .ran')).toContain("throw new Error('too late');");
  });

  it('reruns a changed plan through the server, and reports a plan that is invalid', async () => {
    const ui = spawn(process.execPath, [resolve('dist/cli/main.js'), 'ui', './scenario.ts', '--seed', '1'], {
      cwd: folder,
    });
    onTestFinished(() => void ui.kill('SIGKILL'));
    let stdout = '';
    ui.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
    while (!/http:\S+ /.test(stdout)) await once(ui.stdout, 'data');
    const url = /http:\S+/.exec(stdout)![0];
    await page.goto(url);
    await delayFirstRequest();
    await page.waitForSelector('.changed .pill.passed');
    const refused = await fetch(`${url}/what-if`, { method: 'POST', body: '{"faults":[{"name":"f1"}]}' });
    expect([refused.status, await refused.text()]).toEqual([400, expect.stringContaining('plan.faults')]);
    expect(errors).toEqual([]);
  });
});

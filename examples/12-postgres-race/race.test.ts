import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { hasDatabases } from '../../sim/database/database.fixture.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';
import { findBrowser, launchChromium, newPage, openFile } from '../../web/debugger/chromium.fixture.js';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

describe.skipIf(!hasDatabases)('shop.spec.ts', () => {
  const spec = read('shop.spec.ts').replace('servers:', 'shrinkRuns: 1, servers:');
  const fixed = spec.slice(spec.indexOf('simulateServers(')).replace('server.js', 'server-fixed.js');
  const cwd = writeProject({
    'server.ts': read('server.ts'),
    'server-fixed.ts': read('server-fixed.ts'),
    'shop.spec.ts': spec + fixed.replace('servers:', 'seeds: 2, servers:'),
  });
  const run = (program: string, ...args: string[]): string =>
    spawnSync(process.execPath, [resolve(program), ...args], { cwd, encoding: 'utf8', timeout: 300_000 }).stdout;
  let failures: string[];

  beforeAll(() => {
    run('node_modules/vitest/vitest.mjs', 'run', '--reporter=json', '--outputFile=report.json');
    const report = JSON.parse(readFileSync(resolve(cwd, 'report.json'), 'utf8'));
    failures = report.testResults[0].assertionResults.map(({ failureMessages }) => failureMessages.join());
  });

  test('shows the cause that the README quotes on one screen, and passes with the fixed server', () => {
    expect(failures[0]).toContain(/^Cause: .*/m.exec(read('../../README.md'))![0]);
    expect(failures[0].match(/SELECT stock FROM items +→ 1 row: \(stock = 1\)/g)).toHaveLength(2);
    expect(failures[0].split('\n').length).toBeLessThanOrEqual(10);
    expect(failures[1]).toBe('');
  });

  test.skipIf(findBrowser() === undefined)('the debugger leads from a statement to its source line', async () => {
    run('dist/cli/main.js', 'ui', /orrery explain (\S+)/.exec(failures[0])![1], '--html', 'run.html');
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    const page = await newPage(browser);
    await openFile(page, join(cwd, 'run.html'));
    expect(await page.locator('[aria-label^="Session shop"] .entry').count()).toBe(4);
    expect(failures[0]).toContain(await page.textContent('[aria-label=Cause] .headline'));
    expect(await page.locator('.conflict .entry').count()).toBe(2);
    await page.click('text=Show the related statements');
    expect(await page.locator('.conflict .entry').count()).toBe(4);
    await page.click('.conflict .entry:has-text("UPDATE items")');
    await page.waitForSelector('.code .ran:has-text("UPDATE items")');
  });
});

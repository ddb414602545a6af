import { execFileSync, spawnSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { chromium, type Browser, type Page } from 'playwright-core';

/** Far longer than any action takes, even on a busy machine. */
const TIMEOUT_MS = 300_000;

/** Returns the browser to test with, if it is installed: `$CHROMIUM`, or else `chromium`. */
export function findBrowser(): string | undefined {
  const name = process.env['CHROMIUM'] ?? 'chromium';
  return spawnSync(name, ['--version']).status === 0 ? name : undefined;
}

/** Launches the installed Chromium with Playwright. It can reach only 127.0.0.1. */
export async function launchChromium(): Promise<Browser> {
  const name = findBrowser();
  if (name === undefined) throw new Error('chromium is not installed; install it, or set CHROMIUM to another browser');
  return chromium.launch({
    executablePath: execFileSync('which', [name], { encoding: 'utf8' }).trim(),
    args: ['--disable-gpu', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
  });
}

export async function newPage(browser: Browser): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1400, height: 900 } });
  page.setDefaultTimeout(TIMEOUT_MS);
  return page;
}

/** Loads a debugger file from scratch, and waits until the selected step is shown. */
export async function openFile(page: Page, file: string, link = ''): Promise<void> {
  await page.goto('about:blank');
  await page.goto(pathToFileURL(file).href + link);
  await settled(page);
}

/** Reloads from inside the page. `page.reload()` asks the browser, which may not have heard of the page's latest URL yet. */
export async function reload(page: Page): Promise<void> {
  await Promise.all([page.waitForEvent('load'), page.evaluate('void setTimeout(() => location.reload())')]);
}

/**
 * Waits until the debugger shows the selected step. If the fault plan was edited, this includes waiting for the new
 * simulation.
 */
export async function settled(page: Page): Promise<void> {
  const isIdle = ':not(:has(.notice:not([hidden]) progress:not([hidden])))';
  await page.waitForSelector(`body${isIdle} #details[aria-busy=false]`, { state: 'attached' });
}

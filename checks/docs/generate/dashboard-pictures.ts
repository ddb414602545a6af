/*
 * Takes the screenshot docs/images/dashboard.png, of a node with invented data. With a folder as its argument, it also
 * saves every view there, at two widths and in both colour schemes. The pictures depend on the machine's fonts, so no
 * test compares them.
 */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { queueDepth, startShop } from '../../../web/dashboard/shop.fixture.js';
import { launchChromium } from '../../../web/debugger/chromium.fixture.js';
import { PACKAGE_ROOT } from '../../../web/debugger/file/package-root.js';
import { compressPicture } from './compress-picture.js';

const VIEWS = {
  overview: '?range=7d',
  runs: 'runs',
  tasks: 'tasks?range=7d',
  task: 'tasks/nightly-report?range=30d',
  schedules: 'schedules',
  limits: 'limits',
  cluster: 'cluster',
  'failed-run': 'runs/sync-crm=7f3a',
  'waiting-run': 'runs/render-video=7f3a',
  'durable-run': 'runs/refund=7f3a',
  workflow: 'runs/fulfil-order=7f3a',
};

async function take(page: Page, view: string, path: string): Promise<void> {
  await page.goto(`/#/${view}`);
  await page.waitForSelector('main:has(h1):not(:has(.skeleton, [aria-busy=true]))');
  await page.waitForTimeout(300);
  // A full-page screenshot would leave the fixed navigation in the middle of the picture.
  const size = page.viewportSize()!;
  const height = Math.ceil((await page.locator('body').boundingBox())?.height ?? 0);
  await page.setViewportSize({ ...size, height: Math.max(height, size.height) });
  await page.screenshot({ path });
  compressPicture(path);
  await page.setViewportSize(size);
  console.log(path);
}

const [folder, ...chosen] = process.argv.slice(2);
const node = await startShop();
const browser = await launchChromium();
try {
  const page = await node.newPage(browser, { width: 1400, height: 900 });
  await page.route('**/queue-depth?*', (route) => route.fulfill({ json: queueDepth() }));
  await take(page, VIEWS.overview, join(PACKAGE_ROOT, 'docs/images/dashboard.png'));
  for (const [name, view] of Object.entries(VIEWS)) {
    if (folder === undefined || (chosen.length > 0 && !chosen.includes(name))) continue;
    for (const width of [1400, 400]) {
      await page.setViewportSize({ width, height: 800 });
      await page.goto('about:blank');
      for (const colorScheme of ['light', 'dark'] as const) {
        await page.emulateMedia({ colorScheme });
        await take(page, view, join(folder, `${name}-${width}-${colorScheme}.png`));
      }
    }
  }
} finally {
  await browser.close();
  await node.stop();
}

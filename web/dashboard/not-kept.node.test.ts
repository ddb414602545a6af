import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { findBrowser, launchChromium } from '../debugger/chromium.fixture.js';
import { DashboardNode } from './dashboard-node.fixture.js';
import { locatorsFor } from './page-locators.fixture.js';

describe.skipIf(findBrowser() === undefined)('the dashboard with a result that was not kept', () => {
  const node = new DashboardNode();
  let browser: Browser;
  let page: Page;
  const { open, text, card } = locatorsFor(() => page);

  beforeAll(async () => {
    [browser] = await Promise.all([launchChromium(), node.start({ large: () => 'x'.repeat(1_000_000) })]);
    page = await node.newPage(browser, { width: 1280, height: 700 });
    await node.submit('s', { id: 'plain', run: { function: 'large' } });
    await node.submit('s', { id: 'flow', steps: [{ id: 'export', run: { function: 'large' } }] });
  });
  afterAll(async () => {
    await browser.close();
    await node.stop();
  });

  it.each([
    ['a run', 'runs/plain=s', 'Result'],
    ['a step', 'runs/flow=s?step=export', 'Step export'],
  ])('gives the reason for %s, and no placeholder or null', async (_kind, view, title) => {
    await open(view);
    await text(card(title)).toMatch(/The result was not kept: .*too large/);
    await text(card(title)).not.toMatch(/notKept|null/);
  });
});

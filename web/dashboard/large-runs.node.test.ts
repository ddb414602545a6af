import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { findBrowser, launchChromium } from '../debugger/chromium.fixture.js';
import { DashboardNode } from './dashboard-node.fixture.js';

const ERROR = 'the payment provider declined the card ending in 4242: insufficient funds';
const IDS = ['customer-northwind-invoice-0001-reminder', 'customer-northwind-invoice-0002-reminder'];
const large = (label: string): string => `${'word '.repeat(20_000)}end of ${label}`;

describe.skipIf(findBrowser() === undefined)('the dashboard with long ids and large values', () => {
  const node = new DashboardNode();
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    [browser] = await Promise.all([launchChromium(), node.start({})]);
    page = await node.newPage(browser, { width: 1280, height: 700 });
    await node.startWorker((worker) => {
      worker.handle('charge', () => Promise.reject(new Error(ERROR)));
      worker.durable('refund', () => Promise.reject(new Error('no')), { retry: { maxAttempts: 1 } });
      worker.durable('convert', async (_input: string, run) => {
        for (const name of ['first', 'second']) await run.step(name, () => large(name));
        await run.waitFor('review');
      });
    });
    const charge = { id: 'charge-customer', run: { function: 'charge' }, retry: { maxAttempts: 1 } };
    for (const id of IDS) await node.submit(id, charge);
    await node.submit('s', { id: 'convert', run: { function: 'convert', input: large('input') } });
    await vi.waitUntil(async () => (await node.api<{ total: number }>('tasks/convert=s/steps')).total === 3, 60_000);
    await node.api('tasks/convert=s/signal', { name: 'other', payload: large('signal') });
  });
  afterAll(async () => {
    await browser.close();
    await node.stop();
  });

  it('lists whole ids and errors on a laptop', async () => {
    await page.goto('/#/runs?state=failed');
    await expect.poll(() => page.getByText(ERROR).count()).toBe(2);
    expect(await page.locator('td .id').allInnerTexts()).toContain(`charge-customer=${IDS[0]}`);
    for (const shown of [page.locator('.table'), ...[...IDS, ERROR].map((text) => page.getByText(text).first())]) {
      const hidden = await shown.evaluate((box) => [
        box.scrollWidth - box.clientWidth,
        box.scrollHeight - box.clientHeight,
      ]);
      expect(hidden, String(shown)).toEqual([0, 0]);
    }
  });

  it('polls a run without its large values, and still shows them', async () => {
    await page.goto('/#/runs/convert=s');
    const input = () => page.getByRole('region', { name: 'Input' }).innerText();
    await expect.poll(input).toContain('end of input');
    for (const end of ['%3Ds', '/steps', '%3Ds']) {
      const response = await page.waitForResponse((one) => new URL(one.url()).pathname.endsWith(end));
      expect((await response.body()).length).toBeLessThan(5_000);
    }
    expect(await input()).toContain('end of input');
    await page.locator('summary', { hasText: 'Result' }).nth(1).click();
    await expect.poll(() => page.locator('details[open]').innerText()).toContain('end of second');
  });

  it('disables a retry that would be refused', async () => {
    await page.unrouteAll();
    await node.submit('s', { id: 'refund', run: { function: 'refund' }, retry: { maxAttempts: 1 } });
    await page.route(/retry-preview/, (route) => route.fulfill({ json: { refusal: 'no', steps: [], omitted: 0 } }));
    await page.goto('/#/runs/refund=s');
    await page.getByRole('button', { name: 'Retry from failed step' }).click();
    await page.getByText('This retry would be refused').waitFor();
    expect(await page.locator('dialog [type=submit]').isDisabled()).toBe(true);
  });
});

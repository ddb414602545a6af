import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';

const POLL = { interval: 120 };

type Polled = ReturnType<typeof expect.poll>;

type Locators = {
  readonly card: (name: string | RegExp) => Locator;
  readonly button: (name: string) => Locator;
  readonly note: (name: string) => Locator;
  readonly heading: () => Locator;
  readonly open: (view: string) => Promise<void>;
  readonly follow: (name: string | RegExp, within?: Page | Locator) => Promise<void>;
  readonly press: (name: string) => Promise<void>;
  readonly confirm: () => Promise<void>;
  readonly text: (locator: Locator) => Polled;
  readonly listed: () => Polled;
};

/** Finds and uses the parts of the dashboard. It takes a function, because the page is opened later. */
export function locatorsFor(page: () => Page): Locators {
  const card = (name: string | RegExp): Locator => page().getByRole('region', { name, exact: true });
  const button = (name: string): Locator => page().getByRole('button', { name, exact: true });
  return {
    card,
    button,
    /** Waits for a frame, because only the URL's fragment changes and the previous view is still on the page. */
    async open(view) {
      await page().goto(`/#/${view}`);
      await page().evaluate('new Promise(requestAnimationFrame)');
    },
    text: (locator) => expect.poll(() => locator.innerText(), POLL),
    note: (name) => page().getByRole('note', { name }),
    heading: () => page().locator('.page-title'),
    follow: (name, within = page()) => within.getByRole('link', { name, exact: true }).first().click(),
    press: (name) => button(name).click(),
    confirm: () => page().locator('dialog [type=submit]').click(),
    listed: () => expect.poll(() => card('Results').locator('td.main > a').allInnerTexts(), POLL),
  };
}

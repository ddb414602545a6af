import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

const pages = execFileSync('git', ['ls-files', '*.md', ':!docs/reference/api'], {
  encoding: 'utf8',
})
  .trim()
  .split('\n');
const LINK = /\]\((?!https?:|mailto:)([^) ]+)\)/g;
const SOURCE_PATH =
  /`((?:runtime|protocols|scheduler|service|sim|props|cli|test-support|testing|checks|web|bench|examples)\/[\w./-]+\.\w+)`/g;

const proseOf = (page: string) => readFileSync(page, 'utf8').replace(/^```[^]*?^```/gm, '');
const matches = (page: string, pattern: RegExp) => [...proseOf(page).matchAll(pattern)].map(([, found]) => found!);

/** The anchors that GitHub generates for the headings of a page. */
function anchorsOf(page: string) {
  const headings = matches(page, /^#+ (.*)$/gm).map((heading) => heading.toLowerCase().replace(/\]\([^)]*\)/g, ''));
  return headings.map((heading) => heading.replace(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-'));
}

function isBroken(page: string, link: string) {
  const [path, anchor] = link.split('#');
  const target = path ? join(dirname(page), path) : page;
  return !existsSync(target) || (anchor !== undefined && pages.includes(target) && !anchorsOf(target).includes(anchor));
}

it('detects a missing page and a missing heading', () => {
  const links = ['glossary.md#tasks', 'glossary.md#nothing', 'nothing.md'];
  expect(links.map((link) => isBroken('docs/README.md', link))).toEqual([false, true, true]);
});

it.each(pages)('%s links only to files and headings that exist', (page) => {
  expect(matches(page, LINK).filter((link) => isBroken(page, link))).toEqual([]);
  expect(matches(page, SOURCE_PATH).filter((path) => !existsSync(path) && isBroken(page, path))).toEqual([]);
});

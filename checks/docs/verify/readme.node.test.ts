import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { pictureDocuments } from '../generate/docs.js';
import { freePort } from '../../../test-support/free-port.js';

const root = new URL('../../..', import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, root), 'utf8');

// simulation-document.node.test.ts checks that the listings are current, and examples/12-postgres-race runs the race.
describe('the README', () => {
  const readme = read('README.md');
  const shown = [...readme.matchAll(/```ts\n\/\/ (\S+)\n([\s\S]*?)\n```/g)].map(([, path, code]) => ({
    path: String(path),
    code,
  }));

  it('shows an actor, a race and a task', () => {
    expect(shown.map(({ path }) => path)).toEqual([
      'examples/00-ping/ping.ts',
      'examples/12-postgres-race/server.ts',
      'examples/12-postgres-race/shop.spec.ts',
      'examples/04-mail/minimal.ts',
    ]);
  });

  it('has a task example that runs', () => {
    const cwd = mkdtempSync(join(tmpdir(), 'orrery-readme-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const example = fileURLToPath(new URL('dist/examples/04-mail/minimal.js', root));
    expect(execFileSync(process.execPath, [example], { cwd, encoding: 'utf8' })).toBe('Hello, Ann!\n');
  });

  it('has an actor that runs in the simulator and over TCP', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'orrery-readme-'));
    let source = read('dist/examples/00-ping/ping.js').replace('orrery-out', folder);
    for (const port of ['7101', '7102']) source = source.replace(`port: ${port}`, `port: ${await freePort()}`);
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const options = { cwd: root, encoding: 'utf8', timeout: 120_000 } as const;
    const printed = execFileSync(process.execPath, ['--input-type=module', '-e', source], options);
    expect(stripVTControlCharacters(printed)).toBe("20 seeds passed\n{ type: 'pong' }\n");
  });

  it('shows operations from a tested example', () => {
    expect(read('examples/14-operations/cart.spec.ts')).toContain(/```js\n([^]*?)```/.exec(readme)![1]);
  });

  it('shows a server and its test in fewer than 30 lines together', () => {
    const listings = shown.filter(({ path }) => path.includes('postgres'));
    expect(listings.flatMap(({ code }) => String(code).split('\n')).length).toBeLessThan(30);
  });
});

describe('the pictures', () => {
  it('are up to date; if not, run `npm run docs`', () => {
    for (const { path, text } of pictureDocuments(fileURLToPath(root))) {
      expect({ path, isFresh: read(path) === text }).toEqual({ path, isFresh: true });
    }
  });
});

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/**
 * Returns the messages that the page quotes. They are the code spans in the first table column, if its heading is
 * "message". `…` stands for a value.
 */
function quotedMessages(page: string): string[] {
  const rows = [...page.matchAll(/^\| message \|.*\n((?:\|.*\n)+)/gm)].flatMap(([, table]) => table!.split('\n'));
  const spans = rows.flatMap((row) => [...(row.split('|')[1] ?? '').matchAll(/`([^`]+)`/g)]);
  return spans.flatMap(([, message]) => message!.split('…').map((part) => part.trim()));
}

test('every message that the reference quotes is in the source', () => {
  const source = ['runtime', 'scheduler', 'service', 'tasks', 'testing/clock']
    .flatMap((top) => readdirSync(top, { recursive: true, encoding: 'utf8' }).map((path) => join(top, path)))
    .filter((path) => /(?<!\.test|\.fixture)\.ts$/.test(path))
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n');
  const messages = ['error-messages', 'log-events'].flatMap((page) =>
    quotedMessages(readFileSync(`docs/reference/${page}.md`, 'utf8')),
  );
  expect(messages.length).toBeGreaterThan(40);
  expect(messages.filter((message) => !source.includes(message))).toEqual([]);
});

import { expect, onTestFinished, test, vi } from 'vitest';
import { parseYamlText } from './yaml-text.js';

const duplicate = (place: string, key = 'a', line = 1) =>
  `f:${place}: the key "${key}" already appears on line ${line}; remove one of them`;

test.each([
  ['a: 1\n"a": 2\n', [duplicate('2:1')]],
  ['a: 1\n!!str &b a: 2\n', [duplicate('2:10')]],
  ['a:\n  - { b: 1, b: 2 }\na: 3\n', [duplicate('2:13', 'b', 2), duplicate('3:1')]],
  ['a: 1\na: 2\nb:\n\t- c\n', [duplicate('2:1'), 'f:4:1: Tabs are not allowed as indentation; use spaces']],
])('reports each duplicate key of %j', (text, lines) => {
  expect(() => parseYamlText('f', text)).toThrow(expect.objectContaining({ message: lines.join('\n') }));
});

test('accepts a key that appears once in each map', () => {
  expect(parseYamlText('f', 'a: { a: 1 }\nb: [a: 2, a: 3]\n').document.toJS()).toEqual({
    a: { a: 1 },
    b: [{ a: 2 }, { a: 3 }],
  });
});

test('finds a duplicate among 50,000 keys', () => {
  const keys = Array.from({ length: 50_000 }, (_, n) => `k${n}: 1\n`).join('');
  expect(() => parseYamlText('f', `${keys}k0: 2\n`)).toThrow(duplicate('50001:1', 'k0'));
});

test.each(['1.1', '1.2'])('rejects an ordered map of YAML %s without comparing its keys', (version) => {
  const text = `%YAML ${version}\n---\na: !!omap [b: 1, b: 2]\n`;
  expect(() => parseYamlText('f', text)).toThrow(/^f:3:4: the tag !!omap is not supported[^\n]*$/);
});

test.each(['!!pairs [{}]', '!!set {b: 1}'])('rejects %s in YAML 1.1 and names the tag', (value) => {
  const [tag] = value.split(' ');
  expect(() => parseYamlText('f', `%YAML 1.1\n---\na: ${value}\n`)).toThrow(`f:3:4: the tag ${tag} is not supported`);
});

test('masks the password in a duplicate key', () => {
  const line = '"https://ann:hunter2@example.com": 1\n';
  expect(() => parseYamlText('f', line + line)).toThrow(/^f:2:1: the key (?!.*hunter2).*example\.com" already appears/);
});

test.each(['[', '{', '- ', '? '])('rejects %j where it is nested too deeply', (opening) => {
  expect(() => parseYamlText('f', opening.repeat(20_000))).toThrow(/^f:1:\d{2,3}: is nested more than 64 levels deep/);
});

test('accepts 64 levels', () => {
  expect(parseYamlText('f', `${'['.repeat(64)}a${']'.repeat(64)}`).document.errors).toEqual([]);
});

test.each([`[${','.repeat(5000)}]`, ']'.repeat(5000)])('does not build an error for every character', (text) => {
  const captured = vi.spyOn(Array.prototype, 'sort');
  onTestFinished(() => captured.mockRestore());
  expect(() => parseYamlText('f', text)).toThrow(/^f:1:\d: Unexpected/);
  expect(Math.max(...captured.mock.contexts.map((errors) => (errors as unknown[]).length))).toBeLessThan(2000);
});

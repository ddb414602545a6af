import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { casRegister, checkLinearizable } from '../linearizability/index.js';
import { instantText } from './instant.js';
import { exactNumber, readHistory } from './index.js';

/** Returns true if a register history that writes `written` and then reads `read` is linearizable. */
function isSame(written: string, read: string, format: 'edn' | 'json' = 'edn'): boolean {
  const event = (process: number, type: string, f: string, value: string): string =>
    format === 'edn'
      ? `{:process ${process}, :type :${type}, :f :${f}, :value ${value}}\n`
      : `{"process":${process},"type":"${type}","f":"${f}","value":${value}}\n`;
  const text =
    event(0, 'invoke', 'write', written) +
    event(0, 'ok', 'write', written) +
    event(1, 'invoke', 'read', format === 'edn' ? 'nil' : 'null') +
    event(1, 'ok', 'read', read);
  return checkLinearizable(casRegister(), readHistory(text, { file: 'h' }).operations).verdict === 'legal';
}

describe('EDN values', () => {
  it.each([
    ['#{1 2}', '#{2 1}'],
    ['[#{1 #{2 3}}]', '[#{#{3 2} 1}]'],
    ['{:a 1 :b 2}', '{:b 2, :a 1}'],
    ['{#{1 2} :x}', '{#{2 1} :x}'],
    ['(1 2)', '[1 2]'],
    ['\\a', '\\u0061'],
    ['\\newline', '\\u000a'],
    ['\\o101', '\\A'],
    ['9007199254740993', '9007199254740993N'],
    ['1.5M', '1.50M'],
    ['2/4', '1/2'],
    ['4/2', '2'],
    ['0.0', '-0.0'],
    ['1e3', '1000.0'],
    ['^{:line 3} [1]', '[1]'],
    ['^:private [1]', '[1]'],
    ['#:a{:b 1, :c/d 2, :_/e 3}', '{:a/b 1, :c/d 2, :e 3}'],
    ['#uuid "F81D4FAE-7DEC-11D0-A765-00A0C91E6BF6"', '#uuid "f81d4fae-7dec-11d0-a765-00a0c91e6bf6"'],
    ['#inst "1985-04-12T23:20:50.52Z"', '#inst "1985-04-13T00:20:50.520+01:00"'],
    ['#inst "1985"', '#inst "1985-01-01T00:00:00.000-00:00"'],
    ['#app/user {:a 1 :b 2}', '#app/user {:b 2 :a 1}'],
    ['[1 #_ 2 3]', '[1 3]'],
  ])('%s equals %s', (written, read) => {
    expect(isSame(written, read)).toBe(true);
    expect(isSame(read, written)).toBe(true);
  });

  it.each([
    ['#{1 2}', '[1 2]'],
    ['#{1 2}', '#{1 3}'],
    ['\\a', '"a"'],
    [':a', '"a"'],
    ['a', '"a"'],
    ['a', ':a'],
    [':a/b', ':b'],
    ['":a"', ':a'],
    ['[nil]', '["nil"]'],
    ['9007199254740993', '9007199254740992'],
    ['9007199254740993', '"9007199254740993"'],
    ['0.1', '0.10000000000000000001M'],
    ['1/2', '1/3'],
    ['{1 :a}', '{"1" :a}'],
    ['{:a nil}', '{}'],
    ['{"__proto__" 1}', '{}'],
    ['#app/user [1]', '[1]'],
    ['#app/user [1]', '#app/group [1]'],
    ['{"#app/user" [1]}', '#app/user [1]'],
    ['#uuid "ab"', '"ab"'],
    ['#inst "1985-04-12"', '#inst "1985-04-13"'],
    ['"\\ud800"', '"\\ud801"'],
    ['##NaN', '"##NaN"'],
  ])('%s does not equal %s', (written, read) => {
    expect(isSame(written, read)).toBe(false);
    expect(isSame(read, written)).toBe(false);
  });
});

describe('moments', () => {
  it('are converted to UTC in the same way as by Date', async () => {
    const moment = fc.record({
      ms: fc.integer({ min: -62_135_596_800_000, max: 253_402_000_000_000 }),
      offset: fc.integer({ min: -840, max: 840 }),
    });
    await fc.assert(
      fc.property(moment, ({ ms, offset }) => {
        const local = new Date(Math.min(253_402_300_799_000, Math.max(-62_135_596_800_000, ms + offset * 60_000)));
        const [hours, minutes] = [Math.floor(Math.abs(offset) / 60), Math.abs(offset) % 60].map((part) =>
          String(part).padStart(2, '0'),
        );
        const written = local.toISOString().replace('Z', `${offset < 0 ? '-' : '+'}${hours}:${minutes}`);
        const utc = new Date(local.getTime() - offset * 60_000).toISOString();
        fc.pre(/^\d{4}-/.test(utc));
        expect(instantText(written)).toBe(
          utc.replace(/\.?0+Z$/, (zeros) => (zeros.startsWith('.') ? 'Z' : zeros.replace(/0+/, ''))),
        );
      }),
      { numRuns: 500, seed: 7 },
    );
  });
});

describe('JSON numbers', () => {
  it.each([
    ['1768913364476147350', '1768913364476147350', true],
    ['1768913364476147350', '1768913364476147351', false],
    ['{"id":[9007199254740993]}', '{"id":[9007199254740992]}', false],
    ['9007199254740993', '"9007199254740993"', false],
    ['9007199254740993', '9007199254740993.0', true],
    ['9007199254740993', '9.007199254740993e15', true],
    ['0.1', '0.10000000000000000001', false],
    ['0.30000000000000004', '0.3', false],
    ['1.0', '1', true],
    ['[-0.0]', '[0]', true],
    ['1e400', '2e400', false],
    ['1e400', '10e399', true],
    ['"number:1234567890123456789"', '1234567890123456789', false],
  ])('%s and %s', (written, read, same) => {
    expect(isSame(written, read, 'json')).toBe(same);
    expect(isSame(read, written, 'json')).toBe(same);
  });

  it('are equal exactly when their values are equal, regardless of notation', async () => {
    const written = fc
      .tuple(fc.constantFrom('', '-'), fc.bigInt(0n, 10n ** 22n), fc.nat(24), fc.integer({ min: -30, max: 30 }))
      .map(([sign, digits, places, exponent]) => {
        const padded = String(digits).padStart(places + 1, '0');
        const text = places === 0 ? padded : `${padded.slice(0, -places)}.${padded.slice(-places)}`;
        const value = { digits: sign === '' ? digits : -digits, exponent: exponent - places };
        return { text: `${sign}${text}${exponent === 0 ? '' : `e${exponent}`}`, value };
      });
    await fc.assert(
      fc.property(written, written, (left, right) => {
        const lowest = Math.min(left.value.exponent, right.value.exponent);
        const [first, second] = [left, right].map(({ value }) => value.digits * 10n ** BigInt(value.exponent - lowest));
        expect(exactNumber(left.text) === exactNumber(right.text)).toBe(first === second);
        const { digits, exponent } = left.value;
        expect(exactNumber(`${digits}000e${exponent - 3}`)).toBe(exactNumber(left.text));
      }),
      { numRuns: 2000, seed: 6 },
    );
  });
});

import { expect, test } from 'vitest';
import { Globals, restoreHostGlobals, runningProcess } from './globals.js';
import type { Process } from './process.js';

function newGlobals(): Globals {
  return new Globals({ onDispose: () => undefined } as unknown as Process);
}

test.each(['get', 'set'])('a swap that is terminated in an accessor (%s) is completed and undone', (interrupted) => {
  let [value, isArmed] = ['host', false];
  const enter = (accessor: string): void => {
    if (!isArmed || accessor !== interrupted) return;
    isArmed = false;
    throw new Error('terminated');
  };
  const owner = {
    first: 'host',
    get middle() {
      enter('get');
      return value;
    },
    set middle(given) {
      enter('set');
      value = given;
    },
    last: 'host',
  };
  const globals = newGlobals();
  globals.replace(Object.keys(owner).map((key) => [owner, key, 'own']));
  isArmed = true;
  expect(() => globals.swap()).toThrow('terminated');
  restoreHostGlobals();
  expect([runningProcess(), ...Object.values(owner)]).toEqual([undefined, 'host', 'host', 'host']);
  globals.swap();
  expect(Object.values(owner)).toEqual(['own', 'own', 'own']);
  globals.swap();
});

test('a setter is not called with the value that it already has', () => {
  const given: number[] = [];
  const owner = Object.defineProperty({}, 'limit', { get: () => 10, set: (value: number) => void given.push(value) });
  const globals = newGlobals();
  globals.replace([[owner, 'limit', 10]]);
  globals.swap();
  globals.swap();
  expect(given).toEqual([]);
});

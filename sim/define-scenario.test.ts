import { describe, expect, test } from 'vitest';
import { randomStream } from '../runtime/random.js';
import { scenario } from './define-scenario.js';
import { paletteOf } from './faults/palette.js';
import { validateScenario } from './loading/validate-scenario.js';
import { nodeProcess } from './process/node-process.js';

const programs = { app: () => [nodeProcess('/server.js')], actors: () => [] };
const setupOf = (defined) => defined.setup(randomStream('setup'), {});

describe('scenario', () => {
  test('needs only a name, programs and the ids of the nodes', () => {
    const short = scenario({ name: 'short', programs, setup: () => ({ nodes: [{ id: 'app' }] }) });
    expect(validateScenario(short)).toBeUndefined();
    expect(short).toMatchObject({ faultMs: 3000, healMs: 30_000 });
    expect(Object.keys(short.properties.eventually!)).toEqual(['clientsFinish']);
    expect(setupOf(short)).toEqual({
      nodes: [{ id: 'app', program: 'app', params: null, role: 'server' }],
      workload: [],
    });
  });

  test('keeps the fields that are given, even falsy ones', () => {
    const setup = { nodes: [{ id: 'n1', program: 'app', params: 0, role: 'sink' }], workload: [], epochMs: 5 } as const;
    const fields = { name: 'full', programs, faults: 'none', faultMs: 0, healMs: 0, properties: {} } as const;
    const full = scenario({ ...fields, setup: () => setup });
    expect(full).toEqual({ ...fields, setup: expect.any(Function) });
    expect(setupOf(full)).toEqual(setup);
  });

  test('keeps the methods of a class', () => {
    class Definition {
      name = 'class';
      programs = programs;
      setup() {
        return { nodes: [{ id: this.name }] };
      }
      core() {
        return [this.name];
      }
    }
    const defined = scenario(new Definition());
    expect([
      setupOf(defined).nodes[0].id,
      defined.core?.(setupOf(defined), randomStream('core'), { faults: [] }),
    ]).toEqual(['class', ['class']]);
  });

  test('does not hide a mistake behind a default', () => {
    const setup = (() => [{ id: 'app' }]) as never;
    expect(validateScenario(scenario({ name: 'a', programs } as never))).toMatch(/^setup: /);
    expect(validateScenario(scenario({ name: 'a', programs, setup, fault: {} } as never))).toMatch(
      /^fault: there is no such option/,
    );
    const bare = { app: nodeProcess('/server.js') } as never;
    expect(validateScenario(scenario({ name: 'a', programs: bare, setup }))).toMatch(
      /^programs.app: expected a function/,
    );
    expect(() => setupOf(scenario({ name: 'a', programs, setup }))).toThrow('setup must return an object with a list');
  });
});

test.each([
  ['app', 1, 1],
  ['app', 2, 1],
  ['app', 5, 2],
  ['actors', 2, 0],
  ['actors', 3, 1],
])('for the program %s on %i servers, maxDown defaults to %i', (program, count, maxDown) => {
  const nodes = Array.from({ length: count }, (_, index) => ({ id: `n${index}`, program }));
  const defined = scenario({ name: 'budget', programs, setup: () => ({ nodes }), faults: {} });
  expect(paletteOf(defined, setupOf(defined))?.maxDown).toBe(maxDown);
});

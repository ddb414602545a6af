import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KeyValue } from '../../../protocols/coordinator/index.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { exampleRun } from '../../single-node.fixture.js';
import { claimed } from '../../model/run/run.js';
import { openKey } from '../../store/keys.js';
import { decodeRun } from '../../store/stored-run.js';
import { candidatesUntil, noCandidates, noteChanges } from './candidates.js';

const CLAIM = { worker: 'n1', session: 's', leaseId: 'l', claimedMs: 0 };

const step = fc.record({
  id: fc.constantFrom('a=1', 'b=1', 'c=1', 'tenant/d=1'),
  becomes: fc.constantFrom('waiting', 'running', 'gone'),
  notBeforeMs: fc.nat(120),
  passedMs: fc.constantFrom(0, 0.5, 9),
});

test('the candidates match a full scan of the mirror, in the same order', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const mirror = new Map<string, KeyValue>();
      const candidates = noCandidates();
      let untilMs = 0;
      for (const [revision, { id, becomes, notBeforeMs, passedMs }] of steps.entries()) {
        const waiting = { ...exampleRun(id, 'PENDING', 0), notBeforeMs };
        const after =
          becomes === 'gone'
            ? undefined
            : entryOf(id, revision, becomes === 'running' ? claimed(waiting, CLAIM) : waiting);
        const key = openKey(id);
        noteChanges(candidates, [{ key, before: mirror.get(key), after }]);
        if (after === undefined) mirror.delete(key);
        else mirror.set(key, after);
        untilMs += passedMs;
        const all = [...mirror.values()].map((entry) => decodeRun(entry)!);
        const wanted = all.filter(({ value }) => value.state === 'RUNNING' || value.notBeforeMs <= untilMs);
        expect(candidatesUntil(candidates, untilMs)).toEqual(wanted);
        expect(candidates.near.size + candidates.later.blocks.flat().length).toBe(mirror.size);
      }
    }),
  );
});

test('a record that can no longer be decoded stops being a candidate', () => {
  const candidates = noCandidates();
  const before = entryOf('a=1', 1, exampleRun('a=1', 'PENDING', 5));
  noteChanges(candidates, [{ key: before.key, before: undefined, after: before }]);
  noteChanges(candidates, [{ key: before.key, before, after: entryOf('a=1', 2, { state: 'PAUSED' }) }]);
  expect(candidatesUntil(candidates, 1e12)).toEqual([]);
});

function entryOf(id: string, revision: number, value: Plain): KeyValue {
  return { key: openKey(id), value, createRevision: 1, modRevision: revision, version: 1, leaseId: '' };
}

import { describe, expect, it } from 'vitest';
import { noCalendar } from '../../world/probe.fixture.js';
import { runInline } from '../../world/run-inline.js';
import { errands } from '../errands.fixture.js';
import { OtherFuture } from '../what-if/other-future.js';
import { changesBetween } from '../state/state-changes.js';
import { TurnCapture } from './turn-capture.js';

const options = { calendar: noCalendar, keepTrace: true };
const plain = runInline(errands, { seed: 3 }, options);

describe('Witness', () => {
  const capture = new TurnCapture();
  const seen = runInline(errands, { seed: 3 }, { ...options, ...capture.hooks(errands) });
  const turns = capture.finish(seen);

  it('does not affect the run', () => {
    expect(seen.fingerprint).toBe(plain.fingerprint);
    expect(seen.trace).toEqual(plain.trace);
  });

  it('finds the cause of each turn, across timers, children and nodes', () => {
    const chain: string[] = [];
    const rested = [...turns.values()].find(({ type }) => type === 'rest');
    for (let turn = rested; turn !== undefined; turn = turns.get(turn.cause)) chain.push(`${turn.actor} ${turn.type}`);
    expect(chain).toEqual(['house rest', 'house fetched', 'shop fetch', 'house/helper fetch', 'house begin']);
  });

  it('records the contents of received and sent messages', () => {
    const fetched = [...turns.values()].find(({ type, node }) => type === 'fetch' && node === 'shop');
    expect(fetched?.message).toEqual({ type: 'fetch', errand: 7 });
    expect(fetched?.sent).toEqual([{ to: 'home/house', message: { type: 'fetched', errand: 7 } }]);
  });

  it('records the state before and after a requested step', () => {
    const { step } = [...turns.values()].find(({ type }) => type === 'fetched')!;
    const closer = new TurnCapture(new Set([step]));
    runInline(errands, { seed: 3 }, { ...options, ...closer.hooks(errands) });
    const { before, after } = closer.states.get(step)!;
    expect(changesBetween(before, after)).toEqual([{ path: 'fetched', before: 0, after: 1 }]);
  });
});

describe('OtherFuture', () => {
  const { setup, plan } = plain;
  const runCase = { seed: 3, setup, plan };
  const restedUs = (untilUs: number, otherSeed: number): number | undefined => {
    const future = new OtherFuture(errands, runCase, untilUs, otherSeed);
    const { trace = [] } = runInline(errands, runCase, { ...options, ...future.hooks() });
    const rested = trace.find((record) => record.kind === 'step' && record.what === 'house: rest');
    return rested?.kind === 'step' ? rested.atUs : undefined;
  };
  const fetchedUs = (): number => {
    const record = plain.trace?.find((one) => one.kind === 'delivery' && one.type === 'fetched');
    return record?.kind === 'delivery' ? record.atUs : NaN;
  };

  it('leaves the run unchanged up to the switch point', () => {
    const future = new OtherFuture(errands, runCase, Infinity, 4);
    expect(runInline(errands, runCase, { ...options, ...future.hooks() }).fingerprint).toBe(plain.fingerprint);
    // The `house` actor picks its random delay when the reply arrives.
    expect(restedUs(fetchedUs(), 4)).toBe(restedUs(Infinity, 4));
  });

  it('uses another seed after the switch point', () => {
    const rested = new Set([4, 5, 6].map((seed) => restedUs(fetchedUs() - 1, seed)));
    expect(rested.size).toBe(3);
  });
});

import { describe, expect, it } from 'vitest';
import { forgetfulPurse, twelveFaults } from '../../minimise/two-faults.fixture.js';
import type { RunCase } from '../../minimise/index.js';
import type { PlannedFault } from '../../faults/plan.js';
import { noCalendar } from '../../world/probe.fixture.js';
import { runInline } from '../../world/run-inline.js';
import { errands } from '../errands.fixture.js';
import { rumours } from '../rumours.fixture.js';
import {
  pointOfNoReturn,
  storyHead,
  storyLines,
  explainRun,
  storyRows,
  tryOtherSeeds,
  tryWithoutLastFault,
  type ExecuteRun,
  type ExplainedRun,
} from '../index.js';
import type { StoryEvent } from './story-event.js';
import { inOrder } from './story.js';

const target = { property: 'what was added is kept', kind: 'always' } as const;
const execute: ExecuteRun = (runCase, options) =>
  runInline(forgetfulPurse, runCase, { ...options, calendar: noCalendar });
const faults = twelveFaults.filter(({ name }) => name === 'jump' || name === 'lost');
const { setup } = runInline(forgetfulPurse, { seed: 1, plan: { faults } }, { calendar: noCalendar });
const runCase: RunCase = { seed: 1, setup, plan: { faults } };

describe('the story of a failing run', () => {
  const explained = explainRun(forgetfulPurse, runCase, target, execute) as ExplainedRun;
  const { events } = explained.story;

  it('contains both required faults in time order, and ends with the violation', () => {
    const marks = events.flatMap((event) =>
      event.kind === 'fault' ? [event.name] : 'turn' in event && event.isViolation ? [event.turn.step] : [],
    );
    expect(marks).toEqual(['jump', 'lost', explained.violation.step]);
  });

  it('shows a dropped message after the turn that sent it', () => {
    const sender = events.find((event) => event.kind === 'turn')!;
    const loss = { kind: 'loss', atUs: sender.atUs, step: sender.turn.step } as StoryEvent;
    expect([loss, sender].sort(inOrder)).toEqual([sender, loss]);
  });

  it('is short and not dominated by repeated turns', () => {
    const ticks = events.filter((event) => event.kind === 'turn' && event.turn.type === 'tick');
    expect(explained.result.steps).toBeGreaterThan(300);
    expect(events.length).toBeLessThanOrEqual(20);
    expect(ticks.length).toBeLessThan(events.length / 2);
  });

  it('shows what actors received, observed and changed', () => {
    const violation = storyLines(explained.story).find(({ kind }) => kind === 'violation');
    expect(violation?.lines.join('\n')).toMatch(
      /^a\/purse handles timer: tick\nobserves holds total=\d+ hasJumped=true/,
    );
  });

  it('keeps its columns aligned when one step address is long', () => {
    const step = 'a-long-node-name:12345';
    const widened = events.map((event) =>
      event.kind === 'turn' && event.isViolation ? { ...event, turn: { ...event.turn, step } } : event,
    );
    const story = { ...explained.story, events: widened };
    const places = storyRows(story).map(({ place }) => place);
    expect(places.join()).toContain(step);
    const textColumn = storyHead(story).indexOf('  what led to it');
    expect(new Set(places.map((place) => place.length))).toEqual(new Set([textColumn]));
  });

  it('shows that the run passes without its last fault, and where it diverges', () => {
    const without = tryWithoutLastFault(runCase, explained.result, explained.violation, target, execute);
    expect(without).toMatchObject({ fault: 'lost', violation: undefined, difference: { atMs: 512 } });
  });
});

it('follows a chain of messages back to its start', () => {
  const run: ExecuteRun = (spec, options) => runInline(errands, spec, { ...options, calendar: noCalendar });
  const { setup: drawn, plan } = runInline(errands, { seed: 3 }, { calendar: noCalendar });
  const explained = explainRun(
    errands,
    { seed: 3, setup: drawn, plan },
    { property: 'nobody rests', kind: 'always' },
    run,
  );
  const types = explained?.story.events.flatMap((event) => (event.kind === 'turn' ? [event.turn.type] : []));
  expect(types?.slice(-5)).toEqual(['begin', 'fetch', 'fetch', 'fetched', 'rest']);
});

describe('a story with a crash of the shop', () => {
  function linesWith(crash: Pick<PlannedFault, 'at' | 'target' | 'forMs'>): string {
    const end = (): string => 'home has no reply';
    const scenario = { ...errands, properties: { always: { p: () => ({ end }) } } };
    const run: ExecuteRun = (spec, options) => runInline(scenario, spec, { ...options, calendar: noCalendar });
    const plan = { faults: [{ name: 'kill', fault: 'crash', params: {}, ...crash }] };
    const drawn = runInline(scenario, { seed: 3, plan }, { calendar: noCalendar }).setup;
    const { story } = explainRun(scenario, { seed: 3, setup: drawn, plan }, { property: 'p', kind: 'always' }, run)!;
    return storyLines(story)
      .flatMap(({ lines }) => lines)
      .join('\n');
  }

  it('names the node that triggered the crash, and shows its crash and restart', () => {
    const at = { onMessage: 'fetched', occurrence: 1 };
    const lines = linesWith({ at, target: { kind: 'observer' }, forMs: 1 });
    expect(lines).toContain('fault kill: crash on shop, after it sent its first fetched, for 1 ms');
    expect(lines).toMatch(/shop observes node-crashed[^]*shop observes node-started/);
    expect(lines).not.toContain('lost because');
  });

  it.each([
    ['down', 200],
    ['recovering', 1],
  ])('says that a message was lost if the shop was %s', (_, forMs) => {
    const lines = linesWith({ at: { ms: 99 }, target: { kind: 'node', node: 'shop' }, forMs });
    expect(lines).toContain('sends to shop/shop (lost because shop was down): fetch');
  });
});

describe('the point of no return', () => {
  it('is the earliest time from which nearly all other seeds fail', () => {
    const of = (...failed: readonly number[]): number | undefined =>
      pointOfNoReturn(failed.map((count, atUs) => ({ atUs, failed: count, tried: 8 })))?.atUs;
    expect(of(0, 8, 3, 8, 8)).toBe(3);
    expect(of(8, 8)).toBe(0);
    expect(of(0, 3)).toBeUndefined();
  });

  it('is at the crash if the crash makes the failure inevitable', () => {
    const search = tryOtherSeeds(forgetfulPurse, runCase, target, [100_000, 512_000], execute);
    let step = search.next();
    while (step.done !== true) step = search.next();
    expect(step.value.map(({ tried }) => tried)).toEqual([8, 8]);
    expect(step.value.at(-1)?.failed).toBe(8);
  });
});

it('finds the origin of a value that was forwarded from a timer', () => {
  const run: ExecuteRun = (spec, options) => runInline(rumours, spec, { ...options, calendar: noCalendar });
  const { setup: drawn, plan } = runInline(rumours, { seed: 1 }, { calendar: noCalendar });
  const explained = explainRun(
    rumours,
    { seed: 1, setup: drawn, plan },
    { property: 'no rumours', kind: 'always' },
    run,
  );
  const learnt = explained?.story.events.find((event) => event.kind === 'turn' && event.turn.type === 'learn');
  expect(learnt).toMatchObject({ changes: [{ path: 'rumour', before: '', after: 'wolves' }] });
});

import type { AssertingCallback } from '../../world/host/machine.js';
import { FIRST_SITE } from '../modules/instrument.js';
import { placesOf } from '../modules/source-places.js';
import { LinkedGraph, type Key, type LoadedModule } from '../modules/linked-graph.js';
import { describeWait } from './pending-awaits.js';

const SITE_NUMBER = new RegExp(`(?<=\\${FIRST_SITE}\\+)\\d+`, 'g');

/**
 * Finds the callbacks that the client of a test has registered and that lead to an assertion. It needs no knowledge of
 * the emitter, signal or package that holds a callback, because it only compares which of the user's lines have run.
 */
export class TestCallbacks {
  /** By their first site. */
  private readonly modules = new Map<number, LoadedModule>();
  private linked: LinkedGraph | undefined;
  /** For each site, the value of `clock` when it last ran. */
  private readonly lastRuns = new Map<number, number>();
  private clock = 0;
  private clientStart = Infinity;

  addModule(file: string, firstSite: number): void {
    const graph = placesOf(file)?.callGraph;
    if (graph === undefined || this.modules.has(firstSite)) return;
    this.modules.set(firstSite, { file, firstSite, graph });
    this.linked = undefined;
  }

  noteRun(site: number): void {
    this.lastRuns.set(site, ++this.clock);
  }

  /** Until now, the test file has declared tests and hooks, whose callbacks are not meant to run. */
  startClient(): void {
    this.clientStart = this.clock;
  }

  /** The functions that can reach an assertion, and the awaits in those functions. */
  asserting(): ReadonlySet<Key> {
    return this.graph.asserting;
  }

  /** @param timerSources The instrumented handlers of the timers that are still set. */
  list(timerSources: readonly string[]): readonly AssertingCallback[] {
    const { graph } = this;
    const registered = graph.registrations.filter(
      ({ site, kind }) => this.lastRun(site) > (kind === 'other' ? this.clientStart : 0),
    );
    const removals = graph.maxByFunction(
      registered.flatMap(({ site, kind, keys }) =>
        kind === 'removal' ? keys.map((key) => [key, this.lastRun(site)] as const) : [],
      ),
    );
    const timerSites = new Set(timerSources.flatMap((source) => source.match(SITE_NUMBER) ?? []).map(Number));
    // A bound function has no source, so it may be any function.
    const hasBoundTimer = timerSources.some((source) => source.includes('[native code]'));
    const ranAt = graph.maxByKey((site) => this.lastRun(site));
    const removedAt = graph.maxByKey((site) => removals.get(site) ?? 0);
    const hasTimer = graph.maxByKey((_, siteInModule) => Number(hasBoundTimer || timerSites.has(siteInModule)));
    const places = new Map<string, boolean>();
    for (const { site, kind, keys } of registered) {
      if (!keys.some((key) => ranAt.has(key))) continue;
      const isLater = (times: typeof ranAt): boolean => keys.some((key) => (times.get(key) ?? 0) >= this.lastRun(site));
      const hasRun = isLater(ranAt);
      const isCancelled = kind === 'timer' ? !keys.some((key) => hasTimer.get(key)) : isLater(removedAt);
      const place = describeWait(site);
      // A callback that ran must not hide another one in the same statement.
      if (hasRun || !isCancelled) places.set(place, hasRun && places.get(place) !== false);
    }
    return [...places].map(([place, hasRun]) => ({ place, hasRun }));
  }

  private get graph(): LinkedGraph {
    return (this.linked ??= new LinkedGraph([...this.modules.values()]));
  }

  private lastRun(site: number): number {
    return this.lastRuns.get(site) ?? 0;
  }
}

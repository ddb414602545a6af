import type { AssertingCallback } from '../../world/host/machine.js';
import type { CallGraph, Registration } from '../modules/call-graph.js';
import { FIRST_SITE } from '../modules/instrument.js';
import { ASSERTION, defaultExportOf, type Target } from '../modules/scope.js';
import { placesOf } from '../modules/source-places.js';
import { describeWait } from './pending-awaits.js';

type Edges = Map<Target, Target[]>;

/**
 * Finds the callbacks that the client of a test has registered and that lead to an assertion. It needs no knowledge of
 * the emitter, signal or package that holds a callback, because it only compares which of the user's lines have run.
 */
export class TestCallbacks {
  /** By their first site. */
  private readonly graphs = new Map<number, CallGraph>();
  /** From a name to the targets that have it. */
  private readonly meanings: Edges = new Map();
  /** From a target to the functions and names that use it. */
  private readonly users: Edges = new Map();
  /** For each site, the value of `clock` when it last ran. */
  private readonly lastRuns = new Map<number, number>();
  private clock = 0;
  private clientStart = Infinity;

  addModule(file: string, firstSite: number): void {
    const graph = placesOf(file)?.callGraph;
    if (graph === undefined || this.graphs.has(firstSite)) return;
    this.graphs.set(firstSite, graph);
    for (const { site, uses, awaitSites } of graph.functions) {
      for (const target of shift(uses, firstSite)) link(this.users, target, firstSite + site);
      for (const wait of awaitSites) link(this.users, firstSite + site, firstSite + wait);
    }
    for (const [exported, targets] of graph.names) {
      const name = exported === 'default' ? defaultExportOf(file) : exported;
      for (const target of shift(targets, firstSite)) {
        link(this.meanings, name, target);
        link(this.users, target, name);
      }
    }
  }

  noteRun(site: number): void {
    this.lastRuns.set(site, ++this.clock);
  }

  /** Until now, the test file has declared tests and hooks, whose callbacks are not meant to run. */
  startClient(): void {
    this.clientStart = this.clock;
  }

  /** Includes the sites of the functions that lead to an assertion, and of their awaits. */
  asserting(): ReadonlySet<Target> {
    return reachable(this.users, [ASSERTION]);
  }

  /** @param timerSources The instrumented handlers of the timers that are still set. */
  list(timerSources: readonly string[]): readonly AssertingCallback[] {
    const registered = this.registered();
    const removals = registered.filter(({ kind }) => kind === 'removal');
    const places = new Map<string, boolean>();
    for (const { site, kind, functions } of registered) {
      const isLater = (other: number): boolean => this.lastRun(other) >= this.lastRun(site);
      const hasRun = functions.some(isLater);
      const isCancelled =
        kind === 'timer'
          ? !functions.some((each) => this.isHandler(each, timerSources))
          : removals.some((removal) => isLater(removal.site) && removal.functions.includes(functions[0]!));
      const place = describeWait(site);
      // A callback that ran must not hide another one in the same statement.
      if (hasRun || !isCancelled) places.set(place, hasRun && places.get(place) !== false);
    }
    return [...places].map(([place, hasRun]) => ({ place, hasRun }));
  }

  private registered(): readonly (Omit<Registration, 'targets'> & { readonly functions: readonly number[] })[] {
    const asserting = this.asserting();
    return [...this.graphs].flatMap(([firstSite, { registrations }]) =>
      registrations.flatMap(({ site, kind, targets }) => {
        if (this.lastRun(firstSite + site) <= (kind === 'other' ? this.clientStart : 0)) return [];
        const functions = [...reachable(this.meanings, shift(targets, firstSite))].filter(
          (target): target is number => typeof target === 'number' && asserting.has(target),
        );
        return functions.length === 0 ? [] : [{ site: firstSite + site, kind, functions }];
      }),
    );
  }

  /** A bound function has no source, so it may be any function. */
  private isHandler(site: number, sources: readonly string[]): boolean {
    const firstSite = Math.max(...[...this.graphs.keys()].filter((first) => first <= site));
    const pattern = new RegExp(`\\${FIRST_SITE}\\+${site - firstSite}\\b|\\[native code]`);
    return sources.some((source) => pattern.test(source));
  }

  private lastRun(site: number): number {
    return this.lastRuns.get(site) ?? 0;
  }
}

function shift(targets: readonly Target[], firstSite: number): readonly Target[] {
  return targets.map((target) => (typeof target === 'number' ? firstSite + target : target));
}

function link(edges: Edges, from: Target, to: Target): void {
  if (!edges.has(from)) edges.set(from, []);
  edges.get(from)!.push(to);
}

function reachable(edges: Edges, starts: readonly Target[]): ReadonlySet<Target> {
  const found = new Set(starts);
  for (const target of found) for (const next of edges.get(target) ?? []) found.add(next);
  return found;
}

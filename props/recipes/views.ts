import type { KeyValue } from '../../protocols/recipes/index.js';
import { MIRROR, type ViewState } from '../../protocols/recipes/view/state.js';
import type { Monitor } from '../../sim/properties/property.js';
import { VIEW, VIEW_USER, type ViewUserState } from './workloads/view-user.js';
import { watching } from '../watching.js';
import { getOrInsert } from '../../runtime/collections/lists.js';

type Write = { readonly node: string; readonly value: string; readonly revision: number };
type Shown = Write & { readonly modRevision: number; readonly atLeast: number };

/** The writes to one key, and the values that views returned for it. */
class KeyHistory {
  readonly written = new Set<string>();
  readonly writes: Write[] = [];
  readonly shown: Shown[] = [];
  deletesAsked = 0;

  /** Checks one read from a view. In an eventually consistent store, revisions are comparable only within a node. */
  check({ node, value, revision, modRevision, atLeast }: Shown, isEventual: boolean): string | undefined {
    if (revision < atLeast) return `at revision ${revision}, older than the requested revision ${atLeast}`;
    if (modRevision > revision) return `with mod revision ${modRevision}, newer than the view's revision ${revision}`;
    if (value !== '' && !this.written.has(value)) return `with the value "${value}", which was never written`;
    const known = this.writes.filter((write) => write.revision <= revision && (!isEventual || write.node === node));
    const other = known.find((write) => write.revision === modRevision && write.value !== value);
    if (other !== undefined)
      return `with the value "${value}" and mod revision ${modRevision}, but that revision wrote "${other.value}"`;
    // `modRevision` 0 means that the view did not find the key. Accept this if the key may have been deleted at an
    // unknown time. That is possible if a delete was never acknowledged, or if the store is only eventually consistent.
    const deletesKnown = this.writes.filter((write) => write.value === '').length;
    if (modRevision === 0 && (isEventual || this.deletesAsked > deletesKnown)) return undefined;
    const last = known.reduce((latest, write) => (write.revision > latest.revision ? write : latest), NOTHING);
    const isMissed = modRevision === 0 ? last.value !== '' : last.revision > modRevision;
    return isMissed
      ? `with mod revision ${modRevision} at revision ${revision}, but the key changed at revision ${last.revision}`
      : undefined;
  }
}

const NOTHING: Write = Object.freeze({ node: '', value: '', revision: 0 });

/**
 * Checks that every read from a view returns the key's value at the reported revision. That revision must be at least
 * the requested one.
 */
export function viewsShowTheStore(isEventual: boolean): Monitor {
  const histories = new Map<string, KeyHistory>();
  return {
    ...watching(['view-write-asked', 'view-write-done', 'view-shown'], (observation, { node }): undefined => {
      const history = getOrInsert(histories, observation.key, () => new KeyHistory());
      if (observation.type === 'view-shown') history.shown.push({ node, ...observation });
      else if (observation.type === 'view-write-done') history.writes.push({ node, ...observation });
      else if (observation.value === '') history.deletesAsked += 1;
      else history.written.add(observation.value);
    }),
    end() {
      for (const [key, history] of histories) {
        for (const shown of history.shown) {
          const problem = history.check(shown, isEventual);
          if (problem !== undefined) return `the view on ${shown.node} returned ${key} ${problem}`;
        }
      }
      return undefined;
    },
  };
}

/** Checks that a view's revision never decreases while its node stays up. */
export function viewsGoForward(): Monitor {
  const last = new Map<string, number>();
  return watching(['view-shown', 'view-late'], ({ revision }, { node, incarnation }) => {
    const before = last.get(`${node} ${incarnation}`) ?? 0;
    last.set(`${node} ${incarnation}`, revision);
    return revision < before ? `the view on ${node} went back from revision ${before} to ${revision}` : undefined;
  });
}

/** Checks that subscribers receive each change exactly once and in order. */
export function subscribersNotifiedOnce(): Monitor {
  return { ...watching(['view-told-wrong'], ({ detail }, { node }) => `${node}: ${detail}`), isTripwire: true };
}

/**
 * Checks that, after the faults are healed, the views on all healthy nodes are equal and include the last acknowledged
 * write. Each subscriber's copy matches its view.
 */
export function viewsCatchUp(isEventual: boolean): Monitor {
  const last = new Map<string, Write>();
  return {
    ...watching(['view-write-done'], ({ key, value, revision }, { node }): undefined => {
      if ((last.get(key)?.revision ?? 0) < revision) last.set(key, { node, value, revision });
    }),
    end(end) {
      let common: string | undefined;
      for (const node of end.core) {
        const view = end.state(node, VIEW) as ViewState | undefined;
        const user = end.state(node, VIEW_USER) as ViewUserState | undefined;
        if (view === undefined || user === undefined) continue;
        const entries = view.store.mirrors.get(MIRROR)?.entries ?? new Map<string, KeyValue>();
        const shown = summaryOf(entries, isEventual);
        common ??= shown;
        if (shown !== common) return `the view on ${node} has ${shown}, but another view has ${common}`;
        const copied = summaryOf(user.copy, isEventual);
        if (copied !== shown) return `a subscriber on ${node} has ${copied}, but its view has ${shown}`;
        if (isEventual) continue;
        for (const [key, { value, revision }] of last) {
          const isOlder = (entries.get(key)?.modRevision ?? revision) < revision;
          if (isOlder)
            return `the view on ${node} is missing the write of "${value}" to ${key} at revision ${revision}`;
        }
      }
      return undefined;
    },
  };
}

function summaryOf(entries: ReadonlyMap<string, KeyValue>, isEventual: boolean): string {
  const shown = [...entries.values()].map(
    ({ key, value, modRevision }) => `${key}=${String(value)}${isEventual ? '' : `@${modRevision}`}`,
  );
  return shown.sort().join(' ');
}

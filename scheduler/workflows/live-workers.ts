import { entriesOf, isFilled, openMirror } from '../../protocols/recipes/client/mirror.js';
import { KEYS, lastPartOf } from '../store/keys.js';
import { announcementType, decode } from '../store/records.js';
import { WORKERS_MIRROR, type ConductorContext, type ConductorState } from './state.js';
import type { LiveWorkers } from './turn.js';

/** Tells a run which workers there are, and has it looked at again when they change. They are watched only for those that ask. */
export function liveWorkersFor(context: ConductorContext, state: ConductorState, runId: string): LiveWorkers {
  const { store, broadcasting } = state;
  return (route) => {
    broadcasting.add(runId);
    if (!store.mirrors.has(WORKERS_MIRROR)) openMirror(context, store, WORKERS_MIRROR, KEYS.workers);
    if (!isFilled(store, WORKERS_MIRROR)) return undefined;
    const fitting = [...entriesOf(store, WORKERS_MIRROR).values()].filter((entry) => {
      const worker = decode(announcementType, entry)?.value;
      return worker !== undefined && worker.session !== '' && route !== null;
    });
    return fitting.map(({ key }) => lastPartOf(key)).sort();
  };
}

// Replaces scheduler/options.ts, for the settings that a configuration file does not offer.
import { DEFAULT_SCHEDULER_OPTIONS as USUAL, type SchedulerOptions } from '../../../../scheduler/options.js';
import { tunableCount, tunableMs } from './tunable.js';

export const DEFAULT_SCHEDULER_OPTIONS: SchedulerOptions = {
  ...USUAL,
  dueInMemory: tunableCount(USUAL.dueInMemory),
  store: { ...USUAL.store, giveUpMs: tunableMs(USUAL.store.giveUpMs) },
};

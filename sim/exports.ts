// The entry point of `orrery/sim`. The deprecated exports are kept for compatibility. Code in this repository imports
// them from their own modules.
export * from './user-index.js';
export {
  /** @deprecated */ findStrategy,
  /** @deprecated */ isSeedStrategy,
  /** @deprecated */ roundStrategy,
} from './exploration/choose-strategy.js';
export { /** @deprecated */ StateCounts } from './exploration/confidence.js';
export { /** @deprecated */ specOfSeed, /** @deprecated */ type RoundStrategy } from './exploration/strategy.js';
export type {
  /** @deprecated */ DrawContext,
  /** @deprecated */ DrawnFault,
  /** @deprecated */ FaultEntry,
  /** @deprecated */ FaultParams,
} from './faults/fault-entry.js';
export { /** @deprecated */ faultRegistry } from './faults/registry.js';
export { /** @deprecated */ drawPlan } from './faults/swarm.js';
export type { /** @deprecated */ RunSettings as RunOptions } from './run.js';
export { /** @deprecated */ prepareRun, /** @deprecated */ type PreparedRun } from './world/inputs/prepared-run.js';

// What the name of a migration says about its place in the order.

export const FLYWAY_VERSION = /^V(\d+(?:[._]\d+)*)__/;
const FLYWAY_STAGES = [/^beforeMigrate(__|\.)/, FLYWAY_VERSION, /^R__/, /^afterMigrate(__|\.)/];

export const compareNames: (first: string, second: string) => number = new Intl.Collator('en', { numeric: true })
  .compare;

export function numberOf(name: string): string | undefined {
  return /^V?\d+([._-]\d+)*/i.exec(name)?.[0];
}

/** Flyway runs its files stage by stage. Returns -1 for other files. */
export function flywayStageOf(name: string): number {
  return FLYWAY_STAGES.findIndex((pattern) => pattern.test(name));
}

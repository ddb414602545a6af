import { z } from 'zod';

const run = z.strictObject({
  seed: z.int(),
  fingerprint: z.string().regex(/^[0-9a-f]{16}$/),
  steps: z.int(),
  simulatedMs: z.number(),
  wallMs: z.number(),
  verdict: z.enum(['passed', 'failed', 'nondeterministic', 'died']),
  violations: z.array(
    z.strictObject({
      property: z.string(),
      kind: z.enum(['always', 'eventually', 'crash']),
      step: z.string(),
      atMs: z.number(),
      message: z.string(),
      propertyError: z.string().optional(),
      foundAtEnd: z.enum(['culprit', 'last-step']).optional(),
    }),
  ),
  faults: z.record(z.string(), z.int()).optional(),
  reached: z.record(z.string(), z.int()),
  cause: z.looseObject({ kind: z.string(), summary: z.string() }).optional(),
  failureGroup: z.string().optional(),
  nondeterminism: z.string().optional(),
});

/** Every field that `orrery hunt --json` writes for a simple scenario. */
export const huntDocument = z.strictObject({
  schemaVersion: z.literal(1),
  scenario: z.string(),
  isBuiltIn: z.boolean(),
  placement: z.string(),
  workers: z.int(),
  seeds: z.strictObject({ first: z.int(), last: z.int() }),
  shard: z.strictObject({ index: z.int(), of: z.int() }).optional(),
  failuresWanted: z.int().nullable(),
  build: z.string(),
  runs: z.array(run),
  groups: z.array(z.strictObject({ name: z.string(), firstSeed: z.int(), seeds: z.int() })),
  sometimes: z.strictObject({ names: z.array(z.string()), afterSeeds: z.int() }),
  missing: z.array(z.string()),
  faults: z.record(z.string(), z.strictObject({ count: z.int(), seeds: z.int() })),
  findings: z.array(
    z.strictObject({ name: z.string(), isFailure: z.boolean(), problem: z.string(), subject: z.string().optional() }),
  ),
  ruledOut: z.array(z.strictObject({ fault: z.string(), name: z.string().optional(), reason: z.string() })),
  warnings: z.array(z.string()),
  ending: z.enum(['finished', 'stopped-at-failure', 'interrupted', 'time-budget']),
  explore: z.string(),
  confidence: z.strictObject({
    runs: z.int(),
    statesSeen: z.int(),
    statesSeenOnce: z.int(),
    unseenPpm: z.int().optional(),
    newStatesPerHundredRuns: z.int(),
    rare: z.record(z.string(), z.int()),
  }),
});

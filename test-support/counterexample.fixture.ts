import * as fc from 'fast-check';

/** Runs a property that is expected to fail, and returns the smallest values for which it does. */
export async function counterexampleOf<Values>(
  property: fc.Property<Values>,
  parameters: fc.Parameters<Values>,
): Promise<Values | null> {
  let found: Values | null = null;
  const keep: fc.Plugin<Values> = () => ({ onAllRunsComplete: ({ counterexample }) => void (found = counterexample) });
  await fc.assert(property, { ...parameters, noDefaultPlugins: true, plugins: [keep] });
  return found;
}

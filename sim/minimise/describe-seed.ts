/** The minimiser tries other seeds too, so the smallest run may not have the seed that was reported as failing. */
export function describeSeed(seed: number, originalSeed = seed): string {
  return seed === originalSeed ? `seed ${seed}` : `seed ${originalSeed} (its minimised run uses seed ${seed})`;
}

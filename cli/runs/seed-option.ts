import { InvalidArgumentError } from 'commander';
import { parseSeed } from '../../sim/hunt/seed-range.js';

export function seedNumber(text: string): number {
  const seed = parseSeed(text);
  if (seed === undefined) throw new InvalidArgumentError('Expected a seed: a whole number, 0 or greater.');
  return seed;
}

import type { Plain } from '../../../../runtime/schema/data.js';
import { canonical } from '../../histories/canonical.js';
import { isOpen, type Operation } from '../../histories/index.js';

/** Returns a map key. Two values get the same key if and only if they are equal. The order of object fields is ignored. */
export function plainKey(value: Plain): string | number {
  return typeof value === 'number' ? value : canonical(value);
}

export function samePlain(left: Plain, right: Plain): boolean {
  if (left === right) return true;
  if (typeof left !== 'object' || typeof right !== 'object' || left === null || right === null) return false;
  return canonical(left) === canonical(right);
}

/** A `classOf` for models in which an operation's effect depends only on its name, argument and result. */
export function classByResult(operation: Operation): string {
  const { f, argument, result } = operation;
  const noResult = isOpen(operation) ? '?' : 'unknown';
  const returned = result === undefined ? noResult : canonical(result);
  return `${f} ${canonical(argument)} ${returned}`;
}

export function validateName({ f }: Operation, known: readonly string[]): string | undefined {
  return known.includes(f) ? undefined : `unknown operation ${JSON.stringify(f)}; expected one of ${known.join(', ')}`;
}

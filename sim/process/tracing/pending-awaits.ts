import { inspect, types } from 'node:util';
import { describeSite, sourceOfSite } from '../modules/source-places.js';

const FIRST_PRUNING = 256;

interface Operands {
  values: unknown[];
  pruneAt: number;
}

/** Finds the `await` expressions in the user's code at which a process is waiting. */
export class PendingAwaits {
  /** The operands that may not have settled. A rejection is not reported, so their state is checked later. */
  private readonly bySite = new Map<number, Operands>();

  suspend(site: number, value: unknown): void {
    const operands = this.bySite.get(site);
    if (operands === undefined) return void this.bySite.set(site, { values: [value], pruneAt: FIRST_PRUNING });
    if (operands.values.push(value) < operands.pruneAt) return;
    operands.values = operands.values.filter(isPending);
    operands.pruneAt = FIRST_PRUNING + 2 * operands.values.length;
  }

  resume(site: number): void {
    // Pruning may have removed the operand of this await, and then the one that is left belongs to another.
    const operands = this.bySite.get(site);
    if (operands?.values.length === 1 && operands.pruneAt === FIRST_PRUNING) this.bySite.delete(site);
  }

  /** The sites, in the order in which they began to wait. */
  sites(): readonly number[] {
    return [...this.bySite].filter(([, { values }]) => values.some(isPending)).map(([site]) => site);
  }
}

export function isPending(value: unknown): boolean {
  return stateOf(value) === 'pending';
}

export function isRejected(value: unknown): boolean {
  return stateOf(value) === 'rejected';
}

/** Attaching a callback would change the order of microtasks, and would mark a rejection as handled. */
function stateOf(value: unknown): string | undefined {
  if (!types.isPromise(value)) return undefined;
  return /^[^{]*\{\s*<(\w+)>/.exec(inspect(value, { depth: 0, customInspect: false }))?.[1];
}

export function describeWait(site: number): string {
  return `${describeSite(site)} (${quotedAwait(sourceOfSite(site))})`;
}

/** Returns the line, unless it opens a block or a call. Its brackets would then not match, so only its `await` is quoted. */
export function quotedAwait(line: string): string {
  const start = line.search(/\bawait\b(?! \()/);
  if (start < 0 || !/[{([]$/.test(line)) return line.replace(/ \{$/, '');
  let depth = 0;
  for (let at = start; at < line.length; at++) {
    const character = line.charAt(at);
    depth += Number('([{'.includes(character)) - Number(')]}'.includes(character));
    if (depth < 0 || (depth === 0 && character === ';')) return line.slice(start, at);
  }
  return `${line.slice(start)}…`;
}

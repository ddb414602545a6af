import type { Scheduler } from '../../tasks/index.js';
import type { Clients } from './clients.js';

export const INTERFACES = ['library', 'cli', 'http'] as const;
export type Interface = (typeof INTERFACES)[number];

/** The measured use of a feature through each interface that has it. Each returns how many items it has handled. */
export type Uses = { readonly [Name in Interface]?: () => Promise<number> };

export interface Feature {
  /** The usual number of items. */
  readonly size: number;
  readonly interfaces: readonly Interface[];
  /** Registers handlers, starts the scheduler and fills it. This is not measured. */
  prepare(scheduler: Scheduler, count: number, clients: Clients): Promise<Uses>;
}

/** A loaded machine must not end an attempt. */
export const PATIENT = Object.freeze({ leaseMs: 120_000, timeoutMs: 600_000 });

export interface Invoice {
  readonly number: string;
  readonly customer: string;
  readonly lines: readonly { readonly article: string; readonly cents: number }[];
}

/** Inputs of about 150 bytes, with nested objects. */
export function invoices(count: number): Invoice[] {
  return Array.from({ length: count }, (_, index) => ({
    number: `INV-${index}`,
    customer: `customer-${index % 97}`,
    lines: ['paper', 'toner', 'delivery'].map((article) => ({ article, cents: 100 + (index % 900) })),
  }));
}

export function totalOf({ lines }: Invoice): number {
  return lines.reduce((sum, { cents }) => sum + cents, 0);
}

export async function countAll(items: AsyncIterable<unknown>): Promise<number> {
  return (await Array.fromAsync(items)).length;
}

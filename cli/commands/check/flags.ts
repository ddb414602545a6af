import type { Consistency, KeyOrder } from '../../../sim/checkers/transactions/index.js';

export interface CheckFlags {
  readonly model?: string;
  readonly initial?: string;
  readonly nil?: 'value' | 'unknown';
  readonly independent?: true;
  readonly algorithm: 'wgl' | 'jit';
  readonly guarantee: string;
  readonly consistency?: Consistency;
  readonly keyOrder?: KeyOrder;
  readonly budget: number;
  readonly accept?: readonly string[];
  readonly json?: string;
  readonly picture?: string;
}

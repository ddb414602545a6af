export interface RegressionsFlags {
  readonly only?: readonly string[];
  readonly list?: true;
  readonly keep?: string;
  readonly name?: string;
  readonly broke?: string;
  readonly planted?: string;
  readonly accept?: readonly string[];
  readonly failOnWarnings?: true;
  readonly seedTimeout?: number;
  readonly json?: string;
}

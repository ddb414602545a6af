export interface MutantsFlags {
  readonly corpus?: readonly string[];
  readonly only?: readonly string[];
  readonly seeds: number;
  readonly budget: number;
  readonly minimise?: true;
  readonly simulator?: true;
  readonly regressions?: true;
  readonly shard?: string;
  readonly ignoreFoundAt?: true;
  readonly list?: true;
  readonly json?: string;
}

import type { ProcessParams } from '../process/messages.js';
import type { DatabaseKind } from '../world/host/machine.js';

/** `path` is absolute or a file URL. */
export type InitStep = { readonly sql: string } | { readonly path: string } | { readonly program: ProcessParams };

export type Settings = Readonly<Record<string, string>>;

/** The validated options of `postgres` or `redis`. */
export interface DatabaseParams {
  readonly kind: DatabaseKind;
  readonly user: string;
  readonly database: string;
  readonly init: readonly InitStep[];
  readonly settings: Settings;
  readonly port: number;
  /** Empty if the server must be searched for. */
  readonly binary: string;
  readonly cpuLimitMs: number;
}

import type { ProcessParams } from '../process/messages.js';
import type { DatabaseKind } from '../process-nodes.js';

export const COMMAND_EXAMPLE = "init: { command: 'npm run migrate', inputs: ['migrations'] }";

/** A validated `InitCommand`. Its paths are absolute. */
export interface CommandStep {
  readonly command: string;
  readonly inputs: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  readonly isolate: boolean;
}

/** `path` is absolute or a file URL. */
export type InitStep =
  | { readonly sql: string }
  | { readonly path: string }
  | { readonly program: ProcessParams }
  | CommandStep;

export type Settings = Readonly<Record<string, string>>;

/** The validated options of `postgres`, `mysql` or `redis`. */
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

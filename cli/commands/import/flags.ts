export interface ImportFlags {
  /** Whether the jobs have a user column. If undefined, the file's path decides. */
  readonly system?: boolean;
  readonly user?: string;
  readonly timeZone?: string;
  readonly prefix?: string;
  readonly disabled?: true;
}

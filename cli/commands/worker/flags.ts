export interface WorkerFlags {
  readonly url: string;
  readonly tokenFile?: string;
  readonly ca?: string;
  readonly allowPlaintext?: true;
  /** In milliseconds. */
  readonly lease?: number;
  readonly shell?: true;
  readonly interpreter?: readonly string[];
  readonly allowHttp?: readonly string[];
  readonly directory?: string;
  readonly inherit?: readonly string[];
  readonly name?: string;
  readonly slots: number;
  readonly label?: readonly string[];
  readonly queue?: readonly string[];
  readonly drainSeconds: number;
}

export interface UiFlags {
  readonly seed?: number;
  readonly model?: string;
  readonly initial?: string;
  readonly independent?: true;
  readonly html?: string;
  readonly port?: number;
}

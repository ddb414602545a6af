/** A position in a definitions file. Lines and columns start at 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

export interface SourceEntry {
  readonly key: string;
  readonly keyAt: Position;
  readonly value: SourceNode;
}

/** A parsed YAML or JSON document with source positions. This is the input of `readDefinitions`. */
export type SourceNode =
  | {
      readonly kind: 'scalar';
      readonly value: null | boolean | number | string;
      readonly at: Position;
      /** The original spelling of a number that would print differently, such as `3.10`. */
      readonly written?: string;
    }
  | { readonly kind: 'list'; readonly items: readonly SourceNode[]; readonly at: Position }
  | { readonly kind: 'map'; readonly entries: readonly SourceEntry[]; readonly at: Position };

/** An error in a definitions file, with its position and field. */
export interface DefinitionFault extends Position {
  readonly file: string;
  /** The path of the field, such as `tasks[2].retry.max`. */
  readonly field: string;
  readonly message: string;
}

/** Formats an error as `file:line:column: field: message`, which editors and terminals turn into a link. */
export function formatFault(problem: DefinitionFault): string {
  const field = problem.field === '' ? '' : `${problem.field}: `;
  return `${problem.file}:${problem.line}:${problem.column}: ${field}${problem.message}`;
}

import type { AnyNode } from 'acorn';

export interface Edit {
  readonly start: number;
  readonly end: number;
  /** Orders the edits that start at the same position. */
  readonly rank: number;
  readonly text: string;
}

/** These comments enclose all inserted text. The space keeps the first from merging with a division sign. */
const [OPEN, CLOSE] = [' /*<o*/', '/*o>*/'];
/** The source of an arrow function can end inside an insertion. */
const INSERTION = / \/\*<o\*\/.*?(?:\/\*o>\*\/|$)/g;

export function withoutInsertions(source: string): string {
  // A search stops at each occurrence of its first character, and sources are full of spaces.
  return source.includes('<o*/') ? source.replace(INSERTION, '') : source;
}

/** Collects changes to a module's source. No change adds or removes a line, so stack traces keep their line numbers. */
export class Edits {
  constructor(
    readonly source: string,
    readonly edits: Edit[] = [],
  ) {}

  /** Inserts text before the code that starts here. Call it for outer nodes first. */
  prepend(at: number, text: string): void {
    this.edits.push({ start: at, end: at, rank: 1, text: OPEN + text + CLOSE });
  }

  /** Inserts text after the code that ends here. Call it for inner nodes first. */
  append(at: number, text: string): void {
    this.edits.push({ start: at, end: at, rank: 0, text: OPEN + text + CLOSE });
  }

  /** Use it only outside of functions, because `withoutInsertions` cannot undo it. */
  replace(start: number, end: number, text: string): void {
    this.edits.push({ start, end, rank: 2, text: text + this.source.slice(start, end).replace(/[^\n]/g, '') });
  }

  apply(): string {
    let result = '';
    let position = 0;
    for (const { start, end, text } of this.edits.sort((a, b) => a.start - b.start || a.rank - b.rank)) {
      result += this.source.slice(position, start) + text;
      position = end;
    }
    return result + this.source.slice(position);
  }

  /** Translates a column in the result of `apply` to the source. Lines and columns start at 1. */
  originalColumn(line: number, column: number): number {
    let lineStart = 0;
    for (let count = 1; count < line; count++) lineStart = this.source.indexOf('\n', lineStart) + 1;
    let position = lineStart + column - 1;
    for (const { start, end, text } of this.edits) {
      if (start < lineStart) continue;
      if (start >= position) break;
      position = Math.max(start, position - text.length + end - start);
    }
    return position - lineStart + 1;
  }
}

/** Calls `visit` for each node directly below a node of the syntax tree. */
export function forEachChild(node: AnyNode, visit: (child: AnyNode) => void): void {
  for (const value of Object.values(node) as unknown[]) {
    if (Array.isArray(value)) for (const item of value as unknown[]) visitIfNode(item, visit);
    else visitIfNode(value, visit);
  }
}

function visitIfNode(value: unknown, visit: (child: AnyNode) => void): void {
  if (typeof (value as Partial<AnyNode> | null)?.type === 'string') visit(value as AnyNode);
}

/** The variables that a declaration or an assignment target binds. */
export function boundNames(node: AnyNode | null | undefined): readonly string[] {
  switch (node?.type) {
    case 'Identifier':
      return [node.name];
    case 'FunctionDeclaration':
    case 'ClassDeclaration':
    case 'VariableDeclarator':
      return boundNames(node.id);
    case 'VariableDeclaration':
      return node.declarations.flatMap(boundNames);
    case 'ObjectPattern':
      return node.properties.flatMap(boundNames);
    case 'ArrayPattern':
      return node.elements.flatMap(boundNames);
    case 'Property':
      return boundNames(node.value);
    case 'AssignmentPattern':
      return boundNames(node.left);
    case 'RestElement':
      return boundNames(node.argument);
    default:
      return [];
  }
}

import ts from 'typescript';

/** The `t.object` or `messages` argument that a type was inferred from. The type itself has lost the doc comments. */
interface Source {
  readonly fields: ts.Type;
  readonly entry?: ts.Symbol;
}

const DEPTH_MAX = 6;
const BUILDERS = /^(messages|t\.object|t\.variants)$/;

function membersOf(type: ts.Type): readonly ts.Type[] {
  return type.isUnion() ? type.types : [type];
}

/** Describes the types that are inferred from schemas, such as those of messages. */
export class SchemaTypes {
  /** The types that the reference documents under a name. */
  readonly names = new Map<ts.Type, string>();
  private readonly sources = new Map<ts.Type, Source>();
  private readonly checker: ts.TypeChecker;

  constructor(private readonly program: ts.Program) {
    this.checker = program.getTypeChecker();
  }

  /** Call this after TypeDoc's conversion. The order of a union's members depends on which types were checked first. */
  findSources(): void {
    const visit = (node: ts.Node): void => {
      if (ts.isCallExpression(node) && BUILDERS.test(node.expression.getText())) this.addSources(node);
      ts.forEachChild(node, visit);
    };
    for (const file of this.program.getSourceFiles()) if (!file.isDeclarationFile) visit(file);
  }

  /** Whether a type is an inferred object with known fields, or a union of such objects. */
  isInferred(type: ts.Type): boolean {
    return membersOf(type).every((member) => member.aliasSymbol?.name === 'Simplify' && !this.isGeneric(member));
  }

  /** The `T` of a `Type<T>` or a `MessageSet<T>`. */
  argumentOf(type: ts.Type): ts.Type | undefined {
    const isSchema = ['Type', 'MessageSet'].includes(type.getSymbol()?.name ?? '');
    return isSchema ? this.checker.getTypeArguments(type as ts.TypeReference)[0] : undefined;
  }

  /** The type as TypeScript source, with the fields of every inferred object that has no name. */
  textOf(type: ts.Type, depthLeft = DEPTH_MAX): string {
    const { checker } = this;
    const name = this.names.get(type);
    if (name !== undefined) return name;
    const plain = checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation);
    if (!/\b(Simplify|Variants)</.test(plain)) return plain;
    if (depthLeft === 0) return 'object';
    const inner = (other: ts.Type): string => this.textOf(other, depthLeft - 1);
    if (type.isUnion()) {
      const present = checker.getNonNullableType(type);
      if (present === type) return type.types.map((member) => this.textOf(member, depthLeft)).join(' | ');
      const absent = type.types.filter(({ flags }) => (flags & (ts.TypeFlags.Null | ts.TypeFlags.Undefined)) !== 0);
      return [present, ...absent].map((member) => this.textOf(member, depthLeft)).join(' | ');
    }
    if (checker.isArrayType(type)) {
      const item = checker.getTypeArguments(type as ts.TypeReference)[0]!;
      return item.isUnion() && !this.names.has(item) ? `(${inner(item)})[]` : `${inner(item)}[]`;
    }
    const values = type.getStringIndexType();
    if (values !== undefined) return `Record<string, ${inner(values)}>`;
    return `{ ${this.fieldsOf(type)
      .map((field) => this.fieldText(field, depthLeft - 1))
      .join('; ')} }`;
  }

  /** A Markdown table with one row for each message or variant, or else one for each field. */
  tableOf(type: ts.Type): string {
    const members = membersOf(type);
    const tag = members.every((member) => this.sources.get(member)?.entry !== undefined)
      ? ['type', 'kind'].find((name) => members.every((member) => this.tagOf(member, name) !== undefined))
      : undefined;
    if (tag !== undefined)
      return table(
        [code(tag), 'Fields', 'Description'],
        members.map((one) => this.rowOf(one, tag)),
      );
    if (type.isUnion())
      return table(
        ['Alternatives'],
        members.map((member) => [code(this.textOf(member))]),
      );
    const rowOf = (field: ts.Symbol): readonly string[] => [
      code(labelOf(field)),
      code(this.typeTextOf(field, DEPTH_MAX)),
      this.commentOf(type, field),
    ];
    return table(['Field', 'Type', 'Description'], this.fieldsOf(type).map(rowOf));
  }

  private rowOf(member: ts.Type, tag: string): readonly string[] {
    const fields = this.fieldsOf(member).filter(({ name }) => name !== tag);
    const comments = fields.flatMap((field) => {
      const comment = this.commentOf(member, field);
      return comment === '' ? [] : [`${code(field.name)}: ${comment}`];
    });
    return [
      code(this.tagOf(member, tag)!),
      fields.map((field) => code(this.fieldText(field, DEPTH_MAX))).join(', '),
      [this.documentationOf(this.sources.get(member)?.entry), ...comments].filter((text) => text !== '').join('<br>'),
    ];
  }

  private addSources(call: ts.CallExpression): void {
    const { checker } = this;
    const inferred = this.argumentOf(checker.getTypeAtLocation(call));
    const argument = call.arguments.at(-1);
    if (inferred === undefined || argument === undefined) return;
    const fields = checker.getTypeAtLocation(argument);
    const builder = call.expression.getText();
    if (builder === 't.object') return void this.sources.set(inferred, { fields });
    for (const member of membersOf(inferred)) {
      const entry = fields.getProperty(this.tagOf(member, builder === 'messages' ? 'type' : 'kind') ?? '');
      if (entry !== undefined) this.sources.set(member, { fields: checker.getTypeOfSymbol(entry), entry });
    }
  }

  private isGeneric(type: ts.Type): boolean {
    const node = this.checker.typeToTypeNode(
      type,
      undefined,
      ts.NodeBuilderFlags.InTypeAlias | ts.NodeBuilderFlags.IgnoreErrors,
    );
    return node === undefined || !ts.isTypeLiteralNode(node);
  }

  private tagOf(member: ts.Type, name: string): string | undefined {
    const field = member.getProperty(name);
    const type = field && this.checker.getTypeOfSymbol(field);
    return type?.isStringLiteral() === true ? type.value : undefined;
  }

  /** The fields in the order of the schema, after the tag of a message or variant. */
  private fieldsOf(type: ts.Type): readonly ts.Symbol[] {
    const order =
      this.sources
        .get(type)
        ?.fields.getProperties()
        .map(({ name }) => name) ?? [];
    return type.getProperties().toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
  }

  private typeTextOf(field: ts.Symbol, depthLeft: number): string {
    const text = this.textOf(this.checker.getTypeOfSymbol(field), depthLeft);
    return isOptional(field) ? text.replace(/ \| undefined$/, '') : text;
  }

  private fieldText(field: ts.Symbol, depthLeft: number): string {
    return `${labelOf(field)}: ${this.typeTextOf(field, depthLeft)}`;
  }

  private commentOf(owner: ts.Type, field: ts.Symbol): string {
    return this.documentationOf(this.sources.get(owner)?.fields.getProperty(field.name));
  }

  private documentationOf(symbol: ts.Symbol | undefined): string {
    return ts.displayPartsToString(symbol?.getDocumentationComment(this.checker)).replace(/\s+/g, ' ');
  }
}

function isOptional({ flags }: ts.Symbol): boolean {
  return (flags & ts.SymbolFlags.Optional) !== 0;
}

function labelOf(field: ts.Symbol): string {
  return isOptional(field) ? `${field.name}?` : field.name;
}

function code(text: string): string {
  return `\`${text}\``;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [head, head.map(() => '---'), ...rows].map(lineOf).join('\n');
}

/**
 * A TypeDoc plugin that shows the fields of messages and of other types that are inferred from schemas. Without it,
 * they all appear as `Simplify<object & object>`. A declaration of such a type gets a table of its fields, and other
 * mentions link to that declaration, or list the fields if there is none.
 */
import {
  Comment,
  Converter,
  DeclarationReflection,
  LiteralType,
  PageEvent,
  QueryType,
  ReferenceType,
  ReflectionKind,
  Type,
  UnknownType,
  type Application,
  type Context,
  type Reflection,
} from 'typedoc';
import ts from 'typescript';
import { SchemaTypes } from './schema-types.js';

const PLACEHOLDER = 'inferred type ';

export function load({ converter, renderer }: Application): void {
  let inferred: InferredTypes | undefined;
  converter.on(Converter.EVENT_BEGIN, ({ programs }) => void (inferred = new InferredTypes(programs[0]!)));
  converter.on(Converter.EVENT_RESOLVE_BEGIN, (context) => inferred?.describe(context));
  renderer.on(PageEvent.END, (page) => void (page.contents &&= withoutUnusedAnchors(page.contents)));
}

/** Each row of a table gets an anchor, which would be a tenth of the reference. */
function withoutUnusedAnchors(page: string): string {
  return page.replace(/(?<=^\| )<a id="([^"]+)"><\/a> /gm, (anchor, id: string) =>
    page.includes(`#${id})`) ? anchor : '',
  );
}

class InferredTypes {
  private readonly checker: ts.TypeChecker;
  private readonly schemas: SchemaTypes;
  private readonly placeholders: ts.Type[] = [];
  private readonly homes = new Map<ts.Type, DeclarationReflection>();

  /**
   * TypeDoc has no hook for converting a type, but it asks the checker for the syntax of each one. For an inferred type
   * it gets a string literal, which `describe` replaces once it is known which declarations the reference has.
   */
  constructor(program: ts.Program) {
    const checker = (this.checker = program.getTypeChecker());
    this.schemas = new SchemaTypes(program);
    const toNode = checker.typeToTypeNode.bind(checker);
    checker.typeToTypeNode = (type, enclosing, flags) => {
      const isNamed = type.aliasSymbol !== undefined && !['Simplify', 'Variants'].includes(type.aliasSymbol.name);
      if (flags !== ts.NodeBuilderFlags.IgnoreErrors || isNamed || !this.schemas.isInferred(type)) {
        return toNode(type, enclosing, flags);
      }
      const text = `${PLACEHOLDER}${this.placeholders.push(type) - 1}`;
      return ts.factory.createLiteralTypeNode(ts.factory.createStringLiteral(text));
    };
  }

  describe(context: Context): void {
    const { project } = context;
    this.schemas.findSources();
    // An alias comes first, because it is a better name for a type than the schema is.
    const declared = [ReflectionKind.TypeAlias, ReflectionKind.Variable]
      .flatMap((kind) => project.getReflectionsByKind(kind))
      .filter((reflection) => reflection instanceof DeclarationReflection)
      .flatMap((reflection) => {
        const type = this.inferredBy(reflection, context.getSymbolFromReflection(reflection));
        return type === undefined ? [] : [{ reflection, type }];
      });
    for (const { reflection, type } of declared) {
      if (this.homes.has(type)) continue;
      this.homes.set(type, reflection);
      if (reflection.kindOf(ReflectionKind.TypeAlias)) this.schemas.names.set(type, reflection.name);
    }
    for (const { reflection, type } of declared) this.addTable(reflection, type);
    for (const reflection of Object.values(project.reflections)) this.replaceIn(reflection, context);
  }

  private inferredBy(reflection: Reflection, symbol: ts.Symbol | undefined): ts.Type | undefined {
    if (symbol === undefined) return undefined;
    const type = reflection.kindOf(ReflectionKind.TypeAlias)
      ? this.checker.getDeclaredTypeOfSymbol(symbol)
      : this.schemas.argumentOf(this.checker.getTypeOfSymbol(symbol));
    return type !== undefined && this.schemas.isInferred(type) ? type : undefined;
  }

  private addTable(reflection: DeclarationReflection, type: ts.Type): void {
    const isSchema = reflection.kindOf(ReflectionKind.Variable);
    const home = this.homes.get(type)!;
    if (isSchema && home !== reflection && home.kindOf(ReflectionKind.TypeAlias)) return;
    if (isSchema && reflection.type instanceof ReferenceType) delete reflection.type.typeArguments;
    const { summary } = (reflection.comment ??= new Comment());
    summary.push({ kind: 'text', text: '\n\n' }, { kind: 'code', text: this.schemas.tableOf(type) });
  }

  /** Replaces the placeholders in the types of a reflection, or in the parts of a type. */
  private replaceIn(owner: object, context: Context): void {
    for (const [name, value] of Object.entries(owner) as [string, unknown][]) {
      if (value instanceof Type) Reflect.set(owner, name, this.replaced(value, context));
      else if (Array.isArray(value)) this.replaceIn(value, context);
    }
  }

  private replaced(type: Type, context: Context): Type {
    if (type instanceof LiteralType && typeof type.value === 'string' && type.value.startsWith(PLACEHOLDER)) {
      return this.mentionOf(this.placeholders[Number(type.value.slice(PLACEHOLDER.length))]!, context);
    }
    this.replaceIn(type, context);
    // A generic type has no fields to show yet. `Simplify` changes only how editors display its argument.
    return type instanceof ReferenceType && type.name === 'Simplify' ? (type.typeArguments?.[0] ?? type) : type;
  }

  private mentionOf(type: ts.Type, { project }: Context): Type {
    const home = this.homes.get(type);
    if (home === undefined) return new UnknownType(this.schemas.textOf(type));
    const link = ReferenceType.createResolvedReference(home.name, home, project);
    if (home.kindOf(ReflectionKind.TypeAlias)) return link;
    const isMessageSet = home.type instanceof ReferenceType && home.type.name === 'MessageSet';
    const mention = ReferenceType.createBrokenReference(isMessageSet ? 'MessageOf' : 'Infer', project, undefined);
    mention.typeArguments = [new QueryType(link)];
    return mention;
  }
}

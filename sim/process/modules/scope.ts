import { isBuiltin } from 'node:module';
import type { AnyNode } from 'acorn';
import { boundNames } from './edits.js';

/**
 * The site of one of the module's functions, an import, or a name. The names are `verify` for an export, `.verify` for a
 * method of any object, and `{12` for the module's twelfth group of targets.
 */
export type Target = number | string | { readonly name: string; readonly specifier: string };

/** The target that stands for `expect` and the functions of `node:assert`. */
export const ASSERTION = '(assertion)';
/** A test does not expect its error handlers to run. */
export const ERROR_NAME = /^(catch|(on)?error)$/i;

/** What is known about an expression's value. */
interface Value {
  readonly targets: readonly Target[];
  /** Set for a module. */
  readonly specifier?: string;
  /** Set for an instance of a class that is not the user's. */
  readonly isForeign?: boolean;
  /** Set for a function. Evaluates its final `return`. */
  readonly result?: () => Value;
  /** Set if its properties may be the user's methods. The `result` of a call is more likely to hold data. */
  readonly origin?: 'object' | 'result';
}

/** The state that all scopes of a module share. */
export class ModuleValues {
  readonly values = new Map<AnyNode, Value>();
  /** Each use of an object refers to its group, because copies of its members would take quadratic space. */
  readonly groups = new Map<Target, ReadonlySet<Target>>();
  depth = 0;

  constructor(readonly sites: ReadonlyMap<AnyNode, number>) {}
}

/** A longer chain of definitions is not followed, so that generated code cannot overflow the stack. */
const DEPTH_MAX = 100;
const UNKNOWN: Value = { targets: [] };
const OWN_MODULE = /^([.#~/]|@\/)/;

/** Resolves the expressions of a block or function to the functions that they may denote. */
export class Scope {
  private readonly variables = new Map<string, () => Value>();

  constructor(
    private readonly module: ModuleValues,
    private readonly outer?: Scope,
  ) {}

  /** Returns the scope of a node's children. */
  enter(node: AnyNode): Scope {
    const declarations = declarationsIn(node);
    if (declarations.length === 0) return this;
    const inner = new Scope(this.module, this);
    for (const declaration of declarations) if (declaration) inner.declare(declaration);
    return inner;
  }

  targetsOf(node: AnyNode, isCalled = false): readonly Target[] {
    return this.evaluate(node, isCalled).targets;
  }

  targetsOfName(name: string): readonly Target[] {
    return this.lookUp(name).targets;
  }

  importOf(source: AnyNode, name: string): readonly Target[] {
    return propertyOf(moduleOf(source), name).targets;
  }

  private declare(node: AnyNode): void {
    if ('declaration' in node && node.declaration) this.declare(node.declaration);
    else if ('id' in node && node.id) this.bind(node.id, () => this.evaluate(node));
    else if (node.type === 'VariableDeclaration')
      for (const { id, init } of node.declarations) this.bind(id, () => (init ? this.evaluate(init) : UNKNOWN));
    else if (node.type === 'ImportDeclaration')
      for (const each of node.specifiers)
        this.bind(each.local, () =>
          propertyOf(moduleOf(node.source), 'imported' in each ? nameOf(each.imported) : 'default'),
        );
    else this.bind(node, () => UNKNOWN);
  }

  private bind(pattern: AnyNode, evaluate: () => Value): void {
    if (pattern.type === 'Identifier') this.variables.set(pattern.name, evaluate);
    else for (const name of boundNames(pattern)) this.variables.set(name, () => UNKNOWN);
    if (pattern.type === 'ObjectPattern')
      for (const each of pattern.properties)
        if ('key' in each) this.bind(each.value, () => propertyOf(evaluate(), nameOf(each.key)));
  }

  private lookUp(name: string): Value {
    return this.variables.get(name)?.() ?? this.outer?.lookUp(name) ?? UNKNOWN;
  }

  private evaluate(node: AnyNode, isCalled = false): Value {
    if (isCalled) return this.compute(node, true);
    const { module } = this;
    if (!module.values.has(node) && module.depth < DEPTH_MAX) {
      // An expression that depends on itself is unknown.
      module.values.set(node, UNKNOWN);
      module.depth++;
      module.values.set(node, this.compute(node, false));
      module.depth--;
    }
    return module.values.get(node) ?? UNKNOWN;
  }

  private groupOf(nodes: readonly AnyNode[]): readonly Target[] {
    const members = new Set(nodes.flatMap((node) => this.targetsOf(node)));
    if (members.size <= 1) return [...members];
    const name = `{${this.module.groups.size + 1}`;
    this.module.groups.set(name, members);
    return [name];
  }

  private resultOf(body: AnyNode): Value {
    if (body.type !== 'BlockStatement') return this.evaluate(body);
    const last = body.body.at(-1);
    return last?.type === 'ReturnStatement' && last.argument ? this.enter(body).evaluate(last.argument) : UNKNOWN;
  }

  private compute(node: AnyNode, isCalled: boolean): Value {
    if ('params' in node) {
      let returned: Value | undefined;
      const result = (): Value => (returned ??= this.enter(node).resultOf(node.body));
      return { targets: [this.module.sites.get(node)!], origin: 'object', result };
    }
    switch (node.type) {
      case 'Identifier':
        return this.lookUp(node.name);
      case 'AwaitExpression':
        return this.evaluate(node.argument);
      case 'ChainExpression':
        return this.evaluate(node.expression, isCalled);
      case 'LogicalExpression':
        return { targets: this.groupOf([node.left, node.right]) };
      case 'ConditionalExpression':
        return { targets: this.groupOf([node.consequent, node.alternate]) };
      case 'SequenceExpression':
        return this.evaluate(node.expressions.at(-1)!, isCalled);
      case 'ImportExpression':
        return moduleOf(node.source);
      case 'MemberExpression':
        return propertyOf(this.evaluate(node.object), nameOf(node), isCalled);
      case 'ObjectExpression': {
        const values = node.properties.flatMap((each) =>
          each.type === 'SpreadElement' ? each.argument : ERROR_NAME.test(nameOf(each.key)) ? [] : each.value,
        );
        return { targets: this.groupOf(values), origin: 'object' };
      }
      case 'CallExpression':
      case 'NewExpression': {
        if (nameOf(node.callee) === 'require' && node.arguments[0]) return moduleOf(node.arguments[0]);
        const callee = this.evaluate(node.callee);
        if (nameOf(node.callee) === 'bind') return callee;
        const isNew = node.type === 'NewExpression';
        // A promise or a proxy may stand for one of the user's objects.
        if (!callee.origin) return { targets: [], isForeign: isNew && !/^(Promise|Proxy)$/.test(nameOf(node.callee)) };
        return callee.result?.().isForeign ? callee.result() : { targets: [], origin: isNew ? 'object' : 'result' };
      }
      default:
        return /^(This|Class)/.test(node.type) ? { targets: [], origin: 'object' } : UNKNOWN;
    }
  }
}

/** The last name in an expression such as `a.b`, or the value of a literal. */
export function nameOf(node: AnyNode): string {
  if (node.type === 'MemberExpression') return node.computed ? '' : nameOf(node.property);
  return 'name' in node ? node.name : node.type === 'Literal' ? String(node.value) : '';
}

function declarationsIn(node: AnyNode): readonly (AnyNode | null | undefined)[] {
  if ('params' in node) return node.params;
  if (node.type === 'Program' || node.type === 'BlockStatement') return node.body;
  if (node.type === 'SwitchStatement') return node.cases.flatMap(({ consequent }) => consequent);
  if (node.type === 'ForOfStatement' || node.type === 'ForInStatement') return [node.left];
  return node.type === 'CatchClause' ? [node.param] : node.type === 'ForStatement' ? [node.init] : [];
}

function moduleOf(source: AnyNode): Value {
  const specifier = nameOf(source);
  if (/^(node:)?assert(\/strict)?$/.test(specifier)) return { targets: [ASSERTION] };
  if (isBuiltin(specifier)) return UNKNOWN;
  return {
    targets: [{ name: 'default', specifier }],
    specifier,
    ...(OWN_MODULE.test(specifier) && { origin: 'object' }),
  };
}

function propertyOf(object: Value, name: string, isCalled = false): Value {
  const { targets, specifier, origin } = object;
  if (/^(default|bind|call|apply)$/.test(name) || (origin === undefined && targets.includes(ASSERTION))) return object;
  // A specifier that looks like a package's may be a path alias.
  if (specifier && !isCalled) return { targets: [{ name, specifier }], ...(origin && { origin }) };
  if (origin === undefined || name === '' || (origin === 'result' && !isCalled)) return UNKNOWN;
  if (specifier) return { targets: [{ name, specifier }, `.${name}`], origin };
  // An import may be a namespace, from `export * as`.
  const inNamespace = targets.flatMap((target) => (typeof target === 'object' ? `${target.name}.${name}` : []));
  return { targets: [...inNamespace, `.${name}`], origin };
}

import { basename } from 'node:path';
import type { AnyNode } from 'acorn';
import { boundNames } from './edits.js';

/** The site of one of the module's functions, the name of any module's export, or a dot and the name of a method. */
export type Target = number | string;

/** The target that stands for `expect` and the functions of `node:assert`. */
export const ASSERTION = '(assertion)';
/** A test does not expect its error handlers to run. */
export const ERROR_NAME = /^(catch|(on)?error)$/i;

/** What is known about an expression's value. */
interface Value {
  readonly targets: readonly Target[];
  readonly isModule?: boolean;
  /** Set if its properties may be the user's methods. The `result` of a call is more likely to hold data. */
  readonly origin?: 'object' | 'result';
}

const UNKNOWN: Value = { targets: [] };
const OWN_MODULE = /^([.#~/]|@\/)/;

/** Resolves the expressions of a block or function to the functions that they may denote. */
export class Scope {
  private readonly variables = new Map<string, () => Value>();

  constructor(
    private readonly sites: ReadonlyMap<AnyNode, number>,
    private readonly outer?: Scope,
  ) {}

  /** Returns the scope of a node's children. */
  enter(node: AnyNode): Scope {
    const declarations = declarationsIn(node);
    if (declarations.length === 0) return this;
    const inner = new Scope(this.sites, this);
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
    const evaluate = this.variables.get(name);
    if (evaluate === undefined) return this.outer?.lookUp(name) ?? UNKNOWN;
    // A variable that depends on itself is unknown.
    let value = UNKNOWN;
    this.variables.set(name, () => value);
    return (value = evaluate());
  }

  private evaluate(node: AnyNode, isCalled = false): Value {
    if ('params' in node) return { targets: [this.sites.get(node)!], origin: 'object' };
    switch (node.type) {
      case 'Identifier':
        return this.lookUp(node.name);
      case 'AwaitExpression':
        return this.evaluate(node.argument);
      case 'SequenceExpression':
        return this.evaluate(node.expressions.at(-1)!, isCalled);
      case 'ImportExpression':
        return moduleOf(node.source);
      case 'MemberExpression':
        return propertyOf(this.evaluate(node.object), nameOf(node), isCalled);
      case 'ObjectExpression': {
        const values = node.properties.flatMap((each) =>
          'key' in each && !ERROR_NAME.test(nameOf(each.key)) ? each.value : [],
        );
        return { targets: [...new Set(values.flatMap((value) => this.targetsOf(value)))], origin: 'object' };
      }
      case 'CallExpression':
      case 'NewExpression': {
        if (nameOf(node.callee) === 'require' && node.arguments[0]) return moduleOf(node.arguments[0]);
        const callee = this.evaluate(node.callee);
        if (nameOf(node.callee) === 'bind') return callee;
        return callee.origin ? { targets: [], origin: node.type === 'NewExpression' ? 'object' : 'result' } : UNKNOWN;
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

/** The target for a module's default export, from its file or specifier. */
export function defaultExportOf(path: string): string {
  return `default of ${basename(path.replace(/([\\/]index)?(\.[cm]?[jt]sx?)?$/, ''))}`;
}

function declarationsIn(node: AnyNode): readonly (AnyNode | null | undefined)[] {
  if ('params' in node) return node.params;
  if (node.type === 'Program' || node.type === 'BlockStatement') return node.body;
  if (node.type === 'ForOfStatement' || node.type === 'ForInStatement') return [node.left];
  return node.type === 'CatchClause' ? [node.param] : node.type === 'ForStatement' ? [node.init] : [];
}

function moduleOf(source: AnyNode): Value {
  const module = nameOf(source);
  if (/^(node:)?assert(\/strict)?$/.test(module)) return { targets: [ASSERTION] };
  return { targets: [defaultExportOf(module)], isModule: true, ...(OWN_MODULE.test(module) && { origin: 'object' }) };
}

function propertyOf(object: Value, name: string, isCalled = false): Value {
  const { targets, isModule, origin } = object;
  if (/^(default|bind|call|apply)$/.test(name) || (origin === undefined && targets.includes(ASSERTION))) return object;
  // A specifier that looks like a package's may be a path alias.
  if (isModule && !isCalled) return { targets: [name], ...(origin && { origin }) };
  if (origin === undefined || name === '' || (origin === 'result' && !isCalled)) return UNKNOWN;
  return { targets: isModule ? [name, `.${name}`] : [`.${name}`], origin };
}

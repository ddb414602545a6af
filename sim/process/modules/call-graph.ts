// Finds which functions of a module call each other, and where it registers callbacks. See `tracing/test-callbacks.ts`.
import type { AnyNode, CallExpression, NewExpression } from 'acorn';
import { hasAssertionName } from './checks.js';
import { boundNames, forEachChild } from './edits.js';
import { ASSERTION, ERROR_NAME, ModuleValues, nameOf, Scope, type Target } from './scope.js';

/** A function, or the body of a `for await` loop. Sites are numbered within the module. */
export interface FunctionFacts {
  readonly site: number;
  /** The functions that it calls or passes on. */
  readonly uses: Target[];
  readonly awaitSites: number[];
}

/** Code that passes on a callback, or an object with callbacks. */
export interface Registration {
  /** The site of the enclosing statement or function. */
  readonly site: number;
  readonly targets: readonly Target[];
  readonly kind: 'timer' | 'listener' | 'removal' | 'other';
}

export interface CallGraph {
  readonly functions: FunctionFacts[];
  readonly registrations: Registration[];
  /** Each `export * as name from specifier`. */
  readonly namespaces: (readonly [name: string, specifier: string])[];
  /** The targets of each export, method name and group. `default` stands for the default export. */
  readonly names: (readonly [name: Target, targets: readonly Target[]])[];
}

interface Context {
  readonly scope: Scope;
  readonly site?: number | undefined;
  readonly owner?: FunctionFacts;
}

const KINDS = [
  ['timer', /^set(Timeout|Interval|Immediate)$/],
  ['listener', /^(on|(add|prepend)\w*Listener$|[ps]?subscribe$|listen$)/i],
  ['removal', /^(off|remove\w*Listener|[ps]?unsubscribe)$/i],
] as const;
/** These methods call a function immediately, or not at all. */
const ITERATION = /^(forEach|map|flatMap|filter|find\w*|some|every|reduce\w*|sort|toSorted|from)$/;
/** These assertions say that their code must not run. */
const UNREACHABLE = /^(fail|unreachable|ifError)$/;

/** @param sites The sites of statements, functions and awaits. A `for await` loop's variable has the site of its body. */
export function callGraphOf(program: AnyNode, sites: ReadonlyMap<AnyNode, number>): CallGraph {
  const module = new ModuleValues(sites);
  const builder = new GraphBuilder(module);
  builder.visit(program, { scope: new Scope(module) });
  for (const [name, members] of module.groups) builder.graph.names.push([name, [...members]]);
  return builder.graph;
}

class GraphBuilder {
  readonly graph: CallGraph = { functions: [], registrations: [], namespaces: [], names: [] };

  constructor(private readonly module: ModuleValues) {}

  visit(node: AnyNode, outer: Context): void {
    const [site, scope] = [this.module.sites.get(node), outer.scope.enter(node)];
    const isAwait = node.type === 'AwaitExpression';
    if (isAwait) outer.owner?.awaitSites.push(site!);
    const context = { ...outer, scope, site: isAwait ? outer.site : (site ?? outer.site) };
    if ('params' in node) context.owner = this.addFunction(site!);
    this.addNames(node, context);
    this.addUses(node, context);
    forEachChild(node, (child) => {
      if (node.type !== 'ForOfStatement' || !node.await || child !== node.body) return this.visit(child, context);
      const owner = this.addFunction(this.module.sites.get(node.left)!);
      this.register([owner.site], 'on', context);
      this.visit(child, { scope, site: owner.site, owner });
    });
  }

  private addFunction(site: number): FunctionFacts {
    const facts = { site, uses: [], awaitSites: [] };
    this.graph.functions.push(facts);
    return facts;
  }

  private addNames(node: AnyNode, { scope }: Context): void {
    const add = (name: string, targets: readonly Target[]): void => {
      if (targets.length > 0) this.graph.names.push([name, targets]);
    };
    if ('key' in node && node.value) add(`.${nameOf(node.key)}`, scope.targetsOf(node.value));
    else if (node.type === 'ExportDefaultDeclaration') add('default', scope.targetsOf(node.declaration));
    else if (node.type === 'ExportAllDeclaration' && node.exported)
      this.graph.namespaces.push([nameOf(node.exported), nameOf(node.source)]);
    else if (node.type === 'ExportNamedDeclaration') {
      const { declaration, specifiers, source } = node;
      const declared = declaration?.type === 'VariableDeclaration' ? declaration.declarations : [declaration];
      for (const name of declared.flatMap((each) => boundNames(each?.id))) add(name, scope.targetsOfName(name));
      for (const { local, exported } of specifiers)
        add(nameOf(exported), source ? scope.importOf(source, nameOf(local)) : scope.targetsOf(local));
    } else if (node.type === 'AssignmentExpression' && node.left.type === 'MemberExpression') {
      const { left, right } = node;
      if (nameOf(left) !== 'exports')
        add((nameOf(left.object) === 'exports' ? '' : '.') + nameOf(left), scope.targetsOf(right));
      else if (right.type !== 'ObjectExpression') add('default', scope.targetsOf(right));
      else for (const each of right.properties) if ('key' in each) add(nameOf(each.key), scope.targetsOf(each.value));
    }
  }

  private addUses(node: AnyNode, context: Context): void {
    if (node.type === 'CallExpression' || node.type === 'NewExpression') return this.addCall(node, context);
    if (node.type === 'AssignmentExpression' && nameOf(node.left).startsWith('on'))
      return this.register(context.scope.targetsOf(node.right), nameOf(node.left), context);
    const value =
      node.type === 'ArrowFunctionExpression'
        ? node.body
        : node.type === 'AssignmentExpression' && !isOwnField(node.left)
          ? node.right
          : node.type === 'ReturnStatement' && node.argument;
    if (value && 'params' in value) this.register(context.scope.targetsOf(value), '', context);
  }

  private addCall({ callee, arguments: args }: CallExpression | NewExpression, context: Context): void {
    const { scope, owner } = context;
    const name = nameOf(callee);
    if (UNREACHABLE.test(name)) return;
    const called = hasAssertionName(callee) ? [ASSERTION] : scope.targetsOf(callee, true);
    owner?.uses.push(...called);
    if (called.includes(ASSERTION) || (args[0]?.type === 'Literal' && args[0].value === 'error')) return;
    for (const arg of name === 'then' ? args.slice(0, 1) : args) this.register(scope.targetsOf(arg), name, context);
  }

  /** @param receiver The name of the function or property that receives the callback. */
  private register(targets: readonly Target[], receiver: string, { site, owner }: Context): void {
    if (targets.length === 0 || ERROR_NAME.test(receiver)) return;
    const kind = KINDS.find(([, pattern]) => pattern.test(receiver))?.[0] ?? 'other';
    if (kind !== 'removal') owner?.uses.push(...targets);
    // Outside functions, other callbacks are tests, hooks and exports.
    if (site === undefined || ITERATION.test(receiver) || (owner === undefined && kind === 'other')) return;
    // A function that registers itself again has already run.
    const hasOwner = (target: Target) =>
      owner && (target === owner.site || this.module.groups.get(target)?.has(owner.site));
    if (kind !== 'removal' && targets.some(hasOwner)) return;
    this.graph.registrations.push({ site, targets, kind });
  }
}

function isOwnField(node: AnyNode): boolean {
  return node.type === 'MemberExpression' && node.object.type === 'ThisExpression';
}

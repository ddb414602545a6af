import type {
  AnyNode,
  AssignmentExpression,
  ExpressionStatement,
  Function as FunctionNode,
  Program,
  UpdateExpression,
  VariableDeclarator,
} from 'acorn';
import { callGraphOf } from './call-graph.js';
import { checkIn, findAssertionHelpers, namesAssertion, repeatsForever, type Check } from './checks.js';
import { boundNames, forEachChild, type Edits } from './edits.js';
import { NO_SITE, type SiteCollector } from './source-places.js';

/** The names under which compiled code finds its `CallbackTracer` and its `ModuleScope`. */
export const TRACER = '$orreryTracer';
export const SCOPE = '$orreryModule';
/** A module numbers its sites from this variable, so its code does not depend on the modules that were loaded before. */
export const FIRST_SITE = '$orrerySite';
/** Marks the source of a function that asserts. */
export const ASSERTS = '/*$orreryAsserts*/';

/** A function that pauses a debugger on the current line. It can stand where a statement cannot. */
const PAUSE = '(()=>{debugger})';
const WITHOUT_EFFECT = /^(Import|Export|Function|Empty|Block|Try)/;
const OBVIOUS_VALUE = /^(Literal|.*FunctionExpression|ClassExpression)$/;

/** Describes the user's function that contains a node. */
interface Enclosing {
  readonly check?: Check;
  readonly repeats?: boolean;
}

const BUILT_IN =
  '(?:Object|Function|Array|String|Number|BigInt|Boolean|Symbol|Date|RegExp|Error|Promise|Map|Set|JSON|Math|Reflect|Buffer|URL|EventEmitter)';
const BUILT_IN_OBJECT = new RegExp(String.raw`^${BUILT_IN}(\.prototype)?$`);
const BUILT_IN_ASSIGNMENT = new RegExp(
  String.raw`\b${BUILT_IN}(\.prototype)?\.(?!stackTraceLimit|prepareStackTrace)\w+ ?=[^=]`,
);
const DYNAMIC_IMPORT = /(?<![{|<] ?)\bimport\s*\(/;

/** Whether `instrument` may have to change a package's CommonJS module. */
export function needsInstrumentation(source: string): boolean {
  return /\bawait\b/.test(source) || DYNAMIC_IMPORT.test(source) || BUILT_IN_ASSIGNMENT.test(source);
}

/** Text to insert before and after a node's children. */
type Wrapping = readonly [start: number, before: string, end: number, after: string];

/**
 * Makes a module report to the tracer at each `await` and loop iteration. The user's own modules also report each
 * statement, function call and assigned value. `import()` and `import.meta` are redirected to the simulated loader.
 * @param sites Set for the user's own modules.
 * @param exported The variables that an ES module exports. Assignments to them update the importing modules.
 * @param imported The variables that it imports. Assignments to them throw.
 */
export function instrument(
  program: Program,
  edits: Edits,
  sites: SiteCollector | undefined,
  exported: ReadonlySet<string>,
  imported?: ReadonlySet<string>,
): void {
  const isUsers = sites !== undefined;
  const entries = new Map<AnyNode, number>();
  const siteOf = (node: AnyNode): string => addSite(node, sites);
  const entryOf = (node: AnyNode): string => addSite(node, sites, entries);

  function wrappingOf(node: AnyNode, { check, repeats }: Enclosing): Wrapping | undefined {
    switch (node.type) {
      case 'AwaitExpression': {
        const site = entryOf(node);
        const facts = check || repeats ? `,${check ? `'${check}'` : 'void 0'},${repeats}` : '';
        edits.append(node.start + 'await'.length, `${TRACER}.awaiting(${site},`);
        return [
          node.start,
          isUsers ? `${TRACER}.resumed(${site},` : '',
          node.end,
          isUsers ? `${facts}),${PAUSE})` : ')',
        ];
      }
      case 'WhileStatement':
      case 'DoWhileStatement':
      case 'ForStatement':
        return [node.body.start, `{${TRACER}.iterate(${siteOf(node)});`, node.body.end, '}'];
      case 'ForOfStatement':
        if (!isUsers || !node.await) return undefined;
        return [node.body.start, `{${TRACER}.received(${entryOf(node.left)});`, node.body.end, '}'];
      case 'FunctionDeclaration':
      case 'FunctionExpression':
      case 'ArrowFunctionExpression':
        return isUsers ? functionEntry(node, entryOf(node), check) : undefined;
      case 'VariableDeclarator':
      case 'ExpressionStatement': {
        const value = isUsers ? assignedValue(node) : undefined;
        return value && [value.start, `${TRACER}.assigned(${siteOf(node)},(`, value.end, '))'];
      }
      case 'AssignmentExpression':
      case 'UpdateExpression':
        return bindingWrapping(node, exported, imported);
      default:
        return importWrapping(node, edits.source);
    }
  }

  const started = new Set(isUsers ? topLevelWork(program) : []);
  const workWrapping = (node: AnyNode): Wrapping | undefined =>
    started.has(node) ? [node.start, ` ${TRACER}.topLevel(${siteOf(node)},(`, node.end, '))'] : undefined;

  function visit(node: AnyNode, enclosing: Enclosing, parent: AnyNode): void {
    if (isUsers && node.type.includes('Function')) enclosing = describeFunction(node as AnyNode & FunctionNode, parent);
    const wrappings = [
      isUsers ? chainWrapping(node, enclosing, siteOf) : undefined,
      workWrapping(node),
      wrappingOf(node, enclosing),
      changeWrapping(node, edits.source, isUsers),
      isUsers ? assertionWrapping(node, edits.source) : undefined,
    ].filter((each) => each !== undefined);
    for (const [start, before] of wrappings) if (before !== '') edits.prepend(start, before);
    const statements = isUsers ? statementsOf(node) : [];
    for (const statement of statements) edits.prepend(statement.start, lineReport(entryOf(statement)));
    forEachChild(node, (child) => visit(child, enclosing, node));
    for (const [, , end, after] of wrappings.reverse()) if (after !== '') edits.append(end, after);
  }

  if (isUsers && edits.source.includes('simulateServers')) findAssertionHelpers(program);
  visit(program, {}, program);
  if (isUsers) sites.callGraph = callGraphOf(program, entries);
}

/** Returns the expression for a new site. `entries` collects the sites that the call graph needs. */
function addSite(node: AnyNode, sites: SiteCollector | undefined, entries?: Map<AnyNode, number>): string {
  if (sites === undefined) return String(NO_SITE);
  const site = sites.add(node.loc!.start.line, node.loc!.start.column + 1);
  entries?.set(node, site);
  return `${FIRST_SITE}+${site}`;
}

function bindingWrapping(
  node: AssignmentExpression | UpdateExpression,
  exported: ReadonlySet<string>,
  imported: ReadonlySet<string> | undefined,
): Wrapping | undefined {
  const names = boundNames(node.type === 'UpdateExpression' ? node.argument : node.left);
  if (names.some((name) => imported?.has(name))) return [node.start, ` ${SCOPE}.assignImport()?.(`, node.end, ')'];
  return names.some((name) => exported.has(name))
    ? [node.start, ` ${SCOPE}.module.changed(`, node.end, ')']
    : undefined;
}

function describeFunction(node: AnyNode & FunctionNode, parent: AnyNode): Enclosing {
  const id = node.id ?? (parent.type === 'VariableDeclarator' ? parent.id : 'key' in parent ? parent.key : undefined);
  return { check: checkIn([node]), repeats: repeatsForever(node.body, id && 'name' in id ? id.name : undefined) };
}

function chainWrapping(
  node: AnyNode,
  { repeats = false }: Enclosing,
  siteOf: (node: AnyNode) => string,
): Wrapping | undefined {
  if (node.type !== 'ExpressionStatement') return undefined;
  const chain = node.expression.type === 'UnaryExpression' ? node.expression.argument : node.expression;
  const callbacks = thenCallbacks(chain);
  const check = callbacks.some(namesAssertion) ? 'assertion' : checkIn(callbacks);
  return check && [chain.start, ` ${TRACER}.unawaited('${check}',${repeats},${siteOf(node)},`, chain.end, ')'];
}

/** The arguments of each `then` in a chain of calls. */
function thenCallbacks(node: AnyNode): readonly AnyNode[] {
  if (node.type !== 'CallExpression' || node.callee.type !== 'MemberExpression') return [];
  const { object, property } = node.callee;
  return [
    ...thenCallbacks(object),
    ...(property.type === 'Identifier' && property.name === 'then' ? node.arguments : []),
  ];
}

/** The calls that are statements outside any function, such as `main().catch(…)`, and the operands of top-level awaits. */
function topLevelWork(node: AnyNode): readonly AnyNode[] {
  if (/Function|Class/.test(node.type)) return [];
  if (node.type === 'AwaitExpression') return [node.argument];
  const found: AnyNode[] = [];
  if (node.type === 'ExpressionStatement') {
    const call = node.expression.type === 'UnaryExpression' ? node.expression.argument : node.expression;
    if (call.type === 'CallExpression') found.push(call);
  }
  forEachChild(node, (child) => found.push(...topLevelWork(child)));
  return found;
}

/** Redirects `import()` and `import.meta`, also inside the text that is passed to `eval` or `Function`. */
function importWrapping(node: AnyNode, source: string): Wrapping | undefined {
  const inScope = ({ start, end }: AnyNode): Wrapping => [start, `${SCOPE}.`, end, ''];
  if (node.type === 'ImportExpression' || (node.type === 'MetaProperty' && node.meta.name === 'import'))
    return inScope(node);
  if ((node.type !== 'CallExpression' && node.type !== 'NewExpression') || node.callee.type !== 'Identifier')
    return undefined;
  const { name } = node.callee;
  const text = node.arguments.at(-1);
  if ((name !== 'eval' && name !== 'Function') || text === undefined) return undefined;
  if (!DYNAMIC_IMPORT.test(source.slice(text.start, text.end))) return undefined;
  return name === 'Function' ? inScope(node.callee) : [text.start, `${SCOPE}.redirectImports(`, text.end, ')'];
}

/** Reports an assignment that may change a built-in object. In a package, that is only one that names the object. */
function changeWrapping(node: AnyNode, source: string, isUsers: boolean): Wrapping | undefined {
  const isUnary = node.type === 'UpdateExpression' || (node.type === 'UnaryExpression' && node.operator === 'delete');
  const target = node.type === 'AssignmentExpression' ? node.left : isUnary ? node.argument : undefined;
  if (node.type === 'AssignmentExpression' && target?.type === 'Identifier' && BUILT_IN_OBJECT.test(target.name))
    return [node.right.start, `${SCOPE}.shared.assigning('${target.name}',(`, node.right.end, '))'];
  if (target?.type !== 'MemberExpression' || /^(ThisExpression|Super|ChainExpression)$/.test(target.object.type))
    return undefined;
  const { start, end } = target.object;
  return isUsers || BUILT_IN_OBJECT.test(source.slice(start, end))
    ? [start, `${SCOPE}.shared.changing((`, end, '))']
    : undefined;
}

/** Node quotes a failed assertion by reading the file at the caller's column, which instrumentation has moved. */
function assertionWrapping(node: AnyNode, source: string): Wrapping | undefined {
  if (node.type !== 'CallExpression' || node.arguments.length !== 1) return undefined;
  const callee = source.slice(node.callee.start, node.callee.end);
  if (!/^(assert|ok|assert\.ok)$/.test(callee)) return undefined;
  const quote = JSON.stringify(source.slice(node.start, node.end));
  const { start, end, type } = node.arguments[0]!;
  // Only a lone argument without parentheses of its own can be followed by another.
  const isPlain = type !== 'SpreadElement' && /^[\s,]*\)$/.test(source.slice(end, node.end));
  return isPlain ? [start, '', end, `,...${SCOPE}.assertionMessage(${callee},${quote})`] : undefined;
}

function lineReport(site: string): string {
  return `if(${TRACER}.line(${site}))debugger;`;
}

function functionEntry({ body, async }: FunctionNode, site: string, check: Check): Wrapping {
  const mark = check === 'assertion' ? ASSERTS : '';
  // Heartbeats call async helpers that throw. Such a helper counts as a check only while it waits.
  const report = `${TRACER}.${check === 'assertion' || (check && !async) ? 'checking' : 'line'}(${site}${mark})`;
  if (body.type !== 'BlockStatement') return [body.start, `(${report}&&${PAUSE}(),`, body.end, ')'];
  // A directive such as 'use strict' counts only at the start of the body.
  const lastDirective = body.body.findLast((statement) => 'directive' in statement);
  return [lastDirective?.end ?? body.start + 1, `;if(${report})debugger;`, body.end, ''];
}

/** The statements directly inside a node that do something by themselves. */
function statementsOf(node: AnyNode): readonly AnyNode[] {
  const isList = node.type === 'Program' || node.type === 'BlockStatement' || node.type === 'StaticBlock';
  const statements = isList ? node.body : node.type === 'SwitchCase' ? node.consequent : [];
  return statements.filter((statement) => !WITHOUT_EFFECT.test(statement.type) && !('directive' in statement));
}

/** The expression whose value a declaration or an assignment stores, unless the source already shows the value. */
function assignedValue(node: VariableDeclarator | ExpressionStatement): AnyNode | undefined {
  if (node.type === 'VariableDeclarator') {
    // The error for a failed destructuring quotes the expression, so that one must stay as it is.
    return node.id.type === 'Identifier' && node.init && !OBVIOUS_VALUE.test(node.init.type) ? node.init : undefined;
  }
  const { expression } = node;
  if (expression.type !== 'AssignmentExpression') return undefined;
  return expression.operator === '=' && OBVIOUS_VALUE.test(expression.right.type) ? undefined : expression;
}

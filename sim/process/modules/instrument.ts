import type { AnyNode, ExpressionStatement, Function as FunctionNode, Program, VariableDeclarator } from 'acorn';
import { boundNames, forEachChild, type Edits } from './edits.js';
import { addEdits, addSite, isPackageFile, NO_SITE } from './source-places.js';

/** The names under which compiled code finds its `CallbackTracer` and its `ModuleScope`. */
export const TRACER = '$orreryTracer';
export const SCOPE = '$orreryModule';

/** A function that pauses a debugger on the current line. It can stand where a statement cannot. */
const PAUSE = '(()=>{debugger})';
const WITHOUT_EFFECT = /^(Import|Export|Function|Empty|Block|Try)/;
const OBVIOUS_VALUE = /^(Literal|.*FunctionExpression|ClassExpression)$/;

/** Text to insert before and after a node's children. */
type Wrapping = readonly [start: number, before: string, end: number, after: string];

/**
 * Makes a module report to the tracer at each `await` and loop iteration. The user's own modules also report each
 * statement, function call and assigned value. `import()` and `import.meta` are redirected to the simulated loader.
 * @param exported The variables that an ES module exports. Assignments to them update the importing modules.
 */
export function instrument(program: Program, edits: Edits, file: string, exported: ReadonlySet<string>): void {
  const isUsers = !isPackageFile(file);
  const siteOf = ({ loc }: AnyNode): number =>
    isUsers ? addSite(file, loc!.start.line, loc!.start.column + 1) : NO_SITE;

  function wrappingOf(node: AnyNode): Wrapping | undefined {
    switch (node.type) {
      case 'AwaitExpression': {
        const site = siteOf(node);
        const awaited = `await ${TRACER}.awaiting(${site},`;
        edits.replace(
          node.start,
          node.start + 'await'.length,
          site === NO_SITE ? awaited : `${TRACER}.resumed(${site},${awaited}`,
        );
        return [node.start, '', node.end, site === NO_SITE ? ')' : `),${PAUSE})`];
      }
      case 'WhileStatement':
      case 'DoWhileStatement':
      case 'ForStatement':
        return [node.body.start, `{${TRACER}.iterate(${siteOf(node)});`, node.body.end, '}'];
      case 'FunctionDeclaration':
      case 'FunctionExpression':
      case 'ArrowFunctionExpression':
        return isUsers ? functionEntry(node, siteOf(node)) : undefined;
      case 'VariableDeclarator':
      case 'ExpressionStatement': {
        const value = isUsers ? assignedValue(node) : undefined;
        return value && [value.start, `${TRACER}.assigned(${siteOf(node)},(`, value.end, '))'];
      }
      case 'AssignmentExpression':
      case 'UpdateExpression': {
        const names = boundNames(node.type === 'UpdateExpression' ? node.argument : node.left);
        return names.some((name) => exported.has(name)) ? [node.start, ` ${SCOPE}.changed(`, node.end, ')'] : undefined;
      }
      case 'ImportExpression':
        edits.prepend(node.start, `${SCOPE}.`);
        return undefined;
      case 'MetaProperty':
        if (node.meta.name === 'import') edits.replace(node.start, node.end, `${SCOPE}.meta`);
        return undefined;
      default:
        return undefined;
    }
  }

  function visit(node: AnyNode): void {
    const wrapping = wrappingOf(node);
    if (wrapping !== undefined && wrapping[1] !== '') edits.prepend(wrapping[0], wrapping[1]);
    const statements = isUsers ? statementsOf(node) : [];
    for (const statement of statements) edits.prepend(statement.start, lineReport(siteOf(statement)));
    forEachChild(node, visit);
    if (wrapping !== undefined && wrapping[3] !== '') edits.append(wrapping[2], wrapping[3]);
  }

  visit(program);
  if (isUsers) addEdits(file, edits);
}

function lineReport(site: number): string {
  return `if(${TRACER}.line(${site}))debugger;`;
}

function functionEntry({ body }: FunctionNode, site: number): Wrapping {
  if (body.type !== 'BlockStatement') return [body.start, `(${TRACER}.line(${site})&&${PAUSE}(),`, body.end, ')'];
  // A directive such as 'use strict' counts only at the start of the body.
  const lastDirective = body.body.findLast((statement) => 'directive' in statement);
  return [lastDirective?.end ?? body.start + 1, `;${lineReport(site)}`, body.end, ''];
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

// Recognises code that checks a result, and code that repeats for ever. `LeftoverWork` needs both.
import type { AnyNode, Identifier } from 'acorn';
import { boundNames, forEachChild } from './edits.js';

/** Also matches helpers such as `expectOk`, and compiled imports such as `import_assert`. */
const ASSERTION_NAME = /(^|_)(expect|assert)(?![a-z])/;

/** How code checks a result. A guard is a `throw` statement, which pollers have too. */
export type Check = 'assertion' | 'guard' | undefined;

/** The identifiers that `findAssertionHelpers` has found. */
const helpers = new WeakSet<AnyNode>();

/** Makes the name of each function that asserts count as an assertion in its block, as in `promise.then(verify)`. */
export function findAssertionHelpers(node: AnyNode, isOuter = (_name: string): boolean => false): void {
  if (node.type === 'Identifier' && isOuter(node.name)) helpers.add(node);
  const declared = declarationsOf(node);
  const names = declared.length === 0 ? undefined : new Map<string, boolean>();
  for (const [id, value] of declared) {
    const isHelper = value?.type.includes('Function') && checkIn([value]) === 'assertion';
    for (const name of boundNames(id)) names!.set(name, isHelper === true);
  }
  const isInner = names ? (name: string) => names.get(name) ?? isOuter(name) : isOuter;
  if (node.type === 'MemberExpression') findAssertionHelpers(node.object, isOuter);
  else forEachChild(node, (child) => findAssertionHelpers(child, isInner));
}

type Declaration = readonly [id: AnyNode, value?: AnyNode | null | undefined];

function declarationsOf(scope: AnyNode): readonly Declaration[] {
  if ('params' in scope) return scope.params.map((id) => [id]);
  if (scope.type !== 'Program' && scope.type !== 'BlockStatement') return [];
  return scope.body.flatMap((node): Declaration[] => {
    if (node.type === 'FunctionDeclaration') return [[node.id, node]];
    return node.type === 'VariableDeclaration' ? node.declarations.map(({ id, init }) => [id, init]) : [];
  });
}

export function checkIn(nodes: readonly AnyNode[]): Check {
  let check: Check;
  function visit(node: AnyNode): void {
    if (node.type === 'ThrowStatement') check ??= 'guard';
    if (node.type === 'CallExpression' && [node.callee, ...node.arguments].some(namesAssertion)) check = 'assertion';
    if (check !== 'assertion') forEachChild(node, visit);
  }
  nodes.forEach(visit);
  return check;
}

export function namesAssertion(node: AnyNode): boolean {
  return hasIdentifier(node, (id) => ASSERTION_NAME.test(id.name) || helpers.has(id));
}

/** Like `namesAssertion`, but a helper only counts by its name. */
export function hasAssertionName(node: AnyNode): boolean {
  return hasIdentifier(node, ({ name }) => ASSERTION_NAME.test(name));
}

function hasIdentifier(node: AnyNode, matches: (id: Identifier) => boolean): boolean {
  if (node.type === 'Identifier') return matches(node);
  const isCompound = node.type === 'MemberExpression' || node.type === 'SequenceExpression';
  return isCompound && hasChild(node, (child) => hasIdentifier(child, matches));
}

/** Whether a function's body ends with a loop, or by starting the function again, and only other code can stop it. */
export function repeatsForever(body: AnyNode, name: string | undefined): boolean {
  const isFlag = (test: AnyNode): boolean => isSetElsewhere(test, body);
  const isOwnName = (node: AnyNode): boolean =>
    node.type === 'MemberExpression'
      ? node.object.type === 'ThisExpression' && isOwnName(node.property)
      : 'name' in node && node.name === name;
  const exits = (node: AnyNode): boolean =>
    node.type === 'ReturnStatement'
      ? !repeats(node)
      : node.type === 'BreakStatement' ||
        (!node.type.includes('Function') &&
          !(node.type === 'IfStatement' && isFlag(node.test)) &&
          hasChild(node, exits));

  function repeats(node: AnyNode | null | undefined): boolean {
    switch (node?.type) {
      case undefined:
        return false;
      case 'BlockStatement':
        return repeats(node.body.at(-1));
      case 'WhileStatement':
      case 'DoWhileStatement':
      case 'ForStatement':
        return !node.test || isFlag(node.test);
      case 'ForOfStatement':
        return node.await && hasChild(node.right, (callee) => 'name' in callee && callee.name === 'setInterval');
      case 'IfStatement':
        return isFlag(node.test) && repeats(node.consequent);
      case 'CallExpression':
        return hasChild(node, (child) => isOwnName(child) || repeats(child));
      default:
        return /^(Try|Expression|Return|Await|Unary|Assignment|Arrow)/.test(node!.type) && hasChild(node!, repeats);
    }
  }

  return repeats(body) && !exits(body);
}

/** Whether a condition is a constant, or a flag such as `!signal.aborted` that `body` does not assign. */
function isSetElsewhere(test: AnyNode, body: AnyNode): boolean {
  if (test.type === 'UnaryExpression') return isSetElsewhere(test.argument, body);
  if (test.type === 'CallExpression') return test.arguments.length === 0 && isSetElsewhere(test.callee, body);
  if (test.type === 'MemberExpression')
    return (
      !('name' in test.property && /^(length|size)$/.test(test.property.name)) && isSetElsewhere(test.object, body)
    );
  if (test.type !== 'Identifier') return test.type === 'Literal' || test.type === 'ThisExpression';
  const assigns = (node: AnyNode): boolean => {
    const target =
      node.type === 'AssignmentExpression'
        ? node.left
        : node.type === 'UpdateExpression'
          ? node.argument
          : node.type === 'VariableDeclarator'
            ? node.id
            : undefined;
    return boundNames(target).includes(test.name) || hasChild(node, assigns);
  };
  return !assigns(body);
}

export function awaitsOutsideFunctions(node: AnyNode): boolean {
  if (node.type === 'AwaitExpression' || (node.type === 'ForOfStatement' && node.await)) return true;
  return !node.type.includes('Function') && hasChild(node, awaitsOutsideFunctions);
}

function hasChild(node: AnyNode, matches: (child: AnyNode) => boolean): boolean {
  let isFound = false;
  forEachChild(node, (child) => (isFound ||= matches(child)));
  return isFound;
}

// Finds out who is calling, and whether the caller is prepared for an error. Throwing to find out would be too late,
// because a module that has failed halfway cannot continue.
import type { AnyNode, CatchClause } from 'acorn';
import { onHost } from '../globals.js';
import { forEachChild } from '../modules/edits.js';
import { SCOPE } from '../modules/instrument.js';
import { isPackageFile } from '../modules/source-places.js';
import { parse } from '../modules/translate.js';

/** A call in one of the program's modules. */
export interface Frame {
  readonly file: string;
  /** The module's compiled code, and the call's offset in it. */
  readonly code: string;
  readonly position: number;
}

/**
 * Where an error goes: to a `catch` block that continues, to a promise's rejection handler, or into a promise whose fate
 * is unknown.
 */
type Guard = 'try' | 'rejection-handler' | 'promise';
type Range = readonly [guard: Guard | 'function', node: Pick<AnyNode, 'start' | 'end'>];

const FRAMES_MAX = 500;
const CODES_MAX = 500;
const rangesByCode = new Map<string, readonly Range[]>();

/** The calls in the given modules that are on the stack, innermost first. */
export function framesIn(codeByFile: ReadonlyMap<string, string>, limit = FRAMES_MAX): readonly Frame[] {
  const { stackTraceLimit, prepareStackTrace } = Error;
  [Error.stackTraceLimit, Error.prepareStackTrace] = [limit, (_error, sites) => sites];
  const sites: unknown = new Error().stack;
  [Error.stackTraceLimit, Error.prepareStackTrace] = [stackTraceLimit, prepareStackTrace];
  // V8 returns a string while it is formatting another stack trace.
  if (!Array.isArray(sites)) return [];
  return (sites as NodeJS.CallSite[]).flatMap((site) => {
    const file = site.getFileName() ?? '';
    const code = codeByFile.get(file);
    return code === undefined || site.isAsync() ? [] : [{ file, code, position: site.getPosition() }];
  });
}

/** The frames before the first one in the user's own code. */
export function packageFrames(frames: readonly Frame[]): readonly Frame[] {
  const end = frames.findIndex(({ file }) => !isPackageFile(file));
  return end === -1 ? frames : frames.slice(0, end);
}

/** The guards around a call, within its own function. */
export function guardsOf({ file, code, position }: Frame): readonly Guard[] {
  if (!rangesByCode.has(code)) {
    if (rangesByCode.size === CODES_MAX) rangesByCode.clear();
    const ranges = onHost(() => findRanges(file, code));
    rangesByCode.set(code, ranges);
  }
  const around = rangesByCode
    .get(code)!
    .flatMap(([guard, { start, end }]) => (start <= position && position < end ? [guard] : []));
  return around.slice(around.lastIndexOf('function') + 1) as Guard[];
}

/** Outer ranges come first. */
function findRanges(file: string, code: string): readonly Range[] {
  const ranges: Range[] = [];
  const add = (guard: Range[0], { start, end }: AnyNode): void => void ranges.push([guard, { start, end }]);
  const visit = (node: AnyNode, parent?: AnyNode): void => {
    if ('params' in node) {
      add('function', node.body);
      const isExecutor = parent?.type === 'NewExpression' && textOf(parent.callee, code) === 'Promise';
      if (isExecutor || (node.async && !isModuleBody(node, code))) add('promise', node.body);
    } else if (node.type === 'TryStatement') {
      if (node.handler && !isModuleBody(node, code) && continues(node.handler, code)) add('try', node.block);
    } else if (node.type === 'CallExpression' && node.callee.type === 'MemberExpression') {
      const method = textOf(node.callee.property, code);
      if (method === 'catch' || (method === 'then' && node.arguments.length > 1))
        add('rejection-handler', node.callee.object);
    }
    forEachChild(node, (child) => visit(child, node));
  };
  visit(parse(code, file, 'commonjs'));
  return ranges;
}

/** Recognises the function and the `try` statement that `rewriteEsModule` adds. */
function isModuleBody(node: AnyNode, code: string): boolean {
  return textOf(node, code).slice(-100).includes(`${SCOPE}.module.fail(`);
}

/** False if the block only reports the error, or tolerates only a module that is not installed. */
function continues({ body }: CatchClause, code: string): boolean {
  const text = textOf(body, code);
  if (/MODULE_NOT_FOUND/.test(text) && /\bthrow\b/.test(text)) return /DLOPEN/.test(text);
  const stops = (statement: AnyNode): boolean =>
    statement.type === 'ThrowStatement' ||
    (statement.type === 'ExpressionStatement' && textOf(statement, code).includes('process.exit('));
  return /\b(return|continue|break)\b/.test(text) || !body.body.some(stops);
}

function textOf({ start, end }: AnyNode, code: string): string {
  return code.slice(start, end);
}

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { SourceMap, type SourceMapping } from 'node:module';
import { pathToFileURL } from 'node:url';
import { parse } from 'acorn';
import { convert } from 'ast-v8-to-istanbul';
import { translateFile, withoutAwaits } from '../../sim/process/modules/translate.js';

/**
 * One branch as Istanbul defines it: either arm of an `if` (also a missing `else`) or of `?:`, an operand of `&&`, `||` or
 * `??`, a `case`, or a default value.
 */
export interface Branch {
  /** Line in the TypeScript source. */
  readonly line: number;
  /** The construct and the arm, such as `if 2/2` for an `else`. */
  readonly arm: string;
  readonly isCovered: boolean;
}

export interface FileBranches {
  /** Hash of the compiled file. Results from two builds can be merged only if their hashes are equal. */
  readonly hash: string;
  readonly branches: readonly Branch[];
}

/** The branches of a compiled file that has a source map. `functions` is empty for a file that was never loaded. */
export async function branchesOf(builtFile: string, functions: Profiler.FunctionCoverage[]): Promise<FileBranches> {
  const code = readFileSync(builtFile, 'utf8');
  return convertBranches(builtFile, code, functions, JSON.parse(readFileSync(`${builtFile}.map`, 'utf8')));
}

/** The same for a file that simulated processes have run. They run a translation of it, which has the same lines. */
export async function branchesInProcesses(
  builtFile: string,
  scripts: readonly Profiler.ScriptCoverage[],
): Promise<FileBranches> {
  const translation = translateFile(builtFile);
  const { code } = translation;
  const inThread = withoutAwaits(builtFile, translation);
  let merged = await convertBranches(builtFile, code, []);
  for (const { functions } of scripts) {
    const length = functions[0]?.ranges[0]?.endOffset;
    if (length === code.length) merged = mergeBranches(await convertBranches(builtFile, code, functions), merged);
    else if (length === inThread.code.length) {
      const sourceMap = {
        ...JSON.parse(inThread.loweringMap!),
        sources: [builtFile],
        sourcesContent: [`return ${code}`],
      };
      merged = mergeByLine(merged, await convertBranches(builtFile, inThread.code, functions, sourceMap));
    }
  }
  const sourceMap = new SourceMap(JSON.parse(readFileSync(`${builtFile}.map`, 'utf8')));
  const sourceLine = (line: number): number =>
    (sourceMap.findEntry(line - 1, code.length) as SourceMapping).originalLine + 1;
  // The translation starts with an `if` of its own.
  return {
    ...merged,
    branches: merged.branches.slice(2).map((branch) => ({ ...branch, line: sourceLine(branch.line) })),
  };
}

/** A worker thread runs a translation without `await`, which has extra branches. So the two are matched by line. */
function mergeByLine(current: FileBranches, inThread: FileBranches): FileBranches {
  const unmatched = [...inThread.branches];
  const branches = current.branches.map((branch) => {
    const index = unmatched.findIndex(({ line, arm }) => line === branch.line && arm === branch.arm);
    return index >= 0 && unmatched.splice(index, 1)[0]!.isCovered ? { ...branch, isCovered: true } : branch;
  });
  return { ...current, branches };
}

async function convertBranches(
  builtFile: string,
  code: string,
  functions: Profiler.FunctionCoverage[],
  sourceMap?: Parameters<typeof convert>[0]['sourceMap'],
): Promise<FileBranches> {
  const converted = await convert({
    // Without this comment, the converter does not look for the file's source map.
    code: code.replace('//# sourceMappingURL=', '//'),
    ast: parse(code, { ecmaVersion: 'latest', sourceType: 'module' }),
    ...(sourceMap && { sourceMap }),
    coverage: { url: pathToFileURL(builtFile).href, functions },
  });
  const branches = Object.values(converted).flatMap(({ branchMap, b: counts }) =>
    Object.entries(branchMap).flatMap(([id, { type, loc, locations }]) =>
      locations.map(({ start }, index) => ({
        line: start.line ?? loc.start.line,
        arm: `${type} ${index + 1}/${locations.length}`,
        isCovered: (counts[id]?.[index] ?? 0) > 0,
      })),
    ),
  );
  return { hash: createHash('sha256').update(code).digest('hex'), branches };
}

/** Merges two measurements of the same compiled file. A branch counts as covered if either measurement covered it. */
export function mergeBranches(current: FileBranches, earlier: FileBranches | undefined): FileBranches {
  if (earlier?.hash !== current.hash) return current;
  const branches = current.branches.map((branch, index) => ({
    ...branch,
    isCovered: branch.isCovered || earlier.branches[index]?.isCovered === true,
  }));
  return { ...current, branches };
}

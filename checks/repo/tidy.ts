// Repository rules that no linter covers: file length, folder size, names, leftover notes and machine-specific paths.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { posix, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const MAX_CODE_LINES = 400;
const MAX_FOLDER_SOURCES = 24;

const TOP_LEVEL_FOLDERS: ReadonlySet<string> = new Set([
  '.ci',
  '.devcontainer',
  '.github',
  'bench',
  'checks',
  'cli',
  'docs',
  'examples',
  'props',
  'protocols',
  'runtime',
  'scheduler',
  'service',
  'sim',
  'tasks',
  'terminal',
  'test-support',
  'testing',
  'web',
]);

const VAGUE_WORD = /^(utils?|helpers?|commons?|managers?)$/i;
// These two patterns are assembled from pieces so that they do not match this file.
const LEFTOVER_NOTE = new RegExp(`\\b(${['TO' + 'DO', 'FIX' + 'ME'].join('|')})\\b`);
const MACHINE_PATH = new RegExp(`(^|[^\\w.\\-/}])/(${['work', 'root'].join('|')})/`);

/** Counts the lines that contain code, skipping blank lines and comments. */
export function codeLineCount(text: string): number {
  let count = 0;
  let insideComment = false;
  for (const raw of text.split('\n')) {
    const line = raw.trim();
    if (insideComment) {
      insideComment = !line.includes('*/');
    } else if (line.startsWith('/*')) {
      insideComment = !line.includes('*/');
    } else if (line !== '' && !line.startsWith('//')) {
      count += 1;
    }
  }
  return count;
}

export function checkPath(path: string): string[] {
  const problems: string[] = [];
  const segments = path.split('/');
  const folder = segments[0] ?? '';
  if (segments.length > 1 && !TOP_LEVEL_FOLDERS.has(folder)) {
    problems.push(`unknown top-level folder "${folder}"; move the file, or add the folder to checks/repo/tidy.ts`);
  }
  for (const segment of segments) {
    // Check each word, so that `task-manager.ts` is rejected as well as `manager/`.
    const words = segment.replace(/([a-z])([A-Z])/g, '$1-$2').split(/[-_.]/);
    const word = words.find((candidate) => VAGUE_WORD.test(candidate));
    if (word !== undefined)
      problems.push(`"${word}" is too vague for a name; name the file or folder after its contents`);
  }
  return problems;
}

/** Returns a problem for each folder that directly contains too many source files. Tests and fixtures do not count. */
export function checkFolderSizes(paths: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const path of paths.filter((each) => /(?<!\.test|\.fixture)\.[cm]?[jt]sx?$/.test(each))) {
    const folder = posix.dirname(path);
    counts.set(folder, (counts.get(folder) ?? 0) + 1);
  }
  return [...counts]
    .filter(([, count]) => count > MAX_FOLDER_SOURCES)
    .map(
      ([folder, count]) =>
        `${folder}: ${count} source files, more than ${MAX_FOLDER_SOURCES}; split it into subfolders`,
    );
}

/** Returns the problems with a file's content. `isExempt` is true if exceptions.json lifts its length limit. */
export function checkContent(path: string, text: string, isExempt: boolean): string[] {
  const problems: string[] = [];
  if (/\.(ts|tsx|js|mjs|cjs|css)$/.test(path)) {
    const count = codeLineCount(text);
    if (count > MAX_CODE_LINES && !isExempt) {
      problems.push(`${count} lines of code, more than ${MAX_CODE_LINES}; split it by subject`);
    }
    if (count <= MAX_CODE_LINES && isExempt) {
      problems.push('no longer needs its exception; remove it from checks/repo/exceptions.json');
    }
  }
  text.split('\n').forEach((line, index) => {
    if (LEFTOVER_NOTE.test(line)) problems.push(`line ${index + 1}: leftover note; resolve it or open an issue`);
    if (MACHINE_PATH.test(line)) problems.push(`line ${index + 1}: machine-specific path; make it relative`);
  });
  return problems;
}

function main(): void {
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    encoding: 'utf8',
  });
  const paths = listed.split('\0').filter((path) => path !== '' && existsSync(path));
  const exceptions = JSON.parse(readFileSync(resolve('checks/repo/exceptions.json'), 'utf8')) as { maxLines: string[] };
  const problems: string[] = exceptions.maxLines
    .filter((path) => !paths.includes(path))
    .map((path) => `${path}: the file does not exist; remove it from checks/repo/exceptions.json`);
  problems.push(...checkFolderSizes(paths));
  for (const path of paths) {
    for (const problem of checkPath(path)) problems.push(`${path}: ${problem}`);
    const text = readFileSync(path, 'utf8');
    if (path === 'package-lock.json' || text.includes('\0')) continue;
    for (const problem of checkContent(path, text, exceptions.maxLines.includes(path)))
      problems.push(`${path}: ${problem}`);
  }
  for (const problem of problems) console.error(problem);
  console.log(`tidy: ${paths.length} files, ${problems.length} problems`);
  if (paths.length === 0 || problems.length > 0) process.exitCode = 1;
}

const entry = process.argv[1];
if (entry !== undefined && import.meta.url === pathToFileURL(entry).href) main();

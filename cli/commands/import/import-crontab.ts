import { createReadStream, existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { basename, delimiter, join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Document, isMap, isScalar, visit, type YAMLSeq } from 'yaml';
import { readText } from '../../../runtime/node/read-text.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { validateZoneName } from '../../../scheduler/model/index.js';
import { escapeControlCharacters } from '../../../service/parsing/characters.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { processOutput } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { convertCrontab, type ConvertedJob, type Note } from './convert-crontab.js';
import type { ImportFlags } from './flags.js';
import { readCrontab, splitUser, type Crontab } from './read-crontab.js';

const MAX_BYTES = 256 * 1024;
const MAX_JOBS = 1_000;
const SYSTEM_PATH = /\/(etc\/crontab|cron\.d\/[^/]+)$/;
const SHELL_WORDS = /^(cd|if|for|while|case|set|export|exec|eval|source|command|umask|ulimit)$/;

/** Returns the exit code. Throws a user error if the file or a flag is unusable. */
export async function importCrontab(file: string, flags: ImportFlags): Promise<number> {
  const name = file === '-' ? 'stdin' : file;
  const timeZone = flags.timeZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone;
  const zoneError = validateZoneName(timeZone) ?? createCalendar().findFault('@daily', timeZone);
  if (zoneError !== undefined) throw new UsageError(`--time-zone: ${zoneError}`);
  const crontab = readCrontab(await readInput(file, name));
  if (crontab.jobs.length + crontab.invalid.length === 0) throw new UsageError(`${name} has no jobs to import.`);
  if (crontab.jobs.length > MAX_JOBS)
    throw new UsageError(`${name} has ${crontab.jobs.length} jobs, and the limit is ${MAX_JOBS}. Split the file.`);
  const hasUserColumn = flags.system ?? SYSTEM_PATH.test(resolve(file));
  if (flags.system === undefined && !hasUserColumn) rejectLikelyUserColumn(name, crontab);
  const user = flags.user ?? currentUser();
  const prefix = flags.prefix ?? (file === '-' ? 'cron' : basename(file).replace(/\.(cron|crontab|txt)$/, ''));
  const isDisabled = flags.disabled === true;
  const { converted, notes } = convertCrontab(crontab, { hasUserColumn, user, timeZone, prefix, isDisabled });
  const output = processOutput();
  output.print(taskFileOf(converted, notes));
  for (const note of notes) output.note(`${name}:${note.line}: ${textOf(note)}`);
  output.note(
    `imported ${converted.length} of ${crontab.jobs.length} jobs, for the user ${user} and the time zone ${timeZone}`,
  );
  if (converted.length > 0)
    output.note(
      'Unlike under cron, a job runs on any one node, is killed after 7 days, and its output is stored instead of mailed.',
    );
  return notes.some(({ isLeftOut }) => isLeftOut) ? EXIT.propertyFailed : EXIT.fine;
}

async function readInput(file: string, name: string): Promise<string> {
  const stream = createReadStream(file, { end: MAX_BYTES, ...(file === '-' && { fd: 0 }) });
  const bytes = await buffer(stream).catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    throw new UsageError(`cannot read ${name} (${code}). Specify one crontab file, or - for standard input.`);
  });
  if (bytes.length > MAX_BYTES) throw new UsageError(`${name} is larger than ${MAX_BYTES} bytes. Split the file.`);
  return readText(bytes, (problem) => new UsageError(`${name}: ${problem}`));
}

/** A copy of a system crontab would otherwise be imported with each user name as the command. */
function rejectLikelyUserColumn(name: string, { jobs }: Crontab): void {
  const words = jobs.map(({ rest }) => splitUser(rest)?.user);
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const isProgram = (word: string): boolean =>
    SHELL_WORDS.test(word) || folders.some((folder) => existsSync(join(folder, word)));
  const index = words.includes(undefined) ? words.indexOf('root') : words.findIndex((word) => !isProgram(word!));
  if (index < 0) return;
  throw new UsageError(
    `${name}:${jobs[index]!.line}: "${words[index]}" could be a user or a command. Pass --system if the file has a user column, and otherwise --no-system.`,
  );
}

function currentUser(): string {
  try {
    return userInfo().username;
  } catch {
    throw new UsageError('your user id has no name. Pass --user with the user that your nodes run as.');
  }
}

function textOf({ message, isLeftOut }: Note): string {
  return `${isLeftOut ? 'left out' : 'note'}: ${message}`;
}

/** Each task keeps the comments of its job, and gets its notes as comments too. */
function taskFileOf(converted: readonly ConvertedJob[], notes: readonly Note[]): string {
  const document = new Document(
    { version: 1, tasks: converted.map(({ task }) => task) },
    { aliasDuplicateObjects: false },
  );
  for (const [index, node] of (document.get('tasks') as YAMLSeq).items.entries()) {
    const { line, comments } = converted[index]!.job;
    const own = notes.filter((note) => note.line === line).map((note) => ` ${textOf(note)}`);
    if (isMap(node)) Object.assign(node, { commentBefore: [...comments, ...own].join('\n'), spaceBefore: index > 0 });
  }
  visit(document, {
    Map(_key, node) {
      const times = node.get('crontab', true);
      if (isScalar(times)) times.type = 'QUOTE_SINGLE';
      node.flow = node.has('crontab') || node.has('maxAttempts') || node.has('queue');
    },
    Scalar(_key, node) {
      // The terminal output escapes control characters, and YAML reads escapes only in double quotes.
      if (typeof node.value === 'string' && escapeControlCharacters(node.value) !== node.value)
        node.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true }).slice(0, -1);
}

import { CronSyntaxError } from '../../../runtime/cron/cron-syntax-error.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { formatDuration } from '../../../runtime/parsing/duration.js';
import { readDefinitions } from '../../../scheduler/task-files/index.js';
import { LIMITS, VARIABLE_NAME } from '../../../scheduler/model/index.js';
import { describeConfusables } from '../../../service/parsing/characters.js';
import { parseSource } from '../../../service/parsing/source-text.js';
import { convertTimes } from './convert-times.js';
import { splitInput, splitUser, type Crontab, type Job, type Setting } from './read-crontab.js';
import { TaskIds } from './task-ids.js';

export interface ConvertOptions {
  readonly hasUserColumn: boolean;
  /** The user that the nodes run as. */
  readonly user: string;
  readonly timeZone: string;
  readonly prefix: string;
  readonly isDisabled: boolean;
}

/** A difference between a line of the crontab and the task file. */
export interface Note {
  readonly line: number;
  readonly message: string;
  readonly isLeftOut: boolean;
}

export interface ConvertedJob {
  readonly job: Job;
  /** The task, with the fields of a task file. */
  readonly task: object;
}

type Variables = Readonly<Record<string, string>>;

/** Cron sets these variables unless the crontab does. */
const CRON_VARIABLES = Object.freeze({ SHELL: '/bin/sh', PATH: '/usr/bin:/bin' });

/** Cron sends its mail through sendmail too, so the program exists wherever MAILTO worked. */
const SEND_MAIL = [
  '{',
  '  [ -z "$MAILFROM" ] || echo "From: $MAILFROM"',
  `  printf 'To: %s\\nSubject: %s failed\\n\\n%s\\n\\n%s\\n' "$MAILTO" "$ORRERY_FAILURE_TASK" "$ORRERY_FAILURE_TEXT" "$ORRERY_FAILURE_OUTPUT"`,
  '} | /usr/sbin/sendmail -i -t',
].join('\n');

/** Variables whose effect needs an explanation, unless they are empty. */
const SETTING_NOTES: ReadonlyMap<string, string> = new Map([
  ['MAILTO', 'mail is sent when a job fails, not whenever it prints something; the workers need /usr/sbin/sendmail'],
  ['CRON_TZ', "CRON_TZ sets the time zone of the jobs below, as in cronie; Debian's cron ignores it"],
  ['TZ', 'TZ is passed to the commands but does not change when they run; use CRON_TZ or --time-zone for that'],
  ['LOGNAME', "LOGNAME is ignored, because cron always sets it to the job's user"],
  ['RANDOM_DELAY', 'RANDOM_DELAY becomes "jitter", which picks a new delay for every run'],
]);

const calendar = createCalendar();

/** Converts every job that has an equivalent task. The notes are sorted by line. */
export function convertCrontab(
  { settings, jobs, invalid }: Crontab,
  options: ConvertOptions,
): { readonly converted: readonly ConvertedJob[]; readonly notes: readonly Note[] } {
  const notes: Note[] = invalid.map(({ line, text }) => {
    const message = 'expected five time fields and a command, NAME=value, or a comment that starts with #';
    return { line, message: withConfusables(message, text), isLeftOut: true };
  });
  const usable = settings.filter((setting) => checkSetting(setting, notes));
  const ids = new TaskIds(options.prefix);
  const converted = jobs.flatMap((job) => {
    const { line } = job;
    const above = usable.filter((setting) => setting.line < line);
    const variables = { ...CRON_VARIABLES, ...Object.fromEntries(above.map(({ name, value }) => [name, value])) };
    const messages: string[] = [];
    try {
      const task = convertJob(job, variables, options, ids, (message) => messages.push(message));
      notes.push(...messages.map((message) => ({ line, message, isLeftOut: false })));
      return { job, task };
    } catch (error) {
      if (!(error instanceof CronSyntaxError)) throw error;
      notes.push({ line, message: withConfusables(error.message, `${job.times} ${job.rest}`), isLeftOut: true });
      return [];
    }
  });
  return { converted, notes: notes.sort((left, right) => left.line - right.line) };
}

function withConfusables(message: string, text: string): string {
  return [message, ...describeConfusables(text)].join('. The line contains ');
}

/** Returns false if a task cannot have this variable. */
function checkSetting({ line, name, value }: Setting, notes: Note[]): boolean {
  const isLeftOut = !VARIABLE_NAME.test(name) || name.startsWith('ORRERY_');
  const invalid = 'a variable name must consist of letters, digits and "_", and must not start with a digit or ORRERY_';
  const message = isLeftOut ? withConfusables(invalid, name) : value === '' ? undefined : SETTING_NOTES.get(name);
  if (message !== undefined) notes.push({ line, message, isLeftOut });
  return !isLeftOut;
}

/** Throws CronSyntaxError if the job has no equivalent task. */
function convertJob(
  job: Job,
  variables: Variables,
  options: ConvertOptions,
  ids: TaskIds,
  note: (message: string) => void,
): object {
  const times = convertTimes(job.times, note);
  const owned = options.hasUserColumn ? splitUser(job.rest) : { user: options.user, rest: job.rest };
  if (owned === undefined)
    throw new CronSyntaxError('expected a user name and a command; if the file has no user column, pass --no-system');
  const { user, rest } = owned;
  // The options -n and -q of cronie and BSD only suppress mail and logging.
  const { command, stdin } = splitInput(rest.replace(/^(-[nq][ \t]+)+/, ''));
  const { SHELL: shell, CRON_TZ: zone, RANDOM_DELAY: delayMinutes, MAILTO = '', MAILFROM = '' } = variables;
  const queue = user === options.user ? undefined : `user-${user}`;
  if (queue !== undefined)
    note(
      `Orrery cannot switch to the user ${user}; the task waits for "orrery worker --shell --queue ${queue}", started as that user`,
    );
  noteCommand(command, shell!, note);
  const policies = { overlap: 'allow', misfire: 'skip', misfireGrace: '1m' };
  const jitter = Number(delayMinutes) > 0 && { jitter: `${delayMinutes}m` };
  return validated({
    id: ids.next(command),
    ...(options.isDisabled && { enabled: false }),
    schedule: times === undefined ? 'manual' : { ...times, timeZone: zone || options.timeZone, ...policies, ...jitter },
    run: { shell: command },
    ...(stdin !== '' && { stdin }),
    ...(shell !== CRON_VARIABLES.SHELL && { shell }),
    cwd: '~',
    env: { ...variables, LOGNAME: user },
    retry: { maxAttempts: 1 },
    timeout: formatDuration(LIMITS.timeoutMs),
    ...(queue !== undefined && { route: { queue } }),
    ...(MAILTO !== '' && {
      onFailure: { run: { shell: SEND_MAIL }, env: { MAILTO, ...(MAILFROM !== '' && { MAILFROM }) } },
    }),
  });
}

function noteCommand(command: string, shell: string, note: (message: string) => void): void {
  const bare = command.replace(/\\.|'[^']*'|"(?:\\.|[^"\\])*"|(?<=\s)#.*/gs, '');
  if (/(?<![&<>|])&(?![&>])/.test(bare) && !/\bwait\b/.test(bare))
    note('Orrery kills background processes when the command exits; remove the "&", or end the command with "wait"');
  if (bare.includes('&>') && !/(ba|z)sh$/.test(shell))
    note(
      `${shell} may read "&>" as "&", and Orrery kills background processes when the command exits; write ">FILE 2>&1"`,
    );
  const [device] = /\/dev\/(std(in|out|err)|fd\/[0-3])\b/.exec(command) ?? [];
  if (device !== undefined) note(`a task cannot open ${device} on Linux; use the descriptor, as in ">&2"`);
}

/** Applies the limits of a task file, so that one job cannot make the whole file invalid. */
function validated(task: object): object {
  const file = 'task.json';
  const [error] = readDefinitions(file, parseSource(file, JSON.stringify({ tasks: [task] })), calendar).faults;
  if (error === undefined) return task;
  throw new CronSyntaxError(`${error.field.replace('tasks[0].', '')}: ${error.message}`);
}

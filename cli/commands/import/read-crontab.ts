/* Splits a crontab into jobs and variables, as Vixie cron and its descendants do. */

/** An environment setting. It applies to the jobs below it. */
export interface Setting {
  readonly line: number;
  readonly name: string;
  readonly value: string;
}

export interface Job {
  readonly line: number;
  /** The five time fields, or a nickname such as `@daily`. */
  readonly times: string;
  /** The rest of the line: the user column if there is one, the command and its input. */
  readonly rest: string;
  /** The comment lines directly above the job, without their `#`. */
  readonly comments: readonly string[];
}

export interface Crontab {
  readonly settings: readonly Setting[];
  readonly jobs: readonly Job[];
  /** The lines that are neither a job, a setting nor a comment. */
  readonly invalid: readonly { readonly line: number; readonly text: string }[];
}

/** Cronie allows a `-` before a job, which only turns off logging. */
const JOB = /^-?(@\w+|[\d*~][^ \t]*(?:[ \t]+[^ \t]+){4})[ \t]+([^ \t].*)$/s;
const SETTING = /^("[^"=]+"|'[^'=]+'|[^ \t=]+)[ \t]*=[ \t]*(.*)$/s;

export function readCrontab(source: string): Crontab {
  const settings: Setting[] = [];
  const jobs: Job[] = [];
  const invalid: Crontab['invalid'][number][] = [];
  let comments: string[] = [];
  for (const [index, written] of source.split(/\r\n?|\n/).entries()) {
    const line = index + 1;
    const text = written.replace(/^[ \t]+/, '');
    if (text.startsWith('#')) {
      comments.push(text.slice(1).trimEnd());
      continue;
    }
    const [, name, value] = SETTING.exec(text) ?? [];
    const [, times, rest] = JOB.exec(text) ?? [];
    if (name !== undefined) settings.push({ line, name: unquoted(name), value: unquoted(value!.trimEnd()) });
    else if (times !== undefined) jobs.push({ line, times, rest: rest!, comments });
    else if (text.trim() !== '') invalid.push({ line, text });
    comments = [];
  }
  return { settings, jobs, invalid };
}

function unquoted(text: string): string {
  return /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text;
}

/** Splits the user column off a job in a system crontab. Undefined if the job has no such column. */
export function splitUser(rest: string): { readonly user: string; readonly rest: string } | undefined {
  const [, user, after] = /^([A-Za-z_][\w.-]{0,31})[ \t]+([^ \t].*)$/s.exec(rest) ?? [];
  return user === undefined ? undefined : { user, rest: after! };
}

/**
 * The first unescaped `%` ends the command. The rest is its standard input, in which each further `%` is a line feed.
 * Like the cron of Debian and FreeBSD, this also reduces `\\` to `\` in the command.
 */
export function splitInput(text: string): { readonly command: string; readonly stdin: string } {
  const [written] = /^(?:\\.?|[^\\%])*/s.exec(text)!;
  const input = text.slice(written.length + 1).replace(/\\?%/g, (percent) => (percent === '%' ? '\n' : '%'));
  return {
    command: written.replace(/\\([\\%])/g, '$1'),
    stdin: input === '' || input.endsWith('\n') ? input : `${input}\n`,
  };
}

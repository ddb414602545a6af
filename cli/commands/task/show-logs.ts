import { setTimeout as sleep } from 'node:timers/promises';
import { isFullTaskId } from '../../../scheduler/model/index.js';
import { LOG_LIMITS, type LogLine, type LogPage, type LogQuery } from '../../../service/run-logs/lines.js';
import { logPages } from '../../../service/run-logs/pages.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { formatCount, type Output } from '../../../terminal/output.js';
import { printable } from '../../../terminal/terminal-text.js';
import type { TaskFlags } from '../../client/flags.js';
import { REFUSED, withNode, type NodeClient, type Result } from '../../client/with-node.js';

export interface LogsFlags extends TaskFlags {
  readonly follow?: true;
  readonly attempt?: number;
  readonly tail?: number;
  readonly timestamps?: true;
}

/** Returns the exit code. `id` is a run id, or a task id that stands for the task's latest run. */
export async function showLogs(id: string, flags: LogsFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const executionId = isFullTaskId(id) ? await latestRunOf(client, id) : id;
    if (executionId !== id) output.note(`the latest run of ${id} is ${executionId}`);
    if (flags.follow === true && 'isPatient' in client) client.isPatient = true;
    const read = async (query: LogQuery): Promise<LogPage | null> =>
      ((await client.ask({ verb: 'logs', ...query })) as Result<'logs'>).page;
    const query = { executionId, attempt: flags.attempt, tail: flags.tail, limit: LOG_LIMITS.pageLines };
    const printer = new LogPrinter(output, executionId, flags);
    let isFound = false;
    for await (const page of logPages(read, query, flags.follow && sleep)) {
      isFound = true;
      printer.print(page);
    }
    if (isFound) printer.end();
    else output.note(`no run with the id ${id}. Use "orrery task list" to see the run ids.`);
    return isFound ? EXIT.fine : REFUSED;
  });
}

/** Prefers a run that is running. Returns the task id if no run has started. */
async function latestRunOf(client: NodeClient, task: string): Promise<string> {
  const { open, done } = (await client.ask({ verb: 'list', task, limit: 100 })) as Result<'listed'>;
  const started = [...open, ...done].find((run) => run.task.id === task && run.attempt > 0);
  return started?.executionId ?? task;
}

/** Prints the lines to stdout, and says on stderr where another attempt starts. */
class LogPrinter {
  #last: LogLine | undefined;
  readonly #unreachable = new Set<string>();

  constructor(
    private readonly output: Output,
    private readonly runId: string,
    private readonly flags: LogsFlags,
  ) {}

  print({ lines, unreachable }: LogPage): void {
    for (const member of unreachable.filter((name) => !this.#unreachable.has(name))) {
      this.#unreachable.add(member);
      this.output.note(`warning: the logs on ${member} could not be read, so lines may be missing`);
    }
    for (const line of lines) {
      if (this.flags.json === true) this.output.print(JSON.stringify(line));
      else this.#printLine(line);
      this.#last = line;
    }
  }

  end(): void {
    if (this.#last === undefined) this.output.note(`${this.runId} has no output`);
    else if (this.#last.isPartial === true && this.flags.json !== true) this.output.print('');
  }

  #printLine(line: LogLine): void {
    const { executionId, attempt, stream, omittedBefore = 0 } = line;
    const last = this.#last;
    const isSameAttempt = executionId === (last?.executionId ?? this.runId) && attempt === (last?.attempt ?? 1);
    const continues = last?.isPartial === true && isSameAttempt && stream === last.stream && omittedBefore === 0;
    if (last?.isPartial === true && !continues) this.output.print('');
    if (!isSameAttempt) {
      const step = executionId === this.runId ? '' : `step ${executionId.slice(this.runId.length + 1)}, `;
      this.output.note(this.output.colours.dim(`--- ${step}attempt ${attempt} ---`));
    }
    if (omittedBefore > 0) this.output.print(`[${formatCount(omittedBefore, 'line')} omitted]`);
    const text = continues ? line.text : this.#prefixOf(line) + line.text;
    if (line.isPartial === true) process.stdout.write(printable(text));
    else this.output.print(text);
  }

  #prefixOf({ atMs, stream }: LogLine): string {
    const time = this.flags.timestamps === true ? `${new Date(atMs).toISOString()} ` : '';
    return stream === 'debug' || stream === 'warn' || stream === 'error' ? `${time}${stream}: ` : time;
  }
}

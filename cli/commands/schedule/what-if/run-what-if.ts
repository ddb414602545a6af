import { createCalendar } from '../../../../runtime/node/index.js';
import type { TaskDefinition } from '../../../../scheduler/index.js';
import { inNamespace, type RunRecord } from '../../../../scheduler/model/index.js';
import { readConfig } from '../../../../service/config/config.js';
import { membersOf } from '../../../../service/config/topology.js';
import { readDefinitionsFile } from '../../../../service/definitions/definitions-file.js';
import { EXIT, type ExitCode } from '../../../../terminal/exit-code.js';
import { processOutput } from '../../../../terminal/output.js';
import { selectsNode, withDefaultNode } from '../../../client/flags.js';
import { namespaceOfToken, withNode } from '../../../client/with-node.js';
import { UsageError } from '../../../../terminal/usage-error.js';
import { readSchedules } from '../list-schedules.js';
import type { WhatIfFlags } from './flags.js';
import { fetchHistory } from './fetch-history.js';
import { readHistories } from '../../../../testing/simulate/history.js';
import { printWhatIf } from './report.js';
import { runForecast, withLimit, type Variant } from '../../../../testing/simulate/what-if.js';

/** Runs `orrery schedule what-if` and returns the exit code. */
export async function runWhatIf(file: string | undefined, given: WhatIfFlags): Promise<number> {
  const flags = file === undefined ? { ...given, ...withDefaultNode(given) } : given;
  if (file === undefined && !selectsNode(flags)) {
    throw new UsageError("specify a definitions file, or use --config to forecast a node's schedules");
  }
  const calendar = createCalendar();
  const size = sizeOf(flags);
  const defined = file === undefined ? undefined : readDefinitionsFile(file, calendar);
  const changed = flags.with === undefined ? undefined : readDefinitionsFile(flags.with, calendar);
  const saved = flags.history && readHistories(flags.history);
  const printForecast = (
    tasks: readonly TaskDefinition[],
    history: readonly RunRecord[],
    namespace?: string,
    paused: ReadonlySet<string> = new Set(),
  ): ExitCode => {
    const placed = (all: readonly TaskDefinition[]): readonly TaskDefinition[] =>
      all.map((task) => inNamespace(task, namespace)).filter(({ id }) => !paused.has(id));
    const variants = variantsOf({ name: 'today', ...size, tasks: placed(tasks) }, flags, changed && placed(changed));
    const { from: fromMs = Date.now() } = flags;
    const request = { variants, history, deadlinesMs: new Map(flags.deadline), fromMs, untilMs: fromMs + flags.for };
    const document = runForecast(request, calendar);
    const output = processOutput();
    if (flags.json === true) output.print(JSON.stringify(document, null, 2));
    else printWhatIf(output, document);
    return EXIT.fine;
  };
  if (defined !== undefined && (saved !== undefined || !selectsNode(flags))) return printForecast(defined, saved ?? []);
  return withNode(flags, async (client, output) => {
    const current = defined === undefined ? await readSchedules(client) : [];
    const paused = new Set(current.flatMap(({ task, isPaused }) => (isPaused ? task.id : [])));
    if (paused.size > 0) output.note(`skipping paused schedules: ${[...paused].join(', ')}`);
    const tasks = defined ?? current.map(({ task }) => task);
    return printForecast(tasks, saved ?? (await fetchHistory(client)), await namespaceOfToken(client), paused);
  });
}

function sizeOf(flags: WhatIfFlags): Pick<Variant, 'workers' | 'slots'> {
  const config = flags.config === undefined ? undefined : readConfig(flags.config);
  const { workers = config && membersOf(config).length, slots = config?.slots } = flags;
  if (workers !== undefined && slots !== undefined) return { workers, slots };
  throw new UsageError(
    'specify the current cluster size with --workers and --slots, or with the --config of one of its nodes',
  );
}

function variantsOf(today: Variant, flags: WhatIfFlags, tasks = today.tasks): readonly Variant[] {
  if ((flags.with ?? flags.withWorkers ?? flags.withSlots ?? flags.withLimit) === undefined) return [today];
  const { withWorkers: workers = today.workers, withSlots: slots = today.slots, withLimit: limits = [] } = flags;
  const limited = limits.reduce((changed, limit) => withLimit(changed, limit, '--with-limit'), tasks);
  return [today, { name: 'what if', workers, slots, tasks: limited }];
}

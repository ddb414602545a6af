import { z } from 'zod';
import { assert } from '../../../runtime/assert.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Calendar } from '../../../runtime/ports.js';
import type { KnownSchedule } from '../../../scheduler/requests/index.js';
import { readDefinitions } from '../../../scheduler/task-files/index.js';
import {
  idleReasonOf,
  isIn,
  LIMITS,
  namespaceOf,
  qualified,
  type TaskDefinition,
} from '../../../scheduler/model/index.js';
import { interpretFile, valueOf } from '../../../service/parsing/source-text.js';
import { FileFaultsError } from '../../../service/parsing/yaml-text.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { processOutput } from '../../../terminal/output.js';
import { selectsNode, withDefaultNode, type NodeFlags } from '../../client/flags.js';
import { asTasksOf } from '../../client/namespaced-tasks.js';
import { namespaceOfToken, withNode } from '../../client/with-node.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { readSchedules } from './list-schedules.js';
import { previewOf, type Preview } from './preview.js';
import { printMissing, printPreview } from './print-preview.js';
import { TICKS_SHOWN } from '../../../testing/simulate/limits.js';

export interface PreviewFlags extends NodeFlags {
  readonly against?: string;
  readonly task?: string;
  readonly namespace?: string;
  readonly from?: number;
  readonly count: number;
  readonly json?: true;
}

const previewDocument: z.ZodType<Preview> = z.strictObject({
  zoneData: z.string().max(40),
  from: z.iso.datetime(),
  count: z.int().min(1).max(TICKS_SHOWN.max),
  schedules: z.array(
    z.strictObject({
      task: z.string(),
      when: z.string(),
      timeZone: z.string(),
      ticks: z.array(z.iso.datetime()).max(TICKS_SHOWN.max),
    }),
  ),
});

/** The schedules of a running cluster. */
interface ClusterSchedules {
  readonly schedules: readonly KnownSchedule[];
  readonly namespace: string | undefined;
}

/** The contents of the `--against` file. */
type AgainstFile =
  | { readonly kind: 'definitions'; readonly tasks: readonly TaskDefinition[] }
  | { readonly kind: 'saved-preview'; readonly preview: Preview };

/**
 * Shows the next ticks of the schedules in `file`, or of the cluster's schedules if there is no file.
 *
 * If there is a baseline, it shows how the ticks differ from it. The baseline is the `--against` file. Without that
 * flag, a file is compared with the cluster, if the flags select a node.
 */
export async function previewSchedules(file: string | undefined, flags: PreviewFlags): Promise<number> {
  const { against: againstPath, json, count, ...nodeFlags } = flags;
  const node = file === undefined ? withDefaultNode(nodeFlags) : nodeFlags;
  if (file === undefined && !selectsNode(node)) {
    throw new UsageError("specify a definitions file, or use --config to preview a node's schedules");
  }
  const calendar = createCalendar();
  const against = againstPath === undefined ? undefined : readAgainstFile(againstPath, calendar);
  const fromMs = flags.from ?? (against?.kind === 'saved-preview' ? Date.parse(against.preview.from) : Date.now());
  const previewTasks = (tasks: readonly TaskDefinition[]): Preview => previewOf(calendar, tasks, fromMs, count);

  const cluster = selectsNode(node) ? await readCluster(node, flags.namespace) : undefined;
  const namespace = cluster?.namespace ?? flags.namespace;
  const clusterSchedules = cluster?.schedules ?? [];
  const clusterTasks = clusterSchedules.map(({ task }) => task);
  const fileTasks =
    file === undefined ? undefined : asTasksOf(namespace, readDefinitionsFile(file, calendar, { mayBeEmpty: true }));

  let baseline: Preview | undefined;
  if (against?.kind === 'saved-preview') baseline = asPreviewOf(namespace, against.preview);
  else if (against?.kind === 'definitions') baseline = previewTasks(asTasksOf(namespace, against.tasks));
  else if (fileTasks !== undefined && cluster !== undefined) baseline = previewTasks(clusterTasks);

  const selectedId = flags.task && qualified(namespace ?? '', flags.task);
  const isSelected = ({ id }: TaskDefinition): boolean => selectedId === undefined || id === selectedId;
  const tasks = (fileTasks ?? clusterTasks).filter(isSelected);
  const preview = previewTasks(tasks);
  if (selectedId !== undefined && preview.schedules.length === 0)
    throw new UsageError(`no schedule named ${selectedId}`);

  const output = processOutput();
  if (json === true) output.print(JSON.stringify({ ...preview, before: baseline }, null, 2));
  else {
    printPreview(output, preview, baseline);
    if (baseline !== undefined && selectedId === undefined)
      printMissing(output, preview, baseline, against === undefined ? clusterSchedules : []);
  }
  for (const { task, isPaused } of clusterSchedules) {
    if (isPaused && isSelected(task))
      output.note(`${task.id} is paused, so its ticks will not run until it is resumed`);
  }
  for (const { id, schedule } of tasks) {
    const reason = idleReasonOf(schedule);
    if (reason !== undefined) output.note(`${id} is ${reason}, so it runs only with "orrery schedule run ${id}"`);
  }
  return EXIT.fine;
}

/**
 * Reads the schedules of the given namespace, which defaults to the namespace of the access token. If neither is set,
 * reads all schedules.
 */
async function readCluster(node: NodeFlags, givenNamespace: string | undefined): Promise<ClusterSchedules> {
  let cluster: ClusterSchedules | undefined;
  await withNode(node, async (client) => {
    const namespace = givenNamespace ?? (await namespaceOfToken(client));
    cluster = { schedules: await readSchedules(client, namespace), namespace };
    return EXIT.fine;
  });
  if (cluster === undefined) throw new UsageError('could not read the schedules from the node. Try again.');
  return cluster;
}

/** Reads the `--against` file, which contains either definitions or saved `--json` output. */
function readAgainstFile(file: string, calendar: Calendar): AgainstFile {
  return interpretFile(file, LIMITS.fileBytes, (source): AgainstFile => {
    if (source.kind === 'map' && source.entries.some(({ key }) => key === 'zoneData')) {
      const { before: _, ...document } = valueOf(file, source) as { readonly before?: unknown };
      const read = previewDocument.safeParse(document);
      if (read.success) return { kind: 'saved-preview', preview: read.data };
      const [issue] = read.error.issues;
      assert(issue !== undefined, 'a failed parse has an issue');
      throw new UsageError(`${file}: ${issue.path.join('.')}: ${issue.message}. Regenerate the file with --json.`);
    }
    const { tasks, faults } = readDefinitions(file, source, calendar);
    if (faults.length > 0) throw new FileFaultsError(faults);
    return { kind: 'definitions', tasks };
  });
}

/**
 * Adapts a saved preview (from `--against`) to the selected namespace. If the preview has schedules in that namespace,
 * only those are kept. Otherwise the preview is assumed to have no namespace, and its task ids get the namespace as a
 * prefix.
 */
function asPreviewOf(namespace: string | undefined, saved: Preview): Preview {
  if (namespace === undefined) return saved;
  const own = saved.schedules.filter(({ task }) => isIn(namespace, task));
  if (own.length > 0) return { ...saved, schedules: own };
  const ofFile = saved.schedules.filter(({ task }) => namespaceOf(task) === '');
  return { ...saved, schedules: ofFile.map((one) => ({ ...one, task: qualified(namespace, one.task) })) };
}

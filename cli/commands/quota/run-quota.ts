import { formatDuration } from '../../../runtime/parsing/duration.js';
import type { Quota } from '../../../scheduler/index.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { renderTable, printTable, type Output } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { REFUSED, withNode, type NodeClient, type Result } from '../../client/with-node.js';
import { UsageError } from '../../../terminal/usage-error.js';

export interface QuotaFlags extends TaskFlags {
  readonly atOnce?: number;
  readonly starts?: number;
  /** The period of the rate limit, in milliseconds. */
  readonly per?: number;
  readonly open?: number;
  readonly weight?: number;
}

const HEADS = Object.freeze(['NAMESPACE', 'CONCURRENCY', 'STARTS', 'MAX OPEN']);

function quotaOf({ atOnce, starts, per: perMs, open, weight }: QuotaFlags): Quota {
  if ((starts === undefined) !== (perMs === undefined))
    throw new UsageError('--starts and --per must be used together');
  const given = Object.entries({ atOnce, starts, perMs, open, weight }).filter(([, value]) => value !== undefined);
  if (given.length === 0)
    throw new UsageError(
      'specify --at-once, --starts, --open or --weight. To remove a quota, use "orrery quota remove".',
    );
  return Object.fromEntries(given);
}

export function setQuota(namespace: string, flags: QuotaFlags): Promise<ExitCode> {
  const quota = quotaOf(flags);
  return withNode(flags, (client, output) => applyQuota(client, output, namespace, quota, flags));
}

export function removeQuota(namespace: string, flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const { quotas } = (await client.ask({ verb: 'quotas', namespace })) as Result<'quotas'>;
    if (quotas.length === 0)
      output.note(`${namespace} had no quota. Run "orrery quota list" to see the namespaces that have one.`);
    return applyQuota(client, output, namespace, {}, flags);
  });
}

async function applyQuota(
  client: NodeClient,
  output: Output,
  namespace: string,
  quota: Quota,
  { json }: TaskFlags,
): Promise<ExitCode> {
  const result = await client.ask({ verb: 'set-quota', namespace, quota });
  if (json === true) output.print(JSON.stringify(result, null, 2));
  else if (result.type === 'rejected') output.note(`the quota of ${namespace} was not changed: ${result.reason}`);
  else printTable(output, [...HEADS, 'WEIGHT'], [[...rowOf(namespace, quota), String(quota.weight ?? 1)]]);
  return result.type === 'quota-set' ? EXIT.fine : REFUSED;
}

export function listQuotas(flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const all: Result<'quotas'>['quotas'][number][] = [];
    let after: string | undefined;
    do {
      const { quotas, next } = (await client.ask({ verb: 'quotas', after })) as Result<'quotas'>;
      all.push(...quotas);
      after = next;
    } while (after !== undefined);
    const rows = all.map(({ namespace, quota, openNow }) => [
      ...rowOf(namespace, quota),
      String(openNow),
      String(quota.weight ?? 1),
    ]);
    output.print(
      flags.json === true ? JSON.stringify(all, null, 2) : renderTable(output, [...HEADS, 'OPEN NOW', 'WEIGHT'], rows),
    );
    return EXIT.fine;
  });
}

function rowOf(namespace: string, { atOnce, starts, perMs, open }: Quota): readonly string[] {
  const rate = perMs === undefined ? undefined : `${starts} in ${formatDuration(perMs)}`;
  return [namespace, ...[atOnce, rate, open].map((bound) => String(bound ?? 'unlimited'))];
}

import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import type { EtcdClient } from './client.js';

const TIMEOUT_MS = 2_000;
const METRICS_LENGTH_MAX = 4 * 1024 * 1024;

/** The size of the keys and their history, without the file's free pages. Undefined if etcd does not report it. */
export async function readBytesInUse(client: EtcdClient): Promise<number | undefined> {
  try {
    const status = await client.ask(({ maintenance }) => maintenance.status({ deadline: Date.now() + TIMEOUT_MS }));
    return ifPositive(status.dbSizeInUse);
  } catch {
    // The user may lack the permission. The metrics need no login.
    return readGauge(client, 'etcd_mvcc_db_total_size_in_use_in_bytes');
  }
}

/** etcd 3.4 reports its quota only as a metric. Undefined if the quota is disabled or cannot be read. */
export function readQuotaBytes(client: EtcdClient): Promise<number | undefined> {
  return readGauge(client, 'etcd_server_quota_backend_bytes');
}

async function readGauge(client: EtcdClient, name: string): Promise<number | undefined> {
  const metrics = await readMetrics(client).catch(() => '');
  return ifPositive(new RegExp(`^${name} (\\S+)\n`, 'm').exec(metrics)?.[1]);
}

async function readMetrics({ endpoint, options: { tls } }: EtcdClient): Promise<string> {
  const [get, scheme] = tls === undefined ? [getHttp, 'http'] : [getHttps, 'https'];
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = { ...tls, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
    get(`${scheme}://${endpoint}/metrics`, options, resolve).on('error', reject);
  });
  let metrics = '';
  for await (const chunk of response.setEncoding('utf8')) {
    metrics += chunk as string;
    if (metrics.length > METRICS_LENGTH_MAX) break;
  }
  return metrics;
}

function ifPositive(digits: string | undefined): number | undefined {
  const count = Number(digits);
  return Number.isSafeInteger(count) && count > 0 ? count : undefined;
}

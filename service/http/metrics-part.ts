import { DEFAULT_MAX_METRIC_TASKS } from '../config/defaults.js';
import { plainText, type Route } from './route.js';
import type { NodePart } from '../lifecycle/node-part.js';
import {
  archiveMetrics,
  certificateMetrics,
  diskMetrics,
  nodeMetrics,
  type CertificateInUse,
} from '../metrics/node-metrics.js';
import { loadPrometheus, ScrapedMetrics } from '../metrics/scraped-metrics.js';
import { raftMetrics } from '../metrics/raft-metrics.js';
import { schedulerMetrics } from '../metrics/scheduler-metrics.js';
import { resultMetrics, type ResultSources } from '../metrics/result-metrics.js';
import { archiveOf } from '../client/node-archive.js';
import { SchedulerClient } from '../client/scheduler-client.js';
import { allSchedules } from '../definitions/declared-schedules.js';

/** Collects Prometheus metrics and serves them at /metrics. The route returns 501 if prom-client is missing. */
export function metricsPart(
  findOutage: () => string | undefined,
  dataDirectory: string,
  certificates: readonly CertificateInUse[] = [],
  maxTasks = DEFAULT_MAX_METRIC_TASKS,
): { readonly part: NodePart; readonly route: Route } {
  const route = { path: '/metrics', purpose: 'read' } as const;
  const library = loadPrometheus();
  if (typeof library === 'string') return { part: {}, route: { ...route, respond: () => plainText(501, library) } };
  const register = new library.Registry();
  library.collectDefaultMetrics({ register });
  const metrics = new ScrapedMetrics(library, register);
  certificateMetrics(metrics, certificates);
  diskMetrics(metrics, dataDirectory);
  const raft = raftMetrics(metrics);
  const scheduler = schedulerMetrics(metrics, maxTasks);
  let client: SchedulerClient | undefined;
  return {
    part: {
      observed(record) {
        if (record.observation.type.startsWith('raft-')) raft(record);
        else scheduler(record);
      },
      started(node) {
        nodeMetrics(metrics, node, findOutage);
        archiveMetrics(metrics, archiveOf(node));
        const sources: ResultSources = {
          schedules: () => allSchedules((request) => (client ??= new SchedulerClient(node, findOutage)).ask(request)),
          lastSuccesses: async (limit) => archiveOf(node)?.lastSuccesses(limit),
        };
        resultMetrics(metrics, sources, maxTasks);
      },
      close: async () => client?.close(),
    },
    route: {
      ...route,
      respond: async () => ({ status: 200, type: register.contentType, body: await register.metrics() }),
    },
  };
}

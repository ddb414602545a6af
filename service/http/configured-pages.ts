import { assert } from '../../runtime/assert.js';
import type { RunningNode } from '../../runtime/node/index.js';
import type { CertificateInUse } from '../metrics/certificate-metrics.js';
import { metricsPart } from '../metrics/metrics-part.js';
import type { NodeConfig } from '../node/config.js';
import type { Log } from '../node/log.js';
import type { NodeStatus } from '../node/node-status.js';
import type { NodePart } from '../node/part.js';
import { SchedulerClient } from '../scheduler/scheduler-client.js';
import { changingRoutes } from './api/changing-routes.js';
import { nodeOverview, type NodeOverview } from './api/node-overview.js';
import { openApiRoute } from './api/openapi.js';
import { readingRoutes } from './api/reading-routes.js';
import { CertificateFiles } from '../certificates/certificate-files.js';
import { healthRoutes } from './health.js';
import { httpPart } from './http-part.js';
import { pageFiles } from './page-files.js';
import { readToken } from './token.js';

/** What a node serves by HTTP, where its configuration wants that. Throws NodeSetupError where its token cannot be used. */
export function configuredPages(
  config: NodeConfig,
  status: () => NodeStatus,
  findOutage: () => string | undefined,
  log: Log,
  peerCertificates: CertificateInUse | undefined,
): readonly NodePart[] {
  if (config.http === undefined) return [];
  const { listen, tokenFile, changes, tls } = config.http;
  const certificates = tls === undefined ? undefined : new CertificateFiles('http.tls', tls, log);
  const inUse = [peerCertificates, certificates].filter((files) => files !== undefined);
  const metrics = metricsPart(findOutage, inUse);
  const scheduler = schedulerAccess(findOutage);
  const mayChange = changes || tokenFile !== undefined;
  const overview = async (): Promise<NodeOverview & { readonly mayChange: boolean }> => ({
    ...(await nodeOverview(config, scheduler.node(), status())),
    mayChange,
  });
  const api = [...readingRoutes({ client: scheduler.client, overview }), ...changingRoutes(scheduler.client)];
  const routes = [...pageFiles(), ...healthRoutes(findOutage), metrics.route, ...api, openApiRoute(api)];
  const rules = { host: listen.host, changes, ...(tokenFile === undefined ? {} : { token: readToken(tokenFile) }) };
  return [metrics.part, scheduler.part, httpPart(listen.port, rules, routes, log, certificates)];
}

/** What the pages ask, from the start of the node on. */
function schedulerAccess(findOutage: () => string | undefined): {
  readonly part: NodePart;
  node(): RunningNode;
  client(): SchedulerClient;
} {
  let running: { readonly node: RunningNode; readonly client: SchedulerClient } | undefined;
  const access = (): NonNullable<typeof running> => {
    assert(running !== undefined, 'pages are served once the node has started');
    return running;
  };
  return {
    part: {
      started(node) {
        running = { node, client: new SchedulerClient(node, findOutage) };
      },
      async close() {
        running?.client.close();
      },
    },
    node: () => access().node,
    client: () => access().client,
  };
}

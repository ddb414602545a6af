import { assert } from '../../runtime/assert.js';
import { CertificateFiles } from '../certificates/certificate-files.js';
import { grpcPart } from '../grpc/grpc-part.js';
import { protoRoute } from '../grpc/proto-file.js';
import type { CertificateInUse } from '../metrics/node-metrics.js';
import { metricsPart } from '../http/metrics-part.js';
import type { NodeConfig } from '../config/config.js';
import type { Log } from '../log/log.js';
import type { NodeStatus } from '../status/node-status.js';
import type { FindOutage, NodePart } from '../lifecycle/node-part.js';
import { ControlVerbs } from '../control/control-verbs.js';
import type { SchedulerClient } from '../client/scheduler-client.js';
import { isMember } from '../config/topology.js';
import { ClusterTokens } from '../http/access/cluster-tokens.js';
import { Gate } from '../http/access/gate.js';
import { Tokens } from '../http/access/tokens.js';
import { writeRoutes } from '../http/api/write-routes.js';
import { backupRoute, memberRoutes } from '../http/api/cluster-routes.js';
import type { DescribedRoute } from '../http/api/described-route.js';
import { durableRoutes } from '../http/api/durable-routes.js';
import { logRoutes, workerLogsRoute } from '../http/api/log-routes.js';
import { historyRoutes } from '../http/api/history-routes.js';
import { nodeOverview } from '../http/api/node-overview.js';
import { openApiRoute } from '../http/api/openapi.js';
import { heldBackRoute, readRoutes } from '../http/api/read-routes.js';
import { rolloutRoutes } from '../http/api/rollout-routes.js';
import { scheduleReadRoutes } from '../http/api/schedule-routes.js';
import { serviceRoutes } from '../http/api/service-routes.js';
import type { Peers } from '../archive/peers.js';
import { changesPart } from '../http/changes/change-feed.js';
import { controlRoutes } from '../http/control-routes.js';
import { DefinitionsReader } from '../http/definitions/definitions-reader.js';
import { healthRoutes } from '../http/health-routes.js';
import { httpPart } from '../http/http-part.js';
import type { Site } from '../http/listener.js';
import { dashboardRoutes } from '../http/dashboard/files.js';
import { bulkRoutes } from '../http/dashboard/bulk-routes.js';
import { QueueDepthPart } from '../http/dashboard/queue-depth.js';
import { runRoute } from '../http/dashboard/run-route.js';
import { breakersRoute, callerRoute } from '../http/dashboard/status-routes.js';
import { ProducerPart } from '../http/remote/producer-part.js';
import { WorkerPart } from '../http/remote/worker-part.js';
import type { Route } from '../http/route.js';
import { pauseRoutes } from '../http/api/pause-routes.js';
import { routingRoutes } from '../http/api/routing-routes.js';

interface NodeCondition {
  readonly status: () => NodeStatus;
  readonly findOutage: FindOutage;
  /** The servers start before the other components, so they already serve requests while this is true. */
  readonly isStarting: () => boolean;
}

/** The node's HTTP and gRPC servers, if configured. Throws NodeSetupError if the tokens or certificate are unusable. */
export function apiServerParts(
  config: NodeConfig,
  { status, findOutage, isStarting }: NodeCondition,
  log: Log,
  peerCertificates: CertificateInUse | undefined,
  peers: Peers | undefined,
): readonly NodePart[] {
  if (config.http === undefined) return [];
  const { listen, tls, grpcPort } = config.http;
  const hasNamedClients = config.http.tokens !== undefined || config.http.requireToken === true;
  const tokens = hasNamedClients || config.http.tokenFile !== undefined ? new Tokens(config.http, log) : undefined;
  const shared = tokens && isMember(config) ? [new ClusterTokens(tokens, config.dataDirectory, log)] : [];
  const access = { host: listen.host, tokens, clusterTokens: shared[0], hasNamedClients, findOutage };
  const gate = new Gate({ ...config.http, ...access }, log);
  const siteAt = (port: number): Site => {
    return { host: listen.host, port, gate, log, certificates: tls && new CertificateFiles('http.tls', tls, log) };
  };
  const site = siteAt(listen.port);
  const inUse = [peerCertificates, site.certificates].filter((files) => files !== undefined);
  const metrics = metricsPart(findOutage, config.dataDirectory, inUse, config.http.maxMetricTasks);
  let running: ControlVerbs | undefined;
  const verbsPart: NodePart = {
    started: (node) => void (running = new ControlVerbs(node, status, findOutage, config.dataDirectory)),
    close: async () => running?.close(),
  };
  const verbs = (): ControlVerbs => {
    assert(running !== undefined, 'routes are served only after the node has started');
    return running;
  };
  const changes = changesPart(verbs);
  const producers = new ProducerPart(verbs, findOutage, log, gate.messageRate);
  const workers = new WorkerPart(tokens, findOutage, log);
  if (peers !== undefined) workers.owners.shareWith(peers);
  const remote = [producers.route, workers.route, workerLogsRoute(verbs, workers.owners)];
  const definitions = new DefinitionsReader();
  const depth = new QueueDepthPart();
  const api = [...apiRoutes(config, verbs, definitions), changes.route, depth.route];
  const routes: readonly Route[] = [
    ...dashboardRoutes(),
    ...healthRoutes(() => findOutage() ?? (isStarting() ? 'the node is starting' : undefined)),
    { ...metrics.route, role: 'monitor' },
    ...api,
    ...remote,
    openApiRoute([...api, ...remote]),
    protoRoute(api),
    ...controlRoutes(verbs),
  ];
  const grpc = grpcPort === undefined ? [] : [grpcPart(siteAt(grpcPort), api)];
  // The change feed and the parser thread are closed after the servers, so that a late request cannot restart either of
  // them.
  return [
    metrics.part,
    verbsPart,
    ...shared,
    depth,
    producers,
    workers,
    httpPart(site, routes),
    ...grpc,
    changes.part,
    definitions,
  ];
}

/** These routes are served over HTTP and gRPC, and appear in the OpenAPI document and the proto file. */
function apiRoutes(
  config: NodeConfig,
  verbs: () => ControlVerbs,
  definitions: DefinitionsReader,
): readonly DescribedRoute[] {
  const client = (): SchedulerClient => verbs().scheduler;
  return [
    ...readRoutes(client, (namesRuns) => nodeOverview(config, verbs().node, verbs().status(), namesRuns)),
    heldBackRoute(verbs),
    ...logRoutes(verbs),
    ...durableRoutes(client, definitions),
    ...historyRoutes(verbs),
    ...scheduleReadRoutes(verbs, definitions),
    ...writeRoutes(client, definitions),
    ...bulkRoutes(client),
    runRoute(client),
    callerRoute(config.cluster),
    breakersRoute(verbs),
    ...rolloutRoutes(client),
    ...serviceRoutes(client),
    ...routingRoutes(client),
    ...pauseRoutes(client),
    ...memberRoutes(verbs),
    backupRoute(verbs, config.dataDirectory),
  ];
}

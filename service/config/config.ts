import { statSync, type Stats } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { z } from 'zod';
import { findNotPlain } from '../../runtime/schema/data.js';
import { isNodeId } from '../../runtime/actor/address.js';
import { findInsecurity } from '../../runtime/node/transport/security.js';
import type { SourceNode } from '../../scheduler/task-files/index.js';
import { issueMessage, unknownFieldMessage } from '../parsing/issue-message.js';
import { mayHoldSecret, quoted } from '../parsing/secrets.js';
import { keyFile } from './key-file.js';
import { interpretFile, positionOf, valueOf, type Path } from '../parsing/source-text.js';
import { FileFaultsError } from '../parsing/yaml-text.js';
import { archiveSchema } from './archive-config.js';
import { findDataIn } from './data-folders.js';
import { healingSchema } from './healing-config.js';
import { recordingSchema } from './recording-config.js';
import { scalingSchema } from './scaling-config.js';
import { optionalExecutors, withAbsoluteExecutors } from './executors-config.js';
import { validateCoordinatorOptions, type ConfigError } from './coordinator-options.js';
import { endpoint } from './endpoint.js';
import { ENDPOINT_FORM } from './endpoint-text.js';
import { ENVIRONMENT } from './environment-source.js';
import { EnvironmentSettings } from './environment.js';
import { httpServerSchema } from './http-config.js';
import { isMember, MEMBERS_FILE, membersOf } from './topology.js';
import { prefetchSchema, routingSchema, validateWorkerConfig } from './worker-config.js';
import { DEFAULT_ABORT_GRACE_MS, MAX_CONFIG_BYTES } from './defaults.js';
import { OLDEST_VERSION } from '../../scheduler/model/index.js';

const nodeId = z.string().refine(isNodeId, {
  error: ({ input }) =>
    `${JSON.stringify(input)} is not a valid node name; use up to 64 letters, digits, ".", "_" or "-", starting with a letter or digit`,
});

const milliseconds = z.int().min(1).max(3_600_000);

const variableName = z.string().refine((name) => /^[A-Za-z_][A-Za-z0-9_]*$/.test(name), {
  error: ({ input }) =>
    `${JSON.stringify(input)} is not a valid variable name; use letters, digits and "_", starting with a letter or "_"`,
});

const shellSchema = z.strictObject({
  /** Whether tasks may run shell commands. Off by default, because the commands run with all the node's privileges. */
  enabled: z.boolean().default(false),
  directory: z.string().optional(),
  /** Environment variables for every command, in addition to Orrery's own and the inherited ones. */
  environment: z.record(variableName, z.string()).default({}),
  inherit: z.array(z.string()).default(['PATH', 'HOME', 'LANG', 'TZ', 'TMPDIR']),
  maxOutputBytes: z.int().min(0).max(65_536).default(4096),
  killGraceMs: milliseconds.default(1000),
});

/**
 * Retention of finished runs. Use the same values on all nodes, because any node may do the cleanup. The first three
 * limits also bound the archive if they are set, so their defaults are in `history-limits.ts`.
 */
const historySchema = z.strictObject({
  hours: z.int().min(1).max(8760).optional(),
  count: z.int().min(100).max(1_000_000).optional(),
  /** The limit on the total size of the finished runs, estimated at two bytes per character. */
  megabytes: z.int().min(1).max(10_000).optional(),
  /** How many days to remember a finished run's deduplication key, even if the run itself is deleted. */
  dedupeKeyDays: z.int().min(1).max(3650).default(30),
});

const limitsSchema = z.strictObject({
  maxFrameBytes: z.int().min(65_536).max(268_435_456).optional(),
  maxQueuedMessages: z.int().min(16).max(1_000_000).optional(),
  maxQueuedBytes: z.int().min(65_536).max(1_073_741_824).optional(),
  maxIncomingConnections: z.int().min(1).max(10_000).optional(),
  handshakeMs: milliseconds.optional(),
  keepAliveMs: milliseconds.optional(),
  minBackoffMs: milliseconds.optional(),
  maxBackoffMs: milliseconds.optional(),
});

const tlsSchema = z.strictObject({ ca: z.string(), cert: z.string(), key: keyFile });

const etcdSchema = z.strictObject({
  /** The members of one etcd cluster. Any available member is used. */
  endpoints: z.array(endpoint).min(1).max(64),
  /** The prefix of all this cluster's keys. Default: `orrery/CLUSTER/`. */
  prefix: z.string().min(1).max(200).optional(),
  user: z.string().min(1).max(200).optional(),
  /** The first line of this file is the user's password. */
  passwordFile: z.string().optional(),
  tls: z.strictObject({ ca: z.string(), cert: z.string().optional(), key: keyFile.optional() }).optional(),
});

/** Suggests the intended origin for an address that has a path or lacks a scheme. */
function originIn(text: string): string {
  const address = /^\w+:\/\//.test(text) ? text : `http://${text}`;
  const { protocol = '', origin = '' } = URL.canParse(address) ? new URL(address) : {};
  return /^https?:$/.test(protocol) && !origin.includes('*') ? origin : 'https://api.example.org';
}

/** An origin that HTTP tasks may call, such as `https://api.example.org`, or `*` for any. */
const origin = z
  .string()
  .refine((text) => text === '*' || (/^https?:\/\/[^\s/?#@*]+$/.test(text) && URL.canParse(text)), {
    error: ({ input }) => `${quoted(input)} is not an origin; write it as ${originIn(String(input))}, or "*" for all`,
  });

const httpSchema = z.strictObject({
  /** The origins that tasks may call. Default: none, so submitters cannot reach arbitrary hosts via the node. */
  allow: z.array(origin).max(1000).default([]),
  /** Whether to use HTTP_PROXY, HTTPS_PROXY and NO_PROXY. Default false. */
  useEnvProxy: z.boolean().optional(),
  maxOutputBytes: z.int().min(0).max(65_536).default(4096),
});

const executorsSchema = z.strictObject({
  shell: shellSchema.prefault({}),
  http: httpSchema.prefault({}),
  ...optionalExecutors.shape,
  /** The path of a module. Tasks can call its exported functions. */
  functions: z.string().optional(),
});

/**
 * A file of task definitions. `prune` removes schedules that are missing from this file. It affects only schedules that
 * came from a definitions file.
 */
const tasksSchema = z.preprocess(
  (value) => (typeof value === 'string' ? { file: value } : value),
  z.strictObject({ file: z.string().min(1), prune: z.boolean().default(false) }),
);

export const configSchema = z.strictObject({
  node: nodeId,
  cluster: z.string().min(1).max(200),
  listen: endpoint,
  /** The addresses of the other nodes, by node id. */
  peers: z.record(nodeId, endpoint).default({}),
  /**
   * The nodes that run the scheduler. For `raft`, these are the founding members. Default: this node and all peers that
   * are not listed in `stores`.
   */
  members: z.array(nodeId).min(1).optional(),
  /** The nodes that hold the store of the `lease` coordinator. */
  stores: z.array(nodeId).default([]),
  coordinator: z.enum(['raft', 'lease', 'etcd', 'gossip']),
  /** How the `etcd` coordinator connects to etcd. */
  etcd: etcdSchema.optional(),
  /** Options of the coordinator, such as Raft's `electionTimeoutMs`. */
  coordinatorOptions: z.unknown().optional(),
  dataDirectory: z.string().min(1),
  /** Caps the cluster's data format version, so that an upgrade can be rolled back. One node's cap applies to all. */
  stayAtVersion: z
    .int()
    .refine((version) => version >= OLDEST_VERSION, {
      error: `must be at least ${OLDEST_VERSION}; remove it, and upgrade a cluster below that version with a full stop`,
    })
    .optional(),
  /** The HTTP server. Off by default. */
  http: httpServerSchema.optional(),
  /** Definitions that are submitted once, when the node starts. */
  tasks: tasksSchema.optional(),
  /**
   * If set, the node's event journal also records what happened to each run, so that the journals of a cluster can be
   * checked together. This needs a copy of the scheduler's data on each node. With `synced`, the node sends messages
   * and starts work only after earlier events are on disk, so the journal is complete even after a power failure. Tasks
   * are durable either way.
   */
  journal: z.enum(['synced', 'written']).optional(),
  /** Records all the node's inputs, for `orrery recording`. Implies `journal: written`. */
  recording: recordingSchema.optional(),
  tls: tlsSchema.optional(),
  allowPlaintext: z.boolean().default(false),
  /** The URL of a service that applies side effects with fencing. Tasks receive it as ORRERY_SINK_URL. */
  sink: z.url({ protocol: /^https?$/ }).optional(),
  executors: executorsSchema.prefault({}),
  /** The maximum number of concurrent attempts on this node. */
  slots: z.int().min(1).max(1024).default(8),
  /** How many extra attempts may wait on this node for a slot. Applies only to short attempts. Default 0. */
  prefetch: prefetchSchema,
  ...routingSchema.shape,
  /** How long running attempts may take to finish after SIGTERM. */
  drainSeconds: z.number().min(0).max(86_400).default(5),
  /** How long a timed-out or cancelled attempt has to stop. After that, it no longer counts against slots or limits. */
  abortGraceMs: z.int().min(0).max(3_600_000).default(DEFAULT_ABORT_GRACE_MS),
  scaling: scalingSchema.optional(),
  healing: healingSchema.default([]),
  history: historySchema.prefault({}),
  archive: archiveSchema.optional(),
  limits: limitsSchema.prefault({}),
});

/** A node's configuration. All paths are absolute. */
export type NodeConfig = z.infer<typeof configSchema>;

/** Hints for error messages, for fields whose type alone does not explain the expected value. */
const FORMS: Readonly<Record<string, string>> = {
  '': `at least ${['node', 'cluster', 'listen', 'coordinator', 'dataDirectory'].join(', ')}`,
  node: 'the name of this node, such as n1',
  cluster: 'the name that all nodes of the cluster share, such as shop',
  listen: ENDPOINT_FORM,
  http: `${ENDPOINT_FORM}, or { listen: 127.0.0.1:7200, tokenFile: PATH }`,
  'http.listen': ENDPOINT_FORM,
  tasks: 'the path of a definitions file, or { file: PATH, prune: true }',
  recording: 'true, or a limit such as { megabytes: 256 }',
  peers: 'names of nodes and their addresses, such as { n2: 127.0.0.1:7102 }',
  dataDirectory: 'the folder where this node keeps its data, such as data/n1',
  healing: 'a list of rules such as { when: heapPercent, above: 90, do: restart }',
  archive: 'settings such as { failureDays: 90 }, or { enabled: false }',
  sink: 'an address such as http://127.0.0.1:8080',
  'etcd.endpoints': 'the addresses of its members, such as [127.0.0.1:2379]',
  'tls.ca': 'the path of a PEM file with the CA certificates',
  'tls.cert': "the path of a PEM file with this node's certificate",
  'tls.key': "the path of a PEM file with this node's private key",
};

/** Reads and validates a configuration. Throws FileFaultsError with the file, line and field of every error. */
export function readConfig(file: string): NodeConfig {
  if (file === ENVIRONMENT) {
    const settings = new EnvironmentSettings(configSchema);
    return validateConfig(settings.read(), process.cwd(), (path, message) => settings.errorAt(path, message));
  }
  return interpretFile(file, MAX_CONFIG_BYTES, (root) =>
    validateConfig(valueOf(file, root), dirname(resolve(file)), (path, message) =>
      errorInFile(file, root, path, message),
    ),
  );
}

/** Relative paths start from the folder `base`. */
function validateConfig(values: unknown, base: string, errorAt: ErrorAt): NodeConfig {
  // Error messages quote the invalid value, which `reportInput` provides. A lookup by zod's path would fail for
  // shorthands: with `tasks: FILE`, the path `tasks.file` does not exist.
  const parsed = configSchema.safeParse(values, { reportInput: true, error: knownFieldsOf });
  if (!parsed.success) {
    throw new FileFaultsError(parsed.error.issues.flatMap((issue) => errorsOf(errorAt, issue)));
  }
  const config = withAbsolutePaths(parsed.data, base);
  const checks = [findContradictions, findExposure, findNoDirectory, findCommandsInData, validateWorkerConfig];
  const found = checks.flatMap((check) => check(config));
  if (found.length > 0) throw new FileFaultsError(found.map(({ path, message }) => errorAt(path, message)));
  return config.recording === undefined ? config : { journal: 'written', ...config };
}

/** The configuration of a single-node cluster with its data in `folder`. Throws ZodError if `slots` is out of range. */
export function singleNodeConfig(folder: string, slots: number): NodeConfig {
  const listen = '127.0.0.1:0';
  // A single node can use short timeouts, and has no peer to hand leadership to when its disk is slow.
  const coordinatorOptions = { electionTimeoutMs: { min: 60, max: 90 }, heartbeatMs: 30, checkDisk: false };
  const raft = { coordinator: 'raft', coordinatorOptions };
  const values = { node: 'n1', cluster: 'single', listen, ...raft, dataDirectory: folder, slots };
  return withAbsolutePaths(configSchema.parse(values), process.cwd());
}

/** What replaces a setting of an earlier release. Undefined for any other name. */
export function whyRemoved(setting: string): string | undefined {
  if (setting !== 'history.dedupeKeyCount') return undefined;
  return 'has been removed, because a key stays for dedupeKeyDays however many there are; delete it, and raise coordinatorOptions.maxStateBytes if more keys must fit';
}

type ErrorAt = (path: Path, message: string) => FileFaultsError['faults'][number];

/** A zod error hook that lists the valid names for an unknown field. The final zod issue does not include them. */
function knownFieldsOf({ code, inst }: z.core.$ZodRawIssue): string | undefined {
  return code === 'unrecognized_keys' ? Object.keys((inst as z.ZodObject).shape).join(' ') : undefined;
}

function errorsOf(errorAt: ErrorAt, issue: z.core.$ZodIssue): ReturnType<ErrorAt>[] {
  const path = issue.path.map((part) => (typeof part === 'number' ? part : String(part)));
  const field = path.join('.').replace(/^healing\.[^.]+$/, 'healing');
  if (issue.code === 'unrecognized_keys') {
    const known = issue.message.split(' ');
    return issue.keys.map((key) =>
      errorAt([...path, key], whyRemoved(`${field}.${key}`) ?? unknownFieldMessage(key, known)),
    );
  }
  const form = FORMS[field] ?? (path.length === 2 && path[0] === 'peers' ? ENDPOINT_FORM : undefined);
  return [errorAt(path, issueMessage(issue, { found: issue.input, form, isSecret: mayHoldSecret(field) }))];
}

function errorInFile(file: string, root: SourceNode, path: Path, message: string): ReturnType<ErrorAt> {
  const field = path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${part}`)).join('');
  return { file, ...positionOf(root, path), field: field.replace(/^\./, ''), message };
}

/** Finds non-loopback addresses without TLS. The transport rejects them too, but cannot report a line number. */
export function findExposure({ listen, http, peers, tls, etcd, allowPlaintext }: NodeConfig): ConfigError[] {
  const places: [Path, string, boolean][] = [[['listen'], listen.host, tls !== undefined]];
  for (const [id, { host }] of Object.entries(peers)) places.push([['peers', id], host, tls !== undefined]);
  etcd?.endpoints.forEach(({ host }, n) => places.push([['etcd', 'endpoints', n], host, etcd.tls !== undefined]));
  const faults = places.flatMap(([path, host, isProtected]) => {
    const message = findInsecurity([host], undefined, allowPlaintext || isProtected);
    return message === undefined ? [] : [{ path, message }];
  });
  const isOpen = allowPlaintext || http?.tls !== undefined;
  if (http === undefined || findInsecurity([http.listen.host], undefined, isOpen) === undefined) return faults;
  const message = `${http.listen.host} is not a loopback address, and its traffic would not be encrypted; set "http.tls" (cert, key), listen on 127.0.0.1 or, on a trusted network, set "allowPlaintext: true"`;
  return [...faults, { path: ['http'], message }];
}

/** The data directory need not exist, but neither it nor any of its ancestors may be a file. */
function findNoDirectory({ dataDirectory }: NodeConfig): ConfigError[] {
  for (let place = dataDirectory; ; place = dirname(place)) {
    const found = statOrNothing(place);
    if (found?.isDirectory() === true || place === dirname(place)) return [];
    if (found === undefined) continue;
    const what =
      place === dataDirectory ? 'is not a directory' : `cannot be created, because ${place} is not a directory`;
    return [
      { path: ['dataDirectory'], message: `${dataDirectory} ${what}; choose another path, or move that file away` },
    ];
  }
}

function findCommandsInData(config: NodeConfig): ConfigError[] {
  const { shell, interpreters } = config.executors;
  if (shell.directory === undefined || (!shell.enabled && interpreters === undefined)) return [];
  const message = findDataIn(shell.directory, config);
  return message === undefined ? [] : [{ path: ['executors', 'shell', 'directory'], message }];
}

function statOrNothing(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

function findContradictions(config: NodeConfig): ConfigError[] {
  const { node, coordinator, stores } = config;
  const members = membersOf(config);
  const known = new Set([node, ...Object.keys(config.peers)]);
  const found: ConfigError[] = [];
  const notPlain = findNotPlain(config.coordinatorOptions ?? null, 'it');
  if (notPlain !== undefined) found.push({ path: ['coordinatorOptions'], message: notPlain });
  else found.push(...validateCoordinatorOptions(coordinator, config.coordinatorOptions));
  if (Object.hasOwn(config.peers, node)) {
    found.push({
      path: ['peers', node],
      message: `${node} is this node itself; remove it, since its own address goes in "listen"`,
    });
  }
  for (const list of ['members', 'stores'] as const) {
    if (list === 'members' && mayFoundersBeGone(config)) continue;
    config[list]?.forEach((id, i) => {
      if (!known.has(id)) found.push({ path: [list, i], message: `${id} is neither this node nor under "peers"` });
    });
  }
  if (config.tasks !== undefined && stores.includes(node) && !isMember(config)) {
    const message = `${node} only holds the store; move "tasks" to a member, or list this node under "members"`;
    found.push({ path: ['tasks'], message });
  }
  // With Raft, a node that is not listed in `members` may still join later.
  if (coordinator !== 'raft' && !members.includes(node) && !stores.includes(node)) {
    found.push({ path: ['members'], message: `${node} is neither a member nor a store, so it would do nothing` });
  }
  if (coordinator === 'lease' && stores.length === 0) {
    found.push({
      path: ['stores'],
      message: `the lease coordinator needs a node that holds its store; add "stores: [${[...known].sort().join(', ')}]" or a subset, with the same list on every node`,
    });
  }
  if ((coordinator === 'etcd') !== (config.etcd !== undefined)) {
    const message =
      coordinator === 'etcd'
        ? 'the etcd coordinator needs to know where etcd is; add "etcd: { endpoints: [127.0.0.1:2379] }"'
        : `the ${coordinator} coordinator does not use etcd; remove this field, or set "coordinator: etcd"`;
    found.push({ path: coordinator === 'etcd' ? ['coordinator'] : ['etcd'], message });
  }
  if ((config.etcd?.user === undefined) !== (config.etcd?.passwordFile === undefined)) {
    found.push({ path: ['etcd'], message: '"user" and "passwordFile" must be set together; set both or neither' });
  }
  if (coordinator !== 'lease' && stores.length > 0) {
    found.push({ path: ['stores'], message: `the ${coordinator} coordinator has no stores; remove them` });
  }
  return found;
}

/** True if this is not the Raft group's first start. Founding members may have left since, and then need no address. */
function mayFoundersBeGone(config: NodeConfig): boolean {
  const { coordinator, node, dataDirectory } = config;
  const hasRun = statOrNothing(resolve(dataDirectory, MEMBERS_FILE)) !== undefined;
  return coordinator === 'raft' && (hasRun || !membersOf(config).includes(node));
}

export function withAbsolutePaths(config: NodeConfig, base: string): NodeConfig {
  const absolute = (path: string): string => (isAbsolute(path) ? path : resolve(base, path));
  const withFiles = <T extends object>(object: T, ...fields: readonly (keyof T)[]): T => {
    const given = fields.filter((field) => object[field] !== undefined);
    return { ...object, ...Object.fromEntries(given.map((field) => [field, absolute(object[field] as string)])) };
  };
  const withTls = <T extends { tls?: object | undefined }>(object: T): T =>
    object.tls === undefined
      ? object
      : { ...object, tls: withFiles(object.tls, ...(Object.keys(object.tls) as never[])) };
  const { executors, tasks, etcd, http, archive, dataDirectory } = config;
  return {
    ...withTls(withFiles(config, 'dataDirectory')),
    ...(tasks && { tasks: withFiles(tasks, 'file') }),
    ...(archive && { archive: withFiles(archive, 'directory') }),
    ...(etcd && { etcd: withTls(withFiles(etcd, 'passwordFile')) }),
    ...(http && { http: withTls(withFiles(http, 'tokens', 'tokenFile')) }),
    executors: {
      ...withFiles(executors, 'functions'),
      ...withAbsoluteExecutors(executors, absolute),
      shell: { ...executors.shell, directory: absolute(executors.shell.directory ?? join(dataDirectory, 'work')) },
    },
  };
}

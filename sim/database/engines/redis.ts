import type { Settings } from '../params.js';
import { LIBRARY } from '../server/native-build.js';
import { DATA_PATH, type Engine } from './engine.js';
import { RedisClient } from './redis-client.js';

/**
 * As by default, Redis keeps no log, so a crash loses its keys. Its default snapshots are minutes to an hour apart, and a
 * crash can come just before one. So they are left out, which lets an idle server skip its timers.
 */
const DEFAULTS = { save: '', maxclients: 900, loglevel: 'warning' };
const FIXED = { dir: DATA_PATH, port: 0, unixsocket: 'socket', 'jemalloc-bg-thread': 'no' };
const RESERVED =
  'bind|include|daemonize|supervised|sentinel|replicaof|slaveof|io-threads|(tls|cluster|syslog)-.*|\\w+file|append(file|dir)name|enable-protected-configs';

const WAITING_COMMAND = /^(B[LRZ]|XREAD|WAIT|[PS]?SUBSCRIBE|MONITOR|DEBUG|CONFIG SET|CLIENT (PAUSE|TRACKING))/i;
const INFO_START =
  /([$=])(\d+)\r\n(?=(?:txt:)?# (?:Server|Clients|Memory|Persistence|Stats|Replication|CPU|Threads)\r\n)/g;
const STABLE_INFO =
  /^((redis|valkey|server)_(version|mode|name)|run_id|role|uptime_\w+|\w+_clients|maxclients|maxmemory(_policy)?|loading|aof_enabled|\w+_(status|in_progress|keys)|keyspace_\w+|total_(commands|connections)\w+|db\d+|txt|module)$/;

export const redisEngine: Engine = {
  name: 'Redis',
  variable: 'ORRERY_REDIS',
  packageName: 'redis-server',
  programNames: ['redis-server', 'valkey-server'],
  oldestMajor: 6,
  isInConda: true,
  library: LIBRARY,
  usualFolders: () => [],
  reservedSettings: new RegExp(`^(${Object.keys(FIXED).join('|')}|${RESERVED})$`),
  keepAliveSetting: 'tcp-keepalive',
  socket: FIXED.unixsocket,
  logPattern: '*/data/appendonly*.aof',
  // A plain SAVE fails during a background save.
  saveCommand: 'SHUTDOWN SAVE',
  exampleQuery: "query('cache', 'GET', ['key'])",
  commandLine: (settings) =>
    Object.entries({ ...DEFAULTS, appendonly: appendOnlyOf(settings), ...settings, ...FIXED }).flatMap(
      ([name, value]) => [`--${name}`, String(value)],
    ),
  connect(channel, { settings: { requirepass } }) {
    const client = new RedisClient(channel);
    client.query(requirepass ? 'AUTH' : 'PING', requirepass ? [requirepass] : []);
    return client;
  },
  refusesLogin: (reply, statement) => reply.startsWith(statement === 'AUTH' ? '-' : '-NOAUTH'),
  loginAdvice: () => "set settings.requirepass of redis() to the client's password",
  crashAdvice: (settings) =>
    appendOnlyOf(settings) === 'yes'
      ? undefined
      : "lost its recent keys in a crash, as Redis does by default; if yours syncs every write, use redis({ settings: { appendfsync: 'always' } })",
  encodeParameter: String,
  probe(client) {
    client.query('BLPOP nothing 10', []);
    client.query(
      'SADD set',
      Array.from({ length: 600 }, (_, index) => `m${index}`),
    );
    const [seconds, microseconds] = (client.query('TIME', []) as string[]).map(Number);
    const randoms = ['SMEMBERS set', 'SPOP set 20', 'ACL GENPASS'].map((command) => client.query(command, []));
    return { wallSeconds: seconds! + microseconds! / 1e6, randoms };
  },
  filterOutput: withStableInfo,
  maySkipTimers: ({ timeout, save }) => timeout === undefined && !save,
  waitsForTimers: (statement) => WAITING_COMMAND.test(statement),
};

/** `appendfsync` means nothing without the log, so it switches the log on. */
function appendOnlyOf({ appendonly, appendfsync }: Settings): string {
  return appendonly ?? (appendfsync === undefined ? 'no' : 'yes');
}

/** Clients send `INFO` when they connect. Its figures about the real machine, such as memory use, become 0. */
function withStableInfo(bytes: string): string {
  let [result, copied] = ['', 0];
  for (const { 0: header, 1: type, 2: length, index } of bytes.matchAll(INFO_START)) {
    const end = index + header.length + Number(length);
    if (index < copied || !bytes.startsWith('\r\n\r\n', end - 2)) continue;
    const info = bytes
      .slice(index + header.length, end)
      .replace(/^([^:#\r\n]+):.*/gm, (line, name: string) => (STABLE_INFO.test(name) ? line : `${name}:0`));
    result += `${bytes.slice(copied, index)}${type}${info.length}\r\n${info}`;
    copied = end;
  }
  return result + bytes.slice(copied);
}

// Runs the command line and the nodes of the build under test.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readFileSync } from 'node:fs';
import { inKit, readJson, writeJson } from './files.mjs';
import { isMap } from './values.mjs';
import { final, freePorts, inTime, TIMEOUT_MS, until } from './waiting.mjs';

const { bin } = readJson(inKit('node_modules/orrery/package.json'));
export const cli = inKit(`node_modules/orrery/${typeof bin === 'string' ? bin : bin.orrery}`);

export const runNode = (args, env = {}) =>
  new Promise((done) =>
    execFile(
      process.execPath,
      args,
      { timeout: 3 * TIMEOUT_MS, maxBuffer: 1 << 26, env: { ...process.env, ...env } },
      (error, stdout, stderr) => done({ status: error === null ? 0 : (error.code ?? error.signal), stdout, stderr }),
    ),
  );
export const orrery = (args, env) => runNode([cli, ...args], env);
/** Returns the output of a command that must succeed. */
export async function printed(args, env) {
  const { status, stdout, stderr } = await orrery(args, env);
  if (status !== 0) throw new Error(`orrery ${args.join(' ')} ended with ${status}: ${stderr.slice(0, 1000)}`);
  return stdout;
}

/** Starts `orrery node`, or another command. The process is killed when this one exits. */
export function startNode(config, args = ['node', '--config', config], env = {}) {
  const log = openSync(`${config}.log`, 'a');
  const child = spawn(process.execPath, [cli, ...args], {
    stdio: ['ignore', log, log],
    env: { ...process.env, ...env },
  });
  const ended = once(child, 'exit');
  process.on('exit', () => child.kill('SIGKILL'));
  return {
    stop: async (signal = 'SIGTERM') => (child.kill(signal), (await inTime('the end of a node', ended))[0]),
    requireAlive() {
      if (child.exitCode === null && child.signalCode === null) return;
      throw final(
        `the node of ${config} has ended with ${child.exitCode ?? child.signalCode}: ${readFileSync(`${config}.log`, 'utf8').slice(-1000)}`,
      );
    },
  };
}
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => process.exit(130));

/** A client of a node's HTTP API. It retries after 429 and 503, so every request must be idempotent. */
export function apiAt(port, token) {
  const send = (method, path, body, type = 'application/json') =>
    until(`an answer to ${method} ${path}`, async () => {
      const headers = { ...(token && { authorization: `Bearer ${token}` }), ...(body && { 'content-type': type }) };
      const url = `http://127.0.0.1:${port}${path.startsWith('/') ? '' : '/api/v1/'}${path}`;
      const response = await fetch(url, {
        method,
        headers,
        body: isMap(body) ? JSON.stringify(body) : body,
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      const text = await response.text();
      if ([429, 503].includes(response.status)) throw new Error(text);
      return { status: response.status, text, headers: response.headers };
    });
  const json = (method) => async (path, body, type) => {
    const { status, text } = await send(method, path, body, type);
    if (status !== 200) throw new Error(`${method} ${path} answered ${status}: ${text}`);
    return JSON.parse(text);
  };
  return { send, get: json('GET'), post: json('POST') };
}
export const serving = (node, port) =>
  until('a node that serves', async () => {
    node.requireAlive();
    const response = await fetch(`http://127.0.0.1:${port}/health/ready`, { signal: AbortSignal.timeout(10_000) });
    await response.text();
    return response.status === 200;
  });

/** Starts a single node in the current folder, with a token for each of `roles`. */
export async function nodeWith(roles, settings = {}) {
  const [port] = await freePorts(1);
  const http = { listen: `127.0.0.1:${port}`, tokens: 'tokens.json', ...settings.http };
  writeJson('orrery.yaml', {
    node: 'n1',
    cluster: 'compat',
    coordinator: 'raft',
    listen: '127.0.0.1:0',
    dataDirectory: 'data',
    ...settings,
    http,
  });
  const tokens = {};
  for (const role of roles)
    tokens[role] = (await printed(['token', 'create', role.replace('+', '-'), '--role', role])).trim();
  const node = startNode('orrery.yaml');
  await serving(node, port);
  return { node, port, tokens, url: `http://127.0.0.1:${port}` };
}

// Requests to a member's HTTP API, for exercises.
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { CLUSTER_TOKEN_PREFIX, generateToken, hashOf } from '../../../../service/http/access/token-list.js';
import { Scheduler, type SchedulerSettings } from '../../../../tasks/index.js';
import { itemAt, required } from '../../../required.js';
import { reportLog } from '../../application/observations.js';
import { API_PORT, application, TOKEN } from '../environment.js';

export const MEMBER = itemAt(application.members, 0);

/** Sends a request, and resolves when the response starts. `line` is a method and a route, as in `GET status`. */
export function open(line: string, body?: object, token = TOKEN): Promise<IncomingMessage> {
  const [method, route] = line.split(' ');
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return new Promise((resolve, reject) =>
    request(
      new URL(required(route, `the route of ${line}`), `http://${MEMBER}:${API_PORT}/api/v1/`),
      { method, headers },
      resolve,
    )
      .on('error', reject)
      .end(JSON.stringify(body)),
  );
}

export async function statusOf(line: string, body?: object, token?: string): Promise<number | undefined> {
  return (await open(line, body, token)).resume().statusCode;
}

/** Rejects unless the status is 200. */
export async function api<Body>(line: string, body?: object, token?: string): Promise<Body> {
  const response = await open(line, body, token);
  const content = await text(response);
  if (response.statusCode !== 200) throw new Error(`${line} got ${response.statusCode}: ${content}`);
  const type = required(response.headers['content-type'], 'the content type');
  return (type.includes('json') ? JSON.parse(content) : content) as Body;
}

/** Submits a task file, and returns the ids of its runs. */
export async function submitFile(tasks: readonly object[], query = '', token?: string): Promise<string[]> {
  const { accepted } = await api<{ accepted: { executionId: string }[] }>(
    `POST tasks${query}`,
    { version: 1, tasks },
    token,
  );
  return accepted.map(({ executionId }) => executionId);
}

/** Another remote scheduler in this process. */
export function remoteScheduler(settings: Partial<SchedulerSettings>): Scheduler {
  return new Scheduler({
    url: `http://${MEMBER}:${API_PORT}`,
    token: TOKEN,
    allowPlaintext: true,
    log: reportLog,
    ...settings,
  } as SchedulerSettings);
}

/**
 * Sends a request to `/control/v1/`, as the command line does. To reach another scheduler, pass its `/api/v1/` URL as
 * `base`.
 */
export function control(verb: string, fields: object, base = ''): Promise<unknown> {
  return api(`POST ${base}../../control/v1/${verb}`, { id: 1, verb, ...fields });
}

export async function createToken(name: string, role: string, fields = {}, base = ''): Promise<string> {
  const token = generateToken(CLUSTER_TOKEN_PREFIX);
  await control('create-token', { name, role, sha256: hashOf(token), created: new Date(), ...fields }, base);
  return token;
}

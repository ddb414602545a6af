import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { Client, credentials, Metadata, status, type ServiceDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readBackupFile } from '../backup/backup-file.js';
import { hasPrograms } from '../etcd/etcd-cluster.fixture.js';
import { grantRoles, ServedNode, tokenOf } from '../http/served-node.fixture.js';

const POLLING = { timeout: 60_000 };
const definitions = `tasks:
  - { id: sales, schedule: now, run: { function: count } }
  - { id: report, schedule: { cron: '0 3 * * *' }, run: { function: count } }
  - { id: flow, schedule: now, steps: [{ id: only, retry: { maxAttempts: 1 }, run: { function: fail } }] }`;

describe.skipIf(!hasPrograms('the API by gRPC', 'openssl'))('a client generated from the proto file of a node', () => {
  const node = new ServedNode();
  const ca = (): Buffer => readFileSync(node.file('ca.pem'));
  let service: ServiceDefinition;
  let client: Client;

  async function download(path: string): Promise<string> {
    const [response] = await once(
      get(`${node.url()}api/v1/${path}`, { ca: ca(), auth: `:${tokenOf('reader')}` }),
      'response',
    );
    return text(response as IncomingMessage);
  }

  beforeAll(async () => {
    await node.start({ tls: node.certify(), grpcPort: 0 });
    writeFileSync(node.file('orrery.proto'), await download('orrery.proto'));
    service = loadSync(node.file('orrery.proto'), { longs: Number, defaults: true })[
      'orrery.v1.Orrery'
    ] as ServiceDefinition;
    const options = { 'grpc.enable_http_proxy': 0, 'grpc.ssl_target_name_override': 'n1' };
    client = new Client(node.url('grpc').host, credentials.createSsl(ca()), options);
  });
  afterAll(() => {
    client.close();
    return node.remove();
  });

  function argumentsOf(method: string, request: object = {}, token = tokenOf('admin')) {
    const { path, requestSerialize, responseDeserialize } = service[method]!;
    return [
      path,
      requestSerialize,
      responseDeserialize,
      request,
      Metadata.fromHttp2Headers({ authorization: `Bearer ${token}` }),
    ] as const;
  }
  it('cannot send a string that is not UTF-8', async () => {
    const [path, serialize, ...rest] = argumentsOf('SubmitTasks', { definitions: `${definitions} # M_ller` });
    const asLatin1 = (request: object): Buffer =>
      Buffer.from(serialize(request).toString('latin1').replace('M_ller', 'Müller'), 'latin1');
    const error = await new Promise((resolve) => client.makeUnaryRequest(path, asLatin1, ...rest, resolve));
    expect(error).toMatchObject({ code: status.INVALID_ARGUMENT, details: expect.stringContaining('not UTF-8') });
  });

  const call = (...args: Parameters<typeof argumentsOf>): Promise<unknown> =>
    new Promise((resolve) =>
      client.makeUnaryRequest(...argumentsOf(...args), (error, reply) => resolve(error ?? reply)),
    );
  const stream = (...args: Parameters<typeof argumentsOf>) => client.makeServerStreamRequest(...argumentsOf(...args));

  it('has a method for each OpenAPI operation except those of remote clients, and stable field numbers', async () => {
    const remote = ['sendrequests', 'sendworkerrequest', 'sendworkerlogs'];
    const operations = (await download('openapi.json')).toLowerCase().match(/(?<="operationid":")\w+/g);
    expect(
      Object.keys(service)
        .map((name) => name.toLowerCase())
        .sort(),
    ).toEqual(operations?.filter((name) => !remote.includes(name)).sort());
    expect(await download('orrery.proto')).toContain('string execution_id = 9600;');
  });

  it('submits a task, sees it finish, and reads the result', async () => {
    for await (const { type, execution } of stream('WatchChanges', { task: 'sales' }).on('error', () => undefined)) {
      if (type === 'ready')
        expect(await call('SubmitTasks', { definitions, submission: 's' })).toMatchObject({ accepted: { length: 3 } });
      if (execution?.state === 'SUCCEEDED') break;
    }
    const shops = { listValue: { values: [{ stringValue: 'Wien' }, { nullValue: 0 }] } };
    expect(await call('ShowTask', { id: 'sales=s' })).toMatchObject({
      result: { structValue: { fields: { shops, sold: { numberValue: 2.5 }, isOpen: { boolValue: false } } } },
      more: { fields: { generation: { numberValue: 0 } } },
    });
    expect(node.logged).toContainEqual(
      expect.objectContaining({ message: 'audit', by: 'admin', path: '/api/v1/tasks' }),
    );
  });

  it('gets the same responses as over HTTP', async () => {
    await expect
      .poll(() => call('ListWorkflows', { state: 'failed' }), POLLING)
      .toMatchObject({ workflows: [{ task: 'flow' }] });
    for (const [method, request, path] of [
      ['ListTasks', { task: 'sales', limit: 1 }, 'tasks?task=sales&limit=1'],
      ['ListSchedules', {}, 'schedules'],
      ['ListMembers', {}, 'members'],
    ] as const) {
      const overHttp = JSON.parse(await download(path), (_, value) => value ?? undefined);
      // In protobuf, an absent list is an empty one.
      expect(await call(method, request)).toEqual(method === 'ListTasks' ? { gaps: [], ...overHttp } : overHttp);
    }
    expect(await call('ShowStatus')).toMatchObject({ serves: true, nodes: [{ node: 'n1' }] });
    expect(await call('ShowSchedule', { task: 'report', count: 2 })).toMatchObject({ upcomingMs: { length: 2 } });
    expect(await call('RetryWorkflow', { id: 'flow=s' })).toMatchObject({ type: 'accepted' });
  });

  it('fetches a backup', async () => {
    const pieces = (await stream('TakeBackup').toArray()) as { chunk: Buffer }[];
    writeFileSync(node.file('a.backup'), Buffer.concat(pieces.map(({ chunk }) => chunk)));
    expect(JSON.stringify([...readBackupFile(node.file('a.backup')).records])).toContain('schedules/report');
  });

  it.each([
    ['UNAUTHENTICATED', 'ShowStatus', {}, 'unknown'],
    ['PERMISSION_DENIED', 'PauseSchedule', { task: 'report' }, tokenOf('reader')],
    ['INVALID_ARGUMENT', 'ListTasks', { limit: 0 }, undefined],
    ['NOT_FOUND', 'ShowTask', { id: 'none=s' }, undefined],
    ['FAILED_PRECONDITION', 'RemoveMember', { node: 'n9' }, undefined],
    ['RESOURCE_EXHAUSTED', 'SubmitTasks', { definitions: ' '.repeat(2 ** 22) }, undefined],
  ] as const)('is rejected with %s by %s', async (code, method, request, token) => {
    expect(await call(method, request, token)).toMatchObject({ code: status[code] });
  });

  it('sees a renewed certificate', async () => {
    const { cert } = node.certify();
    const socket = connect({ host: '127.0.0.1', port: Number(node.url('grpc').port), ca: ca() });
    await once(socket, 'secureConnect');
    expect(readFileSync(cert, 'utf8')).toContain(String(socket.getPeerX509Certificate()));
    socket.destroy();
  });

  it('loses its stream when its token is revoked', async () => {
    const changes = stream('WatchChanges', {}, tokenOf('reader'));
    await once(changes, 'data');
    grantRoles(node.file('tokens.json'), ['admin']);
    expect(await once(changes, 'error')).toMatchObject([{ code: status.UNAVAILABLE }]);
  });
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readConfig } from './config.js';
import { membersOf } from './topology.js';

let directory: string;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'orrery-config-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const VALID = `node: n1
cluster: test
coordinator: raft
listen: 127.0.0.1:7101
dataDirectory: data/n1
peers:
  n2: 127.0.0.1:7102
  n3: "[::1]:7103"
executors:
  shell:
    enabled: true
    environment: { COLOUR: blue }
`;

const ETCD = 'etcd: { endpoints: [127.0.0.1:2379] }\n';

function write(text: string): string {
  const file = join(directory, 'n1.yaml');
  writeFileSync(file, text);
  return file;
}

function errorsOf(text: string): string {
  const file = write(text);
  try {
    readConfig(file);
  } catch (error) {
    return (error as Error).message.replaceAll(`${file}:`, 'n1.yaml:');
  }
  return '';
}

describe('the configuration of a node', () => {
  it('is read with defaults and absolute paths', () => {
    const config = readConfig(write(VALID));
    expect(config).toMatchObject({
      node: 'n1',
      listen: { host: '127.0.0.1', port: 7101 },
      peers: { n3: { host: '::1', port: 7103 } },
      dataDirectory: join(directory, 'data/n1'),
      executors: { shell: { enabled: true, directory: join(directory, 'data/n1/work'), killGraceMs: 1000 } },
      allowPlaintext: false,
    });
    expect(membersOf(config)).toEqual(['n1', 'n2', 'n3']);
  });

  it.each(['data/n1', './data/n1/', 'data/n1/log', 'data/n1/archive/a'])('refuses to start commands in %s', (path) => {
    expect(errorsOf(`${VALID}    directory: ${path}`)).toMatch(/executors.shell.directory: .* holds the node's data/);
  });

  it.each(['http://a:99999', 'http://[::1', 'https://*.example.org'])('refuses to allow %s', (entry) => {
    expect(errorsOf(`${VALID}  http: { allow: ['${entry}'] }`)).toMatch(/allow\[0\]: .* is not an origin/);
  });

  it.each([
    ['dataDirectory: !env DATA', 'n1.yaml:5:16: the tag !env is not supported'],
    [
      'coordinatorOptions: { electionTimeoutMs: 0500 }',
      'n1.yaml:5:42: coordinatorOptions.electionTimeoutMs: 0500 would become 500',
    ],
    ['<<: { allowPlaintext: true }', 'n1.yaml:5:1: merge keys (<<) are not supported'],
  ])('is rejected if YAML would misread %s', (line, message) => {
    expect(errorsOf(VALID.replace(/dataDirectory.*/, line))).toContain(message);
  });

  it.each([
    ['raft', 'limits: { handshakMs: 5 }', 'did you mean "handshakeMs"?'],
    ['raft', 'coordinatorOptions: { heartbeatMS: 50 }', 'did you mean "heartbeatMs"?'],
    ['raft', 'coordinatorOptions: { preVote: "false" }', 'preVote: expected true or false, found a string'],
    ['raft', 'coordinatorOptions: { electionTimeoutMs: 500 }', 'electionTimeoutMs: expected a map of fields'],
    ['lease', 'coordinatorOptions: { store: { raft: { prevote: true } } }', 'did you mean "preVote"?'],
    ['etcd', 'coordinatorOptions: { member: { sessionTtlMs: -1 } }', 'found a negative number'],
    ['gossip', 'coordinatorOptions: { heartbeatMs: 50 }', 'unknown field "heartbeatMs"'],
  ])('for %s is rejected with %s', (coordinator, line, message) => {
    const faults = errorsOf(VALID.replace('raft', coordinator) + line).split('\n');
    expect(faults.find((problem) => problem.includes(message))).toMatch(/^n1.yaml:13:/);
  });

  it('may name any member in priorities, and switch lease reads off', () => {
    expect(errorsOf(`${VALID}coordinatorOptions: { priorities: { n2: -1 }, leaseReads: null }`)).toBe('');
  });

  it('lets the stores run the scheduler if there is no other node', () => {
    const config = readConfig(write(`${VALID.replace('raft', 'lease')}stores: [n1, n2, n3]`));
    expect(membersOf(config)).toEqual(['n1', 'n2', 'n3']);
  });

  it('disables shell commands by default', () => {
    expect(readConfig(write(VALID.replace(/executors:[^]*/, ''))).executors.shell.enabled).toBe(false);
  });

  it.each([
    [
      'a missing field',
      VALID.replace('cluster: test\n', ''),
      'n1.yaml:1:1: cluster: is missing; expected the name that all',
    ],
    ['an unknown field', `${VALID}colour: red\n`, 'n1.yaml:13:9: colour: unknown field "colour"; use one of node, '],
    [
      'an unknown nested field',
      VALID.replace('enabled:', 'enable:'),
      'n1.yaml:11:13: executors.shell.enable: unknown field "enable"; did you mean "enabled"?',
    ],
    [
      'an unknown coordinator',
      VALID.replace('raft', 'paxos'),
      'n1.yaml:3:14: coordinator: "paxos" is not one of raft, lease, etcd, gossip',
    ],
    ['a bad address', VALID.replace('127.0.0.1:7102', 'localhost'), 'n1.yaml:7:7: peers.n2: expected HOST:PORT'],
    ['itself among the peers', VALID.replace('n2:', 'n1:'), 'n1.yaml:7:7: peers.n1: n1 is this node itself; remove it'],
    [
      'a public address without TLS',
      VALID.replace('listen: 127.0.0.1', 'listen: 0.0.0.0'),
      'n1.yaml:4:9: listen: 0.0.0.0 is not a loopback address and there is no TLS; set',
    ],
    [
      'a remote peer without TLS',
      VALID.replace('127.0.0.1:7102', '10.0.0.2:7102'),
      'n1.yaml:7:7: peers.n2: 10.0.0.2 is not a loopback address',
    ],
    [
      'a public HTTP address without TLS',
      `${VALID}http: 0.0.0.0:7200\n`,
      'n1.yaml:13:7: http: 0.0.0.0 is not a loopback address, and its traffic would not be encrypted; set "http.tls"',
    ],
    ...(
      [
        ['127.0.0.1:8080', 'http://127.0.0.1:8080'],
        ['http://127.0.0.1:8080/', 'http://127.0.0.1:8080'],
        ['ftp://files', 'https://api.example.org'],
      ] as const
    ).map(([given, meant]) => [
      `an invalid origin: ${given}`,
      VALID.replace('executors:', `executors:\n  http: { allow: ['${given}'] }`),
      `"${given}" is not an origin; write it as ${meant}, or "*"`,
    ]),
    [
      'a data directory within a file',
      VALID.replace(/dataDirectory: .*/, 'dataDirectory: n1.yaml/data'),
      `${join('/n1.yaml/data')} cannot be created, because`,
    ],
    [
      'a data directory that is a file',
      VALID.replace(/dataDirectory: .*/, 'dataDirectory: n1.yaml'),
      'is not a directory; choose another path',
    ],
    ['a port too high', VALID.replace('7101', '71010'), 'n1.yaml:4:9: listen: expected HOST:PORT'],
    [
      'a bad node id',
      VALID.replace('node: n1', 'node: n/1'),
      'n1.yaml:1:7: node: "n/1" is not a valid node name; use up to 64',
    ],
    ['an unknown member', `${VALID}members:\n  - n1\n  - n7\n`, 'n1.yaml:15:5: members[1]: n7 is neither'],
    [
      'stores without the lease coordinator',
      `${VALID}stores: [n2]\n`,
      'n1.yaml:13:9: stores: the raft coordinator has no stores',
    ],
    [
      'the lease coordinator without stores',
      VALID.replace('raft', 'lease'),
      'stores: the lease coordinator needs a node',
    ],
    [
      'the etcd coordinator without endpoints',
      VALID.replace('raft', 'etcd'),
      'coordinator: the etcd coordinator needs to know where',
    ],
    [
      'etcd endpoints with another coordinator',
      `${VALID}${ETCD}`,
      'n1.yaml:13:7: etcd: the raft coordinator does not use etcd',
    ],
    [
      'an etcd user without a password',
      `${VALID.replace('raft', 'etcd')}${ETCD.replace('{', '{ user: root,')}`,
      'etcd: "user" and "passwordFile" must be set together',
    ],
    [
      'an etcd on another machine without TLS',
      `${VALID.replace('raft', 'etcd')}${ETCD.replace('127.0.0.1', '10.0.0.9')}`,
      'etcd.endpoints[0]: 10.0.0.9 is not a loopback address and there is no TLS',
    ],
    ['broken YAML', 'node: [n1\ncluster: x\n', 'n1.yaml:2:1: '],
    ['a duplicate key', `${VALID}node: n2\n`, 'n1.yaml:13:1: the key "node" already appears on line '],
    [
      'a misspelt coordinator',
      VALID.replace('raft', 'rafd'),
      '"rafd" is not one of raft, lease, etcd, gossip; did you mean "raft"?',
    ],
    [
      'a number for a name',
      VALID.replace('test', '7'),
      'cluster: expected a string: the name that all nodes of the cluster share, such as shop, found 7; put it in quotes',
    ],
    ['a string for a number', `${VALID}slots: many\n`, 'slots: expected a whole number, found "many"'],
    ['a number out of range', `${VALID}slots: 0\n`, 'slots: 0 is out of range; it must be at least 1'],
    [
      'an invalid URL',
      `${VALID}sink: here\n`,
      'sink: "here" is not valid; expected an address such as http://127.0.0.1:8080',
    ],
    ['an empty name', VALID.replace('cluster: test', 'cluster: ""'), 'cluster: is empty; expected the name that all'],
    ['an empty list', `${VALID}members: []\n`, 'members: has 0 items; it must have at least 1'],
    ['a list for a map', `${VALID}tls: [a]\n`, 'tls: expected a map of fields, found a list'],
    [
      'a certificate without a key',
      `${VALID}tls: { ca: a, cert: b }\n`,
      "tls.key: is missing; expected the path of a PEM file with this node's private key",
    ],
    [
      'an invalid variable name',
      VALID.replace('COLOUR', '1A'),
      'executors.shell.environment.1A: "1A" is not a valid variable name; use letters',
    ],
    ['an invalid peer name', VALID.replace('n2:', 'n/2:'), 'peers.n/2: "n/2" is not a valid node name; use up to 64'],
    [
      'an empty file',
      '',
      'n1.yaml:1:1: expected a map of fields: at least node, cluster, listen, coordinator, dataDirectory, found nothing',
    ],
  ])('is rejected, with line and column, for %s', (_, text, expected) => {
    expect(errorsOf(text)).toContain(expected);
  });

  const PEM = '"-----BEGIN PRIVATE KEY-----\\n4711\\n-----END PRIVATE KEY-----"';
  it.each([
    [VALID.replace('blue', '4711'), 'COLOUR: expected a string, found a value of type number; put it in quotes'],
    [VALID.replace('blue', '04711'), 'COLOUR: YAML would read this as a number and change it'],
    [VALID.replace('{ COLOUR: blue }', 'PIN=4711'), 'expected a map of fields, found a value of type string'],
    [`${VALID}etcd: { endpoints: ["https://root:4711@db:2379"] }`, 'found "https://***@db:2379"'],
    [`${VALID}history: { dedupeKeyCount: 4711 }`, 'has been removed, because a key stays for dedupeKeyDays'],
    [`${VALID}etcd: { endpoints: "root:47@11?4711@db:2379" }`, 'found "***"'],
    [`${VALID}sink: ftp://me:4711@db/effects?token=4711`, '"ftp://***@db/effects?***" is not valid'],
    [`${VALID}  http: { allow: ["https://me:4711@db"] }`, '"https://***@db" is not an origin; write it as https://db,'],
    [`${VALID}  grpc: { allow: ["me:4711@db"], protos: [a] }`, '"***@db" is not a gRPC target'],
    [`${VALID}  grpc: { allow: ["*"], protos: [a], tls: { cert: a, key: ${PEM} } }`, 'key: contains the key itself'],
    [`${VALID}tls: { ca: a, cert: a, key: ${PEM} }`, 'tls.key: contains the key itself'],
    [`${VALID}http: { listen: "127.0.0.1:1", tls: { cert: a, key: ${PEM} } }`, 'key: contains the key itself'],
    [`${VALID}etcd: { endpoints: ["db:1"], tls: { ca: a, key: ${PEM} } }`, 'key: contains the key itself'],
  ])('is rejected without revealing a secret in the invalid value (%#)', (text, expected) => {
    expect(errorsOf(text)).toContain(expected);
    expect(errorsOf(text)).not.toContain('4711');
  });

  it('may be JSON', () => {
    const file = join(directory, 'n1.json');
    const valid = { node: 'n1', cluster: 'c', coordinator: 'raft', listen: '127.0.0.1:1', dataDirectory: 'd' };
    writeFileSync(file, JSON.stringify(valid));
    expect(readConfig(file)).toMatchObject({ node: 'n1', listen: { port: 1 } });
    writeFileSync(file, '{"node": "n1",}');
    expect(() => readConfig(file)).toThrow('n1.json:1:14: trailing comma before "}"; remove it');
  });

  it('is rejected with the file name if the file is missing', () => {
    expect(() => readConfig(join(directory, 'nowhere.yaml'))).toThrow('nowhere.yaml: there is no such file');
  });
});

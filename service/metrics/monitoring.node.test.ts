import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { makeCertificates } from '../certificates/make-certificates.js';
import { hasPrograms } from '../etcd/etcd-cluster.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const RULES = 'examples/operating/alerts.yaml';
const NODES = ['n1', 'n2'];

/** Returns each node's metrics address. */
async function startCluster(nodes: NodeProcesses): Promise<readonly string[]> {
  await nodes.configure('watched', NODES);
  makeCertificates(
    nodes.folder,
    NODES.map((node) => ({ node, hosts: [] })),
  );
  const tasks = [{ id: 'often', schedule: { every: '1s' }, run: { shell: 'true' } }];
  writeFileSync(join(nodes.folder, 'often.json'), JSON.stringify({ tasks }));
  const executors = { shell: { enabled: true, directory: '.' } };
  const targets: string[] = [];
  for (const node of NODES) {
    const http = `127.0.0.1:${await freePort()}`;
    nodes.amend(node, {
      http,
      executors,
      tasks: 'often.json',
      tls: { ca: 'ca.pem', cert: `${node}.pem`, key: `${node}.key` },
    });
    targets.push(http);
  }
  nodes.start(...NODES);
  return targets;
}

/** Returns the server's address. */
async function startPrometheus(folder: string, targets: readonly string[]): Promise<string> {
  const job = { job_name: 'orrery', scrape_interval: '1s', static_configs: [{ targets }] };
  writeFileSync(join(folder, 'prometheus.yml'), JSON.stringify({ scrape_configs: [job] }));
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=series', `--web.listen-address=${address}`];
  const server = spawn('prometheus', flags, { cwd: folder, stdio: 'ignore' });
  const ended = once(server, 'exit');
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await ended;
  });
  return address;
}

function queriesOfBoard(): readonly string[] {
  const board = readFileSync('examples/operating/grafana.json', 'utf8');
  const { panels } = JSON.parse(board) as { panels: { targets: { expr: string }[] }[] };
  const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
  return queries.map((query) => query.replaceAll('$job', 'orrery').replaceAll('$__rate_interval', '1m'));
}

describe.skipIf(!hasPrograms('alerts and the Grafana dashboard', 'prometheus', 'promtool', 'openssl'))(
  'the shipped Prometheus rules and dashboard',
  () => {
    it.each([
      ['check', RULES],
      ['test', 'examples/operating/alerts.test.yaml'],
    ])('passes promtool %s rules', (verb, file) => {
      expect(execFileSync('promtool', [verb, 'rules', file], { encoding: 'utf8' })).toContain('SUCCESS');
    });

    it('query only metrics that a real cluster exports', async () => {
      const nodes = new NodeProcesses();
      onTestFinished(async ({ task }) => {
        if (task.result?.state === 'fail') for (const node of NODES) console.error(nodes.logTail(node));
        await nodes.remove();
      });
      const address = await startPrometheus(nodes.folder, await startCluster(nodes));
      // Only gossip has registers. The tests of `orrery status` read those metrics.
      const rules = readFileSync(RULES, 'utf8').replaceAll('_registers', '_bytes');
      const queries = [...queriesOfBoard(), ...rules.match(/orrery_\w+/g)!];
      const unanswered = async (query: string): Promise<readonly string[]> => {
        const response = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(query)}`);
        const { data } = (await response.json()) as { data?: { result: readonly unknown[] } };
        return (data?.result.length ?? 0) > 0 ? [] : [query];
      };
      const left = async (): Promise<readonly string[]> => (await Promise.all(queries.map(unanswered))).flat();
      await expect.poll(left, { timeout: 120_000, interval: 1_000 }).toEqual([]);
    });
  },
);

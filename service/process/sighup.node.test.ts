import { expect, it, onTestFinished, vi } from 'vitest';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';

const moduleUrl = (source: string): string => `data:text/javascript,${encodeURIComponent(source)}`;

it('a node survives SIGHUP while it loads the CLI, its libraries and its own code, and reloads once', async () => {
  const hooks = `export function resolve(specifier, context, next) {
    if (/^(commander|yaml)$|run-node/.test(specifier)) process.kill(process.pid, "SIGHUP");
    return next(specifier, context);
  }`;
  const preload = `import { register } from "node:module"; register(${JSON.stringify(moduleUrl(hooks))});`;
  const nodes = new NodeProcesses();
  onTestFinished(() => nodes.remove());
  await nodes.configure('shop', ['n1']);
  vi.stubEnv('NODE_OPTIONS', `--import=${moduleUrl(preload)}`);
  nodes.start('n1');
  vi.unstubAllEnvs();
  await expect.poll(() => nodes.said('n1'), { timeout: 50_000 }).toContain('"configuration-taken"');
  expect(nodes.said('n1').match(/"reloading"/g)).toHaveLength(1);
}, 60_000);

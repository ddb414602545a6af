// A process of `product-capacity`: the member `n1` with its tiny store, or the remote worker if the plan has one.
import { subscribe } from 'node:diagnostics_channel';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { hostname } from 'node:os';
import { Scheduler } from '../../../tasks/index.js';
import { observe } from '../../../sim/process/observe.js';
import { insist } from './insist.js';
import { CAPACITY_BYTES, CONNECTION, readPlan, TOKEN } from './plan.js';
import { registerSaga, registerTasks, registerWorkflow } from './tasks.js';

const { slots, isRemote } = readPlan();
const isMember = hostname() === 'n1';
const config = {
  node: 'n1',
  cluster: 'small',
  coordinator: 'raft',
  listen: '0.0.0.0:7100',
  allowPlaintext: true,
  dataDirectory: '/data',
  coordinatorOptions: { maxStateBytes: CAPACITY_BYTES },
  http: { listen: '0.0.0.0:7200', tokenFile: 'token' },
  archive: { enabled: false },
  slots,
};
writeFileSync('/tmp/token', TOKEN, { mode: 0o600 });
writeFileSync('/tmp/orrery.json', JSON.stringify(config));
observe({ type: 'host-started' });
// Reports when a request for a result arrives. Reading the body would take it away from the server.
subscribe('http.server.request.start', (message) => {
  const { request } = message as { request: IncomingMessage };
  const push = request.push.bind(request);
  let partial = '';
  request.push = (chunk: Buffer | null) => {
    const lines = (partial + (chunk?.toString() ?? '\n')).split('\n');
    partial = lines.pop()!;
    for (const line of lines) {
      const key = /"verb":"result","executionId":"[^"]*~([^"]+)"/.exec(line)?.[1];
      if (key !== undefined) observe({ type: 'result-requested', key });
    }
    return push(chunk);
  };
});
const scheduler = new Scheduler({
  ...(isMember ? { config: '/tmp/orrery.json' } : { ...CONNECTION, concurrency: slots }),
  log(level, message, fields) {
    if (level === 'error') observe({ type: 'error-logged', message: `${message}: ${JSON.stringify(fields)}` });
  },
});
const runsTasks = isRemote ? !isMember : isMember;
if (runsTasks) {
  registerTasks(scheduler);
  registerWorkflow(scheduler);
  registerSaga(scheduler);
}
await insist(() => scheduler.start());

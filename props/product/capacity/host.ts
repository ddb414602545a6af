// A process of `product-capacity`: the member `n1` with its tiny store, or the remote worker if the plan has one.
import { writeFileSync } from 'node:fs';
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

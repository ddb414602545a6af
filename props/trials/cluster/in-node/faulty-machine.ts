/**
 * Tests on real processes preload this module into each node with `node --import`. It injects faults by patching Node's
 * file and time functions. This needs no privileges, and keeps test-only code out of the product.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { MachineFaults, ToNode } from './messages.js';

type Call = (...args: unknown[]) => unknown;

const LAST_STANDARD_STREAM = 2;
let faults: MachineFaults = {};

/** Uses a proxy to preserve the properties that `util.promisify` reads from the function. */
function intercept(
  name: keyof typeof fs,
  instead: (proceed: () => unknown, args: readonly unknown[]) => unknown,
): void {
  const apply = (original: Call, _this: unknown, args: unknown[]): unknown => instead(() => original(...args), args);
  Object.assign(fs, { [name]: new Proxy(fs[name] as Call, { apply }) });
}

/** Returns an ENOSPC error while the disk is full. The standard streams are exempt, so the process can still log. */
function findNoSpace(file: unknown): Error | undefined {
  if (faults.isDiskFull !== true || (typeof file === 'number' && file <= LAST_STANDARD_STREAM)) return undefined;
  return Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
}

for (const name of ['fsync', 'fdatasync'] as const) {
  intercept(name, (proceed) =>
    faults.syncDelayMs === undefined ? proceed() : setTimeout(proceed, faults.syncDelayMs),
  );
}
for (const name of ['writeSync', 'writeFileSync'] as const) {
  intercept(name, (proceed, [file]) => {
    const error = findNoSpace(file);
    if (error !== undefined) throw error;
    return proceed();
  });
}
intercept('write', (proceed, args) => {
  const error = findNoSpace(args[0]);
  return error === undefined ? proceed() : setImmediate(args.at(-1) as Call, error);
});
syncBuiltinESMExports();

const trueNow = Date.now;
Date.now = (): number => trueNow() + (faults.clockOffsetMs ?? 0);

process.on('message', (message: ToNode) => {
  if (message.type === 'machine-faults') faults = message.faults;
});
// Exit when the test process does, so that no nodes are left running if it is killed.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
process.channel?.unref();

// Before Node 24, every AsyncLocalStorage that was ever used slows down all later promises. Test files share a process,
// so each file disables the storages that it has used. The next `run()` enables a storage again.
import { AsyncLocalStorage } from 'node:async_hooks';
import { afterAll } from 'vitest';

type Storage = AsyncLocalStorage<unknown> & { readonly enabled?: boolean; _enable?: (this: Storage) => void };

const prototype: Storage = AsyncLocalStorage.prototype;
const enable = prototype._enable;
// A simulated process replaces the global.
const { WeakRef } = globalThis;

if (enable !== undefined) {
  const used: WeakRef<Storage>[] = [];
  prototype._enable = function () {
    if (this.enabled !== true) used.push(new WeakRef(this));
    enable.call(this);
  };
  afterAll(() => {
    prototype._enable = enable;
    for (const storage of used) storage.deref()?.disable();
  });
}

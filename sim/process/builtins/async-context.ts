// Node keeps async hooks, `AsyncLocalStorage` instances and diagnostics channels in lists that belong to the thread.
// These versions are visible to one process only, and leave those lists when it ends.
import { AsyncLocalStorage, createHook, type HookCallbacks } from 'node:async_hooks';
import type * as DiagnosticsChannel from 'node:diagnostics_channel';
import { runningProcess } from '../globals.js';
import type { Process } from '../process.js';
import { hostModule, patchedModule, type Exports } from '../host/host-modules.js';

type Listener = DiagnosticsChannel.ChannelListener;

export function asyncHooksModule(process: Process): Exports {
  return patchedModule('async_hooks', {
    AsyncLocalStorage: class<T> extends AsyncLocalStorage<T> {
      constructor(...args: []) {
        super(...args);
        process.onDispose(() => this.disable());
      }
    },
    createHook(callbacks: HookCallbacks) {
      const own = Object.entries(callbacks as Record<string, (...args: unknown[]) => void>)
        // When `destroy` is called depends on the garbage collector.
        .filter(([name, callback]) => name !== 'destroy' && typeof callback === 'function')
        .map(([name, callback]) => [name, (...args: unknown[]) => runningProcess() === process && callback(...args)]);
      const hook = createHook(Object.fromEntries(own) as HookCallbacks);
      process.onDispose(() => hook.disable());
      return hook;
    },
  });
}

/** Node's own modules publish on these channels of the thread. */
const NODE_CHANNELS = /^(http|net)\./;

function forward(shared: DiagnosticsChannel.Channel, own: DiagnosticsChannel.Channel, process: Process): void {
  const listener: Listener = (message) => runningProcess() === process && own.publish(message);
  shared.subscribe(listener);
  process.onDispose(() => shared.unsubscribe(listener));
}

export function diagnosticsChannelModule(process: Process): Exports {
  const real = hostModule<typeof DiagnosticsChannel>('diagnostics_channel');
  const channels = new Map<string | symbol, DiagnosticsChannel.Channel>();
  const channel = (name: string | symbol): DiagnosticsChannel.Channel => {
    if (!channels.has(name)) {
      // Node never frees the slot of a channel that is created with a string, and aborts when the slots run out.
      const own = Object.assign(real.channel(Symbol('simulated')), { name: `orrery-process:${name.toString()}` });
      channels.set(name, own);
      if (NODE_CHANNELS.test(name.toString())) forward(real.channel(name), own, process);
    }
    return channels.get(name)!;
  };
  process.onDispose(() => {
    for (const each of channels.values()) {
      const { _subscribers: listeners = [] } = each as { _subscribers?: Listener[] };
      for (const listener of [...listeners]) each.unsubscribe(listener);
    }
  });
  const TRACE_EVENTS = ['start', 'end', 'asyncStart', 'asyncEnd', 'error'];
  const channelsOf = (name: string): object =>
    Object.fromEntries(TRACE_EVENTS.map((event) => [event, channel(`tracing:${name}:${event}`)]));
  return patchedModule('diagnostics_channel', {
    channel,
    hasSubscribers: (name: string) => channel(name).hasSubscribers,
    subscribe: (name: string, listener: Listener) => channel(name).subscribe(listener),
    unsubscribe: (name: string, listener: Listener) => channel(name).unsubscribe(listener),
    tracingChannel: (name: unknown) =>
      real.tracingChannel((typeof name === 'string' ? channelsOf(name) : name) as never),
  });
}

// V8 terminates a run without running its `finally` blocks, so Node's async hooks are left in the middle of their work.
// See decision 0110.
import { AsyncResource, createHook, executionAsyncId } from 'node:async_hooks';
import type { Runtime, Session } from 'node:inspector';
import hostProcess from 'node:process';

/** Variables of Node's `internal/async_hooks` module. */
interface Internals {
  readonly async_hook_fields?: Uint32Array;
  readonly kCheck?: number;
  readonly active_hooks?: { call_depth: number };
}

/** Whether Node's variables can be read. The permission model refuses the inspector. */
export const HAS_INSPECTOR = hostProcess.features.inspector && hostProcess.permission === undefined;

const NAMES = new Set(['async_hook_fields', 'kCheck', 'active_hooks']);
const KEY = 'orrery.async-state';
let internals: Internals | undefined;

/**
 * Node exits if native code, such as the HTTP parser, is unwound while an async scope is open. This turns that check off,
 * and returns a function that turns it on again. Call it while a hook is enabled, because the first hook enables the check.
 */
export function suspendAsyncStackCheck(): () => void {
  const { async_hook_fields: fields, kCheck } = (internals ??= readInternals());
  if (fields === undefined || kCheck === undefined) return () => undefined;
  const count = fields[kCheck]!;
  fields[kCheck] = 0;
  return () => void (fields[kCheck]! += count);
}

/** Closes the scopes that a terminated run has left open. */
export function resetAsyncState(): void {
  // Node postpones enabling or disabling a hook while one is running, and catches up after the next event.
  if (internals?.active_hooks !== undefined) internals.active_hooks.call_depth = 0;
  new AsyncResource('AbortedRun').emitDestroy();
  // Node closes all scopes when it handles an uncaught exception.
  hostProcess.setUncaughtExceptionCaptureCallback(() => undefined);
  try {
    (hostProcess as unknown as { _fatalException(error: Error): void })._fatalException(new Error('run aborted'));
  } finally {
    hostProcess.setUncaughtExceptionCaptureCallback(null);
  }
}

/** False if Node still counts a terminated hook as running. */
export function canEnableHooks(): boolean {
  let hasRun = false;
  const hook = createHook({ init: () => void (hasRun = true) }).enable();
  new AsyncResource('HookProbe').emitDestroy();
  hook.disable();
  return hasRun;
}

/** Reads the closure of `executionAsyncId`. A session in the same thread replies synchronously, and opens no port. */
function readInternals(): Internals {
  const found = { executionAsyncId };
  if (!HAS_INSPECTOR) return {};
  const session = new (hostProcess.getBuiltinModule('node:inspector').Session)();
  const holder = `globalThis[Symbol.for('${KEY}')]`;
  session.connect();
  Reflect.set(globalThis, Symbol.for(KEY), found);
  session.post('Runtime.evaluate', { expression: `${holder}.executionAsyncId` }, (_error, reply) => {
    const scopes = propertiesOf(session, reply?.result).find(({ name }) => name === '[[Scopes]]')?.value;
    for (const { name, value } of propertiesOf(session, propertiesOf(session, scopes)[0]?.value))
      if (NAMES.has(name))
        session.post('Runtime.callFunctionOn', {
          objectId: reply.result.objectId,
          functionDeclaration: `(value) => { ${holder}.${name} = value; }`,
          arguments: [value!],
        });
  });
  Reflect.deleteProperty(globalThis, Symbol.for(KEY));
  session.disconnect();
  return found as Internals;
}

function propertiesOf(session: Session, object?: Runtime.RemoteObject): Runtime.InternalPropertyDescriptor[] {
  const properties: Runtime.InternalPropertyDescriptor[] = [];
  session.post('Runtime.getProperties', { objectId: object?.objectId ?? '', ownProperties: true }, (error, reply) => {
    if (error === null) properties.push(...reply.result, ...(reply.internalProperties ?? []));
  });
  return properties;
}

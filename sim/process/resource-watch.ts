import * as asyncHooks from 'node:async_hooks';

/** Receives each asynchronous resource that is created in this thread. */
type Listener = (type: string, resource: object) => void;

const { asyncWrapProviders } = asyncHooks as unknown as { readonly asyncWrapProviders: Record<string, number> };

/** Node also creates these resources for synchronous work. Their asynchronous uses are simulated or refused by name. */
const ALSO_SYNCHRONOUS =
  /^(PROMISE|HTTP(INCOMINGMESSAGE|CLIENTREQUEST)|ZLIB|BLOBREADER|(PBKDF2|SCRYPT|ARGON2|SIGN|DERIVEBITS|CHECKPRIME)REQUEST)$/;

const REAL_TYPES: ReadonlySet<string> = new Set([
  'Timeout',
  'Immediate',
  ...Object.keys(asyncWrapProviders).filter((type) => !ALSO_SYNCHRONOUS.test(type)),
]);

/** Whether a resource of this type completes in real time, so that a simulation would miss its callback. */
export function isRealResource(type: string): boolean {
  return REAL_TYPES.has(type);
}

let ignored: string[] | undefined;

/** Calls one of Node's APIs whose asynchronous result nobody awaits, and reports whether it started any work. */
export function withIgnoredResources<T>(call: () => T): { readonly result: T; readonly hasResources: boolean } {
  const [outer, types] = [ignored, [] as string[]];
  ignored = types;
  try {
    return { result: call(), hasResources: types.length > 0 };
  } finally {
    ignored = outer;
  }
}

/** Reports new asynchronous resources while it has users. It is off otherwise, because it slows down every promise. */
export class ResourceWatch {
  private readonly hook: asyncHooks.AsyncHook;
  private users = 0;

  constructor(listener: Listener) {
    this.hook = asyncHooks.createHook({
      init(_id, type, _trigger, resource) {
        if (ignored !== undefined && type !== 'PROMISE' && type in asyncWrapProviders) ignored.push(type);
        else listener(type, resource);
      },
    });
  }

  acquire(): void {
    // A run that V8 has terminated skipped its `finally` blocks.
    ignored = undefined;
    if (this.users++ === 0) this.hook.enable();
  }

  release(): void {
    if (--this.users === 0) this.hook.disable();
  }
}

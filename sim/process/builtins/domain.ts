// `node:domain`. Loading the real module would change the thread's `process` and event emitters for good.
import type * as AsyncHooks from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { Globals } from '../globals.js';
import type { Process } from '../process.js';
import { ProcessObject } from './process-object.js';

type Handler = (this: unknown, ...args: unknown[]) => unknown;
type Member = { domain?: Domain | null };

class Domain extends EventEmitter {
  readonly members: Member[] = [];
  readonly #stack: Domain[];

  constructor(stack: Domain[]) {
    super();
    this.#stack = stack;
  }

  enter(): void {
    this.#stack.push(this);
  }

  exit(): void {
    if (this.#stack.includes(this)) this.#stack.length = this.#stack.lastIndexOf(this);
  }

  add(member: Member): void {
    member.domain?.remove(member);
    this.members.push(withDomain(member, this));
  }

  remove(member: Member): void {
    member.domain = null;
    if (this.members.includes(member)) this.members.splice(this.members.indexOf(member), 1);
  }

  run(work: Handler, ...args: unknown[]): unknown {
    return this.bind(work).apply(this, args);
  }

  bind(work: Handler): Handler {
    const call = (self: unknown, args: unknown[]): unknown => {
      this.enter();
      // If this throws, the domain stays active and so receives the error.
      const result = work.apply(self, args);
      this.exit();
      return result;
    };
    return withDomain(function (this: unknown, ...args: unknown[]) {
      return call(this, args);
    }, this);
  }

  intercept(work: Handler): Handler {
    const bound = this.bind(work);
    const report = (error: Error): unknown =>
      this.emit('error', annotated(error, this, { domainBound: work, domainThrown: false }));
    return function (error, ...results) {
      return error instanceof Error ? void report(error) : bound.apply(this, results);
    };
  }
}

export function domainModule(process: Process): object {
  const stack: Domain[] = [];
  class OwnDomain extends Domain {
    constructor() {
      super(stack);
      // Many packages import this module without using it.
      if (object.emitInDomain === undefined) activate(process, stack);
    }
  }
  const object = process.local(ProcessObject);
  const active = { get: () => stack.at(-1) ?? null, set: () => undefined, enumerable: true, configurable: true };
  Object.defineProperty(object, 'domain', active);
  const create = (): Domain => new OwnDomain();
  return Object.defineProperty({ Domain: OwnDomain, create, createDomain: create, _stack: stack }, 'active', active);
}

function activate(process: Process, stack: Domain[]): void {
  const { createHook, executionAsyncResource } = process.builtin<typeof AsyncHooks>('async_hooks');
  const currentOwner = (): Member['domain'] => (executionAsyncResource() as Member).domain;
  createHook({
    init: (_id, _type, _trigger, resource) => void (stack.length > 0 && withDomain(resource, stack.at(-1))),
    before: () => currentOwner()?.enter(),
    after: () => currentOwner()?.exit(),
  }).enable();
  process.local(ProcessObject).emitInDomain = (error) => emitThrown(stack, error);
  const [init, emit] = [Reflect.get(EventEmitter, 'init'), Reflect.get(EventEmitter.prototype, 'emit')] as [
    Handler,
    Handler,
  ];
  function initInDomain(this: EventEmitter, options: unknown): unknown {
    return init.call(withDomain(this, this instanceof Domain ? null : stack.at(-1)), options);
  }
  function emitInDomain(this: EventEmitter & Member, ...args: unknown[]): unknown {
    const { domain } = this;
    if (!(domain instanceof Domain) || this instanceof ProcessObject) return emit.apply(this, args);
    if (args[0] !== 'error' || this.listenerCount('error') > 0) return domain.bind(emit).apply(this, args);
    domain.emit('error', annotated(args[1], domain, { domainEmitter: this, domainThrown: false }));
    return false;
  }
  process.local(Globals).assign([
    [EventEmitter, 'init', initInDomain],
    [EventEmitter.prototype, 'emit', emitInDomain],
  ]);
}

/** An error in a domain's handler goes to the enclosing domain. */
function emitThrown(stack: Domain[], error: unknown): boolean {
  const domain = stack.at(-1);
  if (domain === undefined) return false;
  while (stack.at(-1) === domain) stack.pop();
  if (domain.listenerCount('error') === 0) return emitThrown(stack, error);
  try {
    domain.emit('error', annotated(error, domain, { domainThrown: true }));
  } catch (second) {
    if (!emitThrown(stack, second)) throw second;
  }
  stack.length = 0;
  return true;
}

function annotated(error: unknown, domain: Domain, fields: object): unknown {
  return typeof error === 'object' && error !== null ? Object.assign(withDomain(error, domain), fields) : error;
}

function withDomain<T extends object>(object: T, domain: Domain | null = null): T {
  return Object.defineProperty(object, 'domain', { value: domain, writable: true, configurable: true });
}

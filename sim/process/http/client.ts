import http from 'node:http';
import https from 'node:https';
import { compileFunction } from 'node:vm';
import type { Process } from '../process.js';
import { defineClass, type Class } from './classes.js';
import { Messages } from './messages.js';

type Agent = http.Agent & { readonly constructor: { readonly defaultMaxSockets: number } };

/** The part of `node:http` or `node:https` that a program may replace. */
export interface AgentHolder {
  globalAgent: unknown;
}

const real = http as unknown as Record<'Agent' | 'ClientRequest', Class>;

export const GLOBAL_AGENT_OPTIONS = { keepAlive: true, scheduling: 'lifo', timeout: 5000 };

export function httpAgentClass(): Class {
  function initialize(this: Agent, options?: http.AgentOptions): void {
    Reflect.apply(real.Agent, this, [options]);
    this.maxSockets = options?.maxSockets || this.constructor.defaultMaxSockets || Infinity;
  }
  return defineClass('Agent', real.Agent, initialize);
}

export function httpsAgentClass(HttpAgent: Class): Class {
  function initialize(this: Agent, given?: https.AgentOptions): void {
    // The real constructor accepts only instances of the real class, so its fields are copied from one.
    const model = new https.Agent(given) as unknown as Record<string, unknown>;
    const { options, defaultPort, protocol, maxCachedSessions, _sessionCache } = model;
    Reflect.apply(HttpAgent, this, [options]);
    Object.assign(this, { defaultPort, protocol, maxCachedSessions, _sessionCache });
  }
  return defineClass('Agent', HttpAgent, initialize, https.Agent.prototype);
}

export function clientRequestClass(process: Process, holder: AgentHolder): Class {
  function initialize(this: object, ...args: unknown[]): void {
    Reflect.apply(real.ClientRequest, this, withDefaultAgent(args, holder));
    process.leftover?.noteRequest(this);
  }
  const { OutgoingMessage } = process.local(Messages);
  return defineClass('ClientRequest', OutgoingMessage, initialize, real.ClientRequest.prototype);
}

/** Proxy agents look for `node:https` in the stack trace to learn a request's protocol, so this adds such a frame. */
const constructFromHttps = compileFunction('return new type(...args)', ['type', 'args'], {
  filename: 'node:https',
}) as (type: Class, args: readonly unknown[]) => object;

export function requestFunctions(name: 'http' | 'https', ClientRequest: Class, holder: AgentHolder): object {
  const construct: typeof constructFromHttps = name === 'https' ? constructFromHttps : Reflect.construct;
  const request = (...args: unknown[]): http.ClientRequest =>
    construct(ClientRequest, withDefaultAgent(args, holder)) as http.ClientRequest;
  function get(...args: unknown[]): http.ClientRequest {
    const created = request(...args);
    created.end();
    return created;
  }
  return { request, get };
}

/** Adds the agent that Node would otherwise take from the real module. The arguments are `[url][, options][, callback]`. */
function withDefaultAgent(args: readonly unknown[], { globalAgent }: AgentHolder): readonly unknown[] {
  const url = isUrl(args[0]) ? args.slice(0, 1) : [];
  const rest = args.slice(url.length);
  const [options, callback] = typeof rest[0] === 'function' ? [undefined, rest[0]] : rest;
  const given = options as { readonly _defaultAgent?: unknown } | undefined;
  return [...url, { ...given, _defaultAgent: given?._defaultAgent ?? globalAgent }, callback];
}

/** Node accepts any object that looks like a `URL`, but treats the result of `url.parse()` as options. */
function isUrl(value: unknown): boolean {
  if (typeof value === 'string') return true;
  const { href, protocol, auth, path } = (value ?? {}) as Record<string, unknown>;
  return Boolean(href && protocol) && auth === undefined && path === undefined;
}

import { t, type InferFields } from '../../../runtime/schema/schema.js';
import { processFields } from './command-options.js';

export const BALANCINGS = ['round-robin', 'least-loaded', 'hash'] as const;
export type Balancing = (typeof BALANCINGS)[number];
export const HASH_KEY_LENGTH = 256;

/** How a service instance is chosen. Default: `hash` if there is a `hashKey`, otherwise `round-robin`. */
export const balancingFields = { balance: t.optional(t.oneOf(...BALANCINGS)), hashKey: t.optional(t.string) };
export type Balanced = { readonly balance?: Balancing; readonly hashKey?: string };

const SERVICE_URL = /^service:\/\/([A-Za-z0-9][\w.-]{0,63})([/?][^\s\\]*)?$/;

/**
 * Parses a URL such as `service://billing/invoices`. The path is safe to append to a host: it cannot change the host.
 */
export function readServiceUrl(url: string): { readonly service: string; readonly path: string } | undefined {
  const [, service, path = ''] = SERVICE_URL.exec(url) ?? [];
  return service === undefined ? undefined : { service, path };
}

export const HTTP_METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'] as const;

export const httpRequestFields = {
  method: t.oneOf(...HTTP_METHODS),
  url: t.string,
  headers: t.record(t.string),
  /** The request body, or '' for none. */
  body: t.string,
  /** The statuses that count as success, such as `2xx` and `409`. Any other status fails the attempt. */
  done: t.array(t.string),
  ...balancingFields,
};
export type HttpRequest = InferFields<typeof httpRequestFields>;

export function countsAsDone({ done }: Pick<HttpRequest, 'done'>, status: number): boolean {
  return done.some((expected) => expected === String(status) || expected === `${String(status)[0]}xx`);
}

export const SCRIPT_LIMITS = Object.freeze({ sourceLength: 65_536, args: 100, argLength: 4_096 });

export const scriptFields = {
  /** A name from `executors.interpreters` in the node configuration, never a path. */
  interpreter: t.string,
  source: t.string,
  /** Passed to the interpreter directly, without a shell. */
  args: t.array(t.string),
  ...processFields,
};
export type Script = InferFields<typeof scriptFields>;

/** The gRPC status names, indexed by status code. */
export const GRPC_STATUSES = [
  'OK',
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
  'UNAUTHENTICATED',
] as const;

/** A unary gRPC call. */
export const grpcCallFields = {
  /** `grpcs://host:port`, or `grpc://host:port` without TLS. */
  target: t.string,
  /** `package.Service/Method`. */
  method: t.string,
  /** The fields of the request message. If null, they come from the results of earlier steps. */
  request: t.plain,
  metadata: t.record(t.string),
  /** Statuses other than OK that count as success. */
  done: t.array(t.oneOf(...GRPC_STATUSES)),
};
export type GrpcCall = InferFields<typeof grpcCallFields>;

export const TARGET_FORM = 'grpcs://host:port, or grpc://host:port without TLS';
const TARGET = /^grpcs?:\/\/(?:[a-zA-Z0-9][\w.-]{0,252}|\[[0-9a-fA-F:]{2,39}\]):([1-9]\d{0,4})$/;
export function isGrpcTarget(text: string): boolean {
  return Number(TARGET.exec(text)?.[1]) <= 65_535;
}

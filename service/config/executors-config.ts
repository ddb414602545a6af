import { basename } from 'node:path';
import { z } from 'zod';
import { ID_FORM, isGrpcTarget, isTaskId, TARGET_FORM } from '../../scheduler/model/index.js';
import { quoted } from '../parsing/secrets.js';
import { keyFile } from './key-file.js';
import { HEAP_MEGABYTES } from './defaults.js';

const path = z.string().min(1);

const interpreterSchema = z.strictObject({
  /** The program and its own arguments. The script's path and the task's arguments are appended. */
  command: z.preprocess((value) => (typeof value === 'string' ? [value] : value), z.array(path).min(1).max(100)),
  /** The script's file extension, for interpreters that depend on it. */
  extension: z
    .string()
    .refine((text) => /^(\.\w{1,16})?$/.test(text), { error: 'must be a file extension such as .mjs' })
    .default(''),
});

const threadsSchema = z.strictObject({
  module: path,
  heapMegabytes: z.int().min(HEAP_MEGABYTES.min).max(HEAP_MEGABYTES.max).default(HEAP_MEGABYTES.usual),
});

const target = z.string().refine((text) => text === '*' || isGrpcTarget(text), {
  error: ({ input }) => `${quoted(input)} is not a gRPC target; write ${TARGET_FORM}, or "*" for all`,
});

const tlsSchema = z.strictObject({ ca: path.optional(), cert: path.optional(), key: keyFile.min(1).optional() });

const grpcSchema = z.strictObject({
  allow: z.array(target).min(1).max(1000),
  /** The .proto files that describe the methods that tasks may call. */
  protos: z.array(path).min(1).max(1000),
  tls: tlsSchema
    .refine(({ cert, key }) => (cert === undefined) === (key === undefined), {
      error: '"cert" and "key" must be set together; set both or neither',
    })
    .default({}),
});

/** The `executors` fields that enable scripts, threads and gRPC calls. Each is off if omitted. */
export const optionalExecutors = z.object({
  interpreters: z
    .record(
      z.string().refine(isTaskId, { error: `is not a valid interpreter name; use ${ID_FORM}` }),
      z.preprocess(
        (value) => (typeof value === 'string' || Array.isArray(value) ? { command: value } : value),
        interpreterSchema,
      ),
    )
    .optional(),
  threads: z.preprocess((value) => (typeof value === 'string' ? { module: value } : value), threadsSchema).optional(),
  grpc: grpcSchema.optional(),
});
type OptionalExecutors = z.infer<typeof optionalExecutors>;
export type Interpreters = NonNullable<OptionalExecutors['interpreters']>;
export type ThreadsConfig = z.infer<typeof threadsSchema>;
export type GrpcConfig = z.infer<typeof grpcSchema>;

export function withAbsoluteExecutors(
  { interpreters, threads, grpc }: OptionalExecutors,
  absolute: (path: string) => string,
): OptionalExecutors {
  // Make the program's path absolute, unless it has no slash: a bare name is looked up in PATH.
  const located = (word: string, n: number): string => (n === 0 && basename(word) !== word ? absolute(word) : word);
  return {
    ...(interpreters && {
      interpreters: mapValues(interpreters, (one) => ({ ...one, command: one.command.map(located) })),
    }),
    ...(threads && { threads: { ...threads, module: absolute(threads.module) } }),
    ...(grpc && {
      grpc: { ...grpc, protos: grpc.protos.map(absolute), tls: mapValues(grpc.tls, (file) => file && absolute(file)) },
    }),
  };
}

function mapValues<T>(record: Readonly<Record<string, T>>, change: (value: T) => T): Record<string, T> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, change(value)]));
}

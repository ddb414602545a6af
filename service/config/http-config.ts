import { z } from 'zod';
import { keyFile } from './key-file.js';
import { endpoint } from './endpoint.js';

const tlsSchema = z.strictObject({ cert: z.string().min(1), key: keyFile.min(1) });

/** The HTTP server for the dashboard and the API. If no access tokens are configured, only local clients are served. */
export const httpServerSchema = z.preprocess(
  (value) => (typeof value === 'string' ? { listen: value } : value),
  z.strictObject({
    listen: endpoint,
    /** The file of named tokens and their roles, managed by `orrery token`. */
    tokens: z.string().min(1).optional(),
    /** A file whose first line is a single token with full access. */
    tokenFile: z.string().min(1).optional(),
    /** Requires a token even without a token file. The tokens are then those that are stored in the cluster. */
    requireToken: z.boolean().optional(),
    /** Whether local clients may submit and cancel runs and change schedules when no access tokens are configured. */
    changes: z.boolean().default(false),
    /** Enables HTTPS. The files are reloaded when they change. */
    tls: tlsSchema.optional(),
    /** The rate limit per client. */
    requestsPerSecond: z.int().min(1).max(1_000_000).optional(),
    /** The most sessions of remote workers that this node holds. */
    maxSessions: z.int().min(1).max(100_000).optional(),
    /** The rate limit per token for the messages of remote workers and producers. */
    messagesPerSecond: z.int().min(1).max(10_000_000).optional(),
    /** The most tasks, and the most schedules, that get a `task` label of their own in the metrics. */
    maxMetricTasks: z.int().min(0).max(10_000).optional(),
    /** Also serves the API over gRPC, on the host in `listen`, with the same tokens and certificate. */
    grpcPort: z.int().min(0).max(65_535).optional(),
  }),
);

// Connections and request handling that all services share.
import express from 'express';
import pg from 'pg';

export const isFixed = process.env.FIXED === '1';
export const logError = (error) => console.error(error.message);

export const db = new pg.Pool({ connectionString: process.env.DATABASE_URL, keepAlive: true });
db.on('error', logError);
db.on('connect', (client) => client.on('error', logError));

const { Redis } = process.env.REDIS_URL ? await import('ioredis') : {};
export const connectRedis = (options = {}) => new Redis(process.env.REDIS_URL, options).on('error', logError);
export const redis = Redis && connectRedis();

/** Returns the first row of a query, or undefined. */
export async function first(client, sql, values) {
  const { rows } = await client.query(sql, values);
  return rows[0];
}

export async function transaction(work) {
  const client = await db.connect();
  let connectionError;
  try {
    await client.query('BEGIN');
    const result = await work(client);
    await client.query('COMMIT');
    return result;
  } catch (error) {
    await client.query('ROLLBACK').catch((rollbackError) => (connectionError = rollbackError));
    throw error;
  } finally {
    client.release(connectionError);
  }
}

export class HttpError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

export async function requirePremiumPlan(user) {
  const { plan } = await first(db, 'SELECT plan FROM subscriptions WHERE tenant_id = $1', [user.tenant_id]);
  const { premium } = await first(db, 'SELECT premium FROM plans WHERE name = $1', [plan]);
  const overdue = await first(db, 'SELECT id FROM overdue_bills WHERE tenant_id = $1', [user.tenant_id]);
  if (!premium || overdue) throw new HttpError(402, 'This feature needs a paid plan.');
}

async function countRequest(user) {
  const bucket = `rate:${user.id}:${Math.floor(Date.now() / 60_000)}`;
  if (redis) {
    const hits = await redis.incr(bucket);
    await redis.expire(bucket, 120);
    return hits;
  }
  const { hits } = await first(
    db,
    'INSERT INTO rate_limits VALUES ($1, 1) ON CONFLICT (bucket) DO UPDATE SET hits = rate_limits.hits + 1 RETURNING hits',
    [bucket],
  );
  return hits;
}

async function authenticate(request) {
  const key = await first(db, 'SELECT user_id FROM api_keys WHERE key = $1', [request.get('x-api-key')]);
  if (!key) throw new HttpError(401, 'Unknown API key.');
  return first(db, 'SELECT id, tenant_id, name FROM users WHERE id = $1', [key.user_id]);
}

async function authorize(user, permission) {
  const tenant = await first(db, 'SELECT suspended FROM tenants WHERE id = $1', [user.tenant_id]);
  const grant = await first(db, 'SELECT 1 FROM grants WHERE user_id = $1 AND permission = $2', [user.id, permission]);
  if (tenant.suspended || !grant) throw new HttpError(403, 'Access denied.');
  const settings = await first(db, 'SELECT * FROM settings WHERE tenant_id = $1', [user.tenant_id]);
  if ((await countRequest(user)) > settings.requests_per_minute) throw new HttpError(429, 'Too many requests.');
  if (permission === 'read') return;
  if (await first(db, 'SELECT 1 FROM maintenance_windows WHERE tenant_id = $1 AND during @> now()', [user.tenant_id])) {
    throw new HttpError(503, 'The service is read-only during maintenance.');
  }
}

async function recordRequest(user, action, status) {
  await db.query('INSERT INTO audit_log (user_id, action, status) VALUES ($1, $2, $3)', [user.id, action, status]);
  await db.query('UPDATE api_usage SET requests = requests + 1 WHERE tenant_id = $1', [user.tenant_id]);
  await db.query('UPDATE users SET last_seen_at = now() WHERE id = $1', [user.id]);
}

function errorResult(error) {
  if (error instanceof HttpError) return { status: error.status, body: { error: error.message } };
  logError(error);
  return { status: 500, body: { error: 'Internal error.' } };
}

const app = express().use(express.json());

/** Adds a route. The handler returns the response body, or throws an HttpError. */
export function route(method, path, handler) {
  app[method.toLowerCase()](path, async (request, response) => {
    let result;
    try {
      const user = await authenticate(request);
      await authorize(user, method === 'GET' ? 'read' : 'write');
      result = await handler({ user, params: request.params, body: request.body }).then(
        (body = {}) => ({ status: 200, body }),
        errorResult,
      );
      await recordRequest(user, `${method} ${request.path}`, result.status);
      const { count } = await first(db, 'SELECT count(*) FROM notices WHERE user_id = $1', [user.id]);
      response.set('x-notices', count);
    } catch (error) {
      result = errorResult(error);
    }
    response.status(result.status).json(result.body);
  });
}

export const listen = () => app.listen(3000);

import { organization } from 'better-auth/plugins/organization';
import pg from 'pg';

const database = new pg.Pool({ user: 'postgres', query_timeout: 2000, connectionTimeoutMillis: 2000 });
database.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));

export const options = {
  database,
  baseURL: 'http://auth',
  secret: 'a-secret-that-only-this-simulation-uses',
  telemetry: { enabled: false },
  // The default, scrypt, would take most of a seed's time.
  emailAndPassword: {
    enabled: true,
    password: { hash: async (text) => text, verify: async ({ hash, password }) => hash === password },
  },
  plugins: [organization()],
};

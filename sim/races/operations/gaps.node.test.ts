import { expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { report } from './service.fixture.js';

test.skipIf(!hasDatabases)("an operation that always fails shows PostgreSQL's error", async () => {
  const code = "const handle = (response) => pool.query('TABLE absent').catch(() => (response.statusCode = 500));";
  const text = await report(code, { db: postgres() });
  expect(text).toMatch(/always failed: 500.*\n {2}db: TABLE absent\n +→ ERROR 42P01: relation "absent" does not exist/);
});

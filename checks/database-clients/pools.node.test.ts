// The pools of the other libraries are tested in `sim/races/operations`.
import { expect, test } from 'vitest';
import { hasMysql } from '../../sim/database/database.fixture.js';
import { mysql } from '../../sim/database/databases.js';
import { entriesIn, report } from '../../sim/races/operations/service.fixture.js';
import { hasPackages } from '../../test-support/installed-packages.fixture.js';
import { FOLDER } from './scenarios.js';

test.skipIf(!hasMysql() || !hasPackages(`${FOLDER}/programs`))(
  "operations finds a connection of Sequelize's pool that a forgotten transaction keeps",
  async () => {
    const code = `const { Sequelize } = createRequire(${JSON.stringify(`${FOLDER}/programs/`)})('sequelize');
      const db = new Sequelize('mysql://root@db/test', { logging: false, pool: { max: 20 } });
      async function handle() { await db.transaction(); }`;
    const text = await report(code, { db: mysql() });
    expect(entriesIn(text), text).toContain('send + send: unreleased connection');
  },
);

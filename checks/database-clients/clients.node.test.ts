import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { hasDatabases, hasMysql } from '../../sim/database/database.fixture.js';
import { processStepsOf } from '../../sim/explanation/process/process-steps.js';
import { simulate } from '../../sim/process/simulate.fixture.js';
import { sized } from '../../test-support/long-run.fixture.js';
import { hasPackages } from '../../test-support/installed-packages.fixture.js';
import { clientScenario, FOLDER, taggedScenario } from './scenarios.js';

const LIBRARIES = ['pg', 'postgres', 'knex', 'kysely', 'drizzle', 'typeorm', 'ioredis', 'redis', 'bullmq', 'pg-boss'];
const DRIVERS = ['pg', 'pg-callbacks', 'pg-client', 'postgres', 'knex', 'ioredis', 'ioredis-auto', 'redis'];
const QUEUES = ['redis-list', 'bullmq', 'pg-boss', 'graphile-worker'];
const MYSQL_LIBRARIES = ['mysql2', 'mysql-knex', 'mysql-sequelize', 'mysql-typeorm', 'mysql-prisma'];
const MYSQL_DRIVERS = ['mysql2', 'mysql2-callbacks', 'mysql-knex', 'mysql-sequelize', 'mysql-typeorm', 'mysql-mariadb'];
const WORKS = '%s works with TLS, and its statements have their source lines';
const HAS_OWNERS = '%s: each statement has its request or job, and observing changes nothing';
const isInstalled = hasPackages(`${FOLDER}/programs`);

describe.skipIf(!hasDatabases || !isInstalled)('an unmodified client library', () => {
  test.each(LIBRARIES)(WORKS, expectSourceLines);
  test.each([...DRIVERS, ...QUEUES])(HAS_OWNERS, expectOwners);
});

describe.skipIf(!hasMysql() || !isInstalled)('an unmodified client library of MySQL', { tags: 'long' }, () => {
  test.each(MYSQL_LIBRARIES)(WORKS, expectSourceLines);
  test.each(MYSQL_DRIVERS)(HAS_OWNERS, expectOwners);
});

async function expectSourceLines(library: string): Promise<void> {
  const source = readFileSync(`${FOLDER}/programs/${library}.mjs`, 'utf8').split('\n');
  const place = `programs/${library}.mjs:${source.findIndex((line) => line.includes('Sends the id')) + 1}`;
  for (const hasTls of sized([true], [true, false])) {
    const { violation, lines, result } = await simulate(clientScenario(library, hasTls, 'none'));
    expect([violation, lines]).toEqual([undefined, []]);
    const statements = [...processStepsOf(result.narration).values()].flatMap(({ sent }) =>
      sent.flatMap(({ statement }) => statement ?? []),
    );
    for (const id of ['7001', '7002', '7003'])
      expect(statements.find(({ text }) => text.includes(id))).toMatchObject({
        caller: { place: expect.stringContaining(place) },
        reply: { isError: false },
      });
  }
}

async function expectOwners(library: string): Promise<void> {
  const scenario = taggedScenario(library);
  for (let seed = 1; seed <= sized(1, 6); seed++) {
    const run = async (narrate: boolean, keepAccesses: boolean) =>
      (await simulate(scenario, { seed }, { narrate, keepAccesses, keepTrace: false })).result;
    const { accessLog, violations, fingerprint } = await run(false, true);
    expect(violations).toEqual([]);
    const owners = (tag: RegExp) => [
      ...new Set(
        accessLog.accesses.flatMap(({ text, work }) => tag.exec(text)?.map((found) => `${found} ${work.id}`) ?? []),
      ),
    ];
    expect(owners(/tag\d/).sort()).toEqual([1, 2, 3, 4, 5, 6, 7].map((n) => `tag${n} client POST / #${n}`));
    if (QUEUES.includes(library)) {
      const jobs = owners(/job\d+/).map((line) => line.replace(/^\S+ /, ''));
      expect(jobs).toEqual(Array(21).fill(expect.stringMatching(/^api job /)));
      expect(new Set(jobs).size).toBe(21);
    }
    if (!sized(/pg-callbacks|auto/.test(library), true)) continue;
    const [plain, narrated] = [await run(false, false), await run(true, true)];
    expect([plain.fingerprint, narrated.fingerprint]).toEqual([fingerprint, fingerprint]);
    expect(narrated.accessLog).toMatchObject(accessLog);
  }
}

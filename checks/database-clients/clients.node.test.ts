import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { hasDatabases } from '../../sim/database/database.fixture.js';
import { statementsOf } from '../../sim/explanation/database/sequences.js';
import { processStepsOf } from '../../sim/explanation/process/process-steps.js';
import { simulate } from '../../sim/process/simulate.fixture.js';
import { sized } from '../vitest/long-run.fixture.js';
import { clientScenario, FOLDER } from './scenarios.js';

const LIBRARIES = ['pg', 'postgres', 'knex', 'kysely', 'drizzle', 'typeorm', 'ioredis', 'redis', 'bullmq', 'pg-boss'];

describe.skipIf(!hasDatabases)('an unmodified client library', () => {
  beforeAll(() => {
    execFileSync('npm', ['install', '--no-save', '--ignore-scripts', '--no-audit', '--prefer-offline'], {
      cwd: `${FOLDER}/programs`,
    });
  });

  test.each(LIBRARIES)('%s works with TLS, and its statements have their source lines', async (library) => {
    const source = readFileSync(`${FOLDER}/programs/${library}.mjs`, 'utf8').split('\n');
    const place = `programs/${library}.mjs:${source.findIndex((line) => line.includes('Sends the id')) + 1}`;
    for (const hasTls of sized([true], [true, false])) {
      const { violation, lines, result } = await simulate(clientScenario(library, hasTls, 'none'));
      expect([violation, lines]).toEqual([undefined, []]);
      const statements = [...processStepsOf(result.narration).values()].flatMap(statementsOf);
      for (const id of ['7001', '7002', '7003'])
        expect(statements.find(({ text }) => text.includes(id))).toMatchObject({
          caller: { place: expect.stringContaining(place) },
          reply: { isError: false },
        });
    }
  });
});

// To hunt one library: LIBRARY=knex npx orrery hunt dist/checks/database-clients/scenarios.js#underFaults
import { resolve } from 'node:path';
import type { ScenarioDefinition } from '../../sim/define-scenario.js';
import { mysql, nodeProcess, postgres, redis, scenario, type Scenario } from '../../sim/user-index.js';

export const FOLDER = resolve('checks/database-clients');
const init = 'create table deposits (id int primary key); create table totals as select 0 as n';

const sqlFor = (library: string) => (library.startsWith('mysql') ? mysql : postgres)({ init });

/** @param library The name of a file in `programs/`. */
export function clientScenario(
  library: string,
  hasTls: boolean,
  faults: NonNullable<ScenarioDefinition['faults']>,
): Scenario {
  return scenario({
    name: library,
    programs: {
      db: () => [/redis|bullmq/.test(library) ? redis({ settings: { appendfsync: 'always' } }) : sqlFor(library)],
      client: () => [nodeProcess(`${FOLDER}/programs/main.mjs`, { env: { LIBRARY: library, TLS: hasTls } })],
    },
    setup: () => ({ nodes: [{ id: 'db' }, { id: 'client', role: 'client' }] }),
    faults,
    healMs: 120_000,
  });
}

/** @param library The name of a sender in `programs/tagged-server.mjs`. */
export function taggedScenario(library: string): Scenario {
  return scenario({
    name: library,
    programs: {
      db: () => [/redis|bullmq/.test(library) ? redis() : sqlFor(library)],
      api: () => [nodeProcess(`${FOLDER}/programs/tagged-server.mjs`, { env: { LIBRARY: library } })],
      client: () => [nodeProcess(`${FOLDER}/programs/tagged-client.mjs`)],
    },
    setup: () => ({ nodes: [{ id: 'db' }, { id: 'api' }, { id: 'client', role: 'client' }] }),
    faults: 'none',
    properties: {
      sometimes: { exited: () => ({ observe: ({ observation }) => observation.type === 'process-exited' }) },
    },
    endsWhen: 'exited',
  });
}

export const underFaults = clientScenario(process.env['LIBRARY'] ?? 'pg', false, {});

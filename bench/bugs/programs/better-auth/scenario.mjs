import { nodeProcess, postgres, scenario } from '../../../../dist/sim/user-index.js';
import { clientsFinish } from '../../../../dist/props/index.js';

const program = (name) => nodeProcess(new URL(`./${name}.mjs`, import.meta.url), { env: { PGHOST: 'db' } });
const noRows = (sql, message) => () => ({ end: ({ query }) => (query('db', sql).length > 0 ? message : undefined) });

export default scenario({
  name: 'better-auth',
  programs: {
    db: () => [postgres({ init: program('migrate') })],
    auth: () => [program('server')],
    client: () => [program('client')],
  },
  setup: () => ({ nodes: [{ id: 'db' }, { id: 'auth' }, { id: 'client', role: 'client' }] }),
  faults: {},
  properties: {
    eventually: {
      clientsFinish,
      usersHaveAccounts: noRows('select id from "user" except select "userId" from account', 'a user has no account'),
      organizationsHaveMembers: noRows(
        'select id from organization except select "organizationId" from member',
        'an organization has no member',
      ),
    },
  },
});

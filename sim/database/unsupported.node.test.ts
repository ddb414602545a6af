import { expect, it } from 'vitest';
import { simulateProgram } from '../process/simulate.fixture.js';

const SQLITE = 'native SQLite is not supported, so configure your service for postgres() or mysql()';
const MONGODB = 'MongoDB cannot be simulated, only PostgreSQL, MySQL and Redis';

it.each([
  ['node:sqlite', SQLITE, "require('node:sqlite')"],
  ['an SQLite addon', SQLITE, "require('better-sqlite3').open()"],
  ['MongoDB on localhost', MONGODB, "require('net').connect(27017)"],
  [
    'MongoDB on another host',
    MONGODB,
    "throw Object.assign(new Error('mongo'), { name: 'MongoServerSelectionError' })",
  ],
])('a service that needs %s is told what it can use', async (_, advice, source) => {
  const { violation } = await simulateProgram({
    'main.cjs': source,
    'node_modules/better-sqlite3/index.js': "module.exports = require('./sqlite.node')",
    'node_modules/better-sqlite3/package.json': '{}',
    'node_modules/better-sqlite3/sqlite.node': '',
  });
  expect(violation).toContain(advice);
});

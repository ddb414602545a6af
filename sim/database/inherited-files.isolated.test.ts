import { closeSync } from 'node:fs';
import koffi from 'koffi';
import { expect, it, onTestFinished } from 'vitest';
import { hasDatabases, queryFresh } from './database.fixture.js';
import { postgres } from './databases.js';

// This needs a process that has not started a supervisor yet.
it.skipIf(!hasDatabases)(
  'PostgreSQL starts although native code has left files open without close-on-exec',
  async () => {
    const dup = koffi.load(null).func('int dup(int fd)');
    const fds = Array.from({ length: 80 }, () => dup(2) as number);
    onTestFinished(() => fds.forEach((fd) => closeSync(fd)));
    let rows: unknown;
    await queryFresh(postgres(), (query) => void (rows = query('db', 'select 1 as one')));
    expect(rows).toEqual([{ one: 1 }]);
  },
);

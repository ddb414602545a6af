import { expect, it } from 'vitest';
import { versionIn } from './installation.js';

it.each([
  ['postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)', 'PostgreSQL', '15.18'],
  ['Redis server v=7.0.15 sha=00000000:0', 'Redis', '7.0.15'],
  ['Valkey server v=8.1.1 sha=00000000:0', 'Valkey', '8.1.1'],
  ['Server v=7.2.5 sha=00000000:0', 'Valkey', '7.2.5'],
])('reads the version in %s', (output, name, number) => expect(versionIn(output)).toEqual({ name, number }));

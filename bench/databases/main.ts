// Usage: npm run bench -- databases [SEEDS]
// Measures what a seed with PostgreSQL costs, server included, and whether memory or disk use grows. Each line of JSON covers
// 100 seeds. `fingerprints` is a hash of all seeds so far, for comparing two executions.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { createCalendar } from '../../runtime/node/calendar.js';
import { treeCpuMs } from '../../sim/database/process-tree.fixture.js';
import { homeFolder } from '../../sim/database/server/folders.js';
import { runInlineAsync } from '../../sim/process/microtasks.js';
import { bank } from './bank.js';

const SEEDS_PER_LINE = 100;
const seeds = Number(process.argv[2] ?? 1_000);
if (!(seeds > 0 && seeds % SEEDS_PER_LINE === 0)) throw new RangeError(`SEEDS must be a multiple of ${SEEDS_PER_LINE}`);

function diskMb(): number {
  const own = readdirSync(homeFolder()).filter((name) => name.startsWith(`work-${process.pid}-`));
  return Number(
    /(\d+)\s+\S+\n$/.exec(execFileSync('du', ['-smc', ...own], { cwd: homeFolder(), encoding: 'utf8' }))![1],
  );
}

const calendar = createCalendar();
const hash = createHash('sha256');
let lastCpuMs = 0;
for (let seed = 1; seed <= seeds; seed++) {
  const { fingerprint, violations } = await runInlineAsync(bank, { seed }, { calendar });
  if (violations.length > 0) throw new Error(`seed ${seed}: ${violations[0]!.message}`);
  hash.update(fingerprint);
  if (seed % SEEDS_PER_LINE !== 0) continue;
  globalThis.gc?.();
  const [cpuMs, { heapUsed, rss }] = [treeCpuMs(process.pid), process.memoryUsage()];
  const figures = {
    seeds: seed,
    cpuMsPerSeed: Math.round((cpuMs - lastCpuMs) / SEEDS_PER_LINE),
    heapMb: Math.round(heapUsed / 2 ** 20),
    rssMb: Math.round(rss / 2 ** 20),
    diskMb: diskMb(),
    openFiles: readdirSync('/proc/self/fd').length,
    fingerprints: hash.copy().digest('hex').slice(0, 16),
  };
  console.log(JSON.stringify(figures));
  lastCpuMs = cpuMs;
}

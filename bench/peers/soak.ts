import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { flag, parseFlags } from '../flags.js';
import { Place, type Application } from './place.js';
import { startEtcd, writeCluster } from './servers.js';

const HELP = `Submits large tasks at a steady rate, and prints each minute's peak memory and disk use. A refusal ends the run.`;

const SAMPLES_PER_MINUTE = 12;
const COLUMNS = ['minute', 'seconds', 'started', 'residentMb', 'storeDiskMb'] as const;

const flags = parseFlags(HELP, {
  cluster: flag.oneOf('one or three Raft nodes, or one node on etcd', ['one', 'three', 'etcd']),
  minutes: flag.number('how long to run', 30, 1, 1_440),
  rate: flag.number('tasks per second', 60, 1, 10_000),
  bytes: flag.number('size of each input', 50_000, 0, 400_000),
  json: flag.on('print one JSON object per minute'),
});

async function writeConfigs(place: Place): Promise<readonly string[]> {
  if (flags.cluster !== 'etcd') return writeCluster(place, flags.cluster === 'one' ? 1 : 3);
  return writeCluster(place, 1, { coordinator: 'etcd', etcd: { endpoints: [await startEtcd(place)] } });
}

function bytesUnder(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.reduce((sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0), 0);
}

async function soak(place: Place): Promise<void> {
  const { minutes, rate, bytes: inputBytes } = flags;
  const configs = await writeConfigs(place);
  const members = configs.map(() => place.startApplication());
  const onEach = <T>(call: (member: Application, index: number) => Promise<T>): Promise<T[]> =>
    Promise.all(members.map(call));
  await onEach((member, n) => member('open', { library: 'orrery', settings: { config: configs[n]! }, slots: 8 }));
  const storeFolder = join(place.folder, flags.cluster === 'etcd' ? 'etcd' : 'n1/log');
  const perSecond = rate / members.length;
  const count = Math.ceil((60 * perSecond) / SAMPLES_PER_MINUTE);
  const fromMs = performance.now();
  if (!flags.json) console.log(COLUMNS.join('  '));
  for (let minute = 1; minute <= minutes; minute++) {
    let [residentMb, storeDiskMb] = [0, 0];
    for (let sample = 0; sample < SAMPLES_PER_MINUTE; sample++) {
      await onEach((member) => member('submitSteadily', { count, perSecond, inputBytes }));
      residentMb = Math.max(
        residentMb,
        Math.round(Math.max(...(await onEach((member) => member('residentBytes')))) / 1e6),
      );
      storeDiskMb = Math.max(storeDiskMb, Math.round(bytesUnder(storeFolder) / 1e6));
    }
    const started = (await onEach((member) => member('takeLatenciesMs'))).flat().length;
    const row = { minute, seconds: Math.round((performance.now() - fromMs) / 1000), started, residentMb, storeDiskMb };
    console.log(
      flags.json ? JSON.stringify(row) : COLUMNS.map((name) => String(row[name]).padStart(name.length)).join('  '),
    );
  }
}

const place = new Place();
const interrupt = (): void => void place.close().finally(() => process.exit(1));
process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
await soak(place).finally(() => place.close());

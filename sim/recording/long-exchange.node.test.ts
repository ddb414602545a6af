import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { players } from '../../runtime/actor/long-exchange.fixture.js';
import { startNode } from '../../runtime/node/index.js';
import { readRecording } from '../../runtime/node/recording/read-recording.js';
import { replayIncarnation } from './replay-incarnation.js';

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-exchange-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

it('a real node in an endless exchange fires timers, replies and stops, and its recording replays', async () => {
  const dataDirectory = temporaryFolder();
  const observed: string[] = [];
  const node = await startNode({
    node: 'n1',
    cluster: 'c',
    listen: { host: '127.0.0.1', port: 0 },
    peers: {},
    dataDirectory,
    actors: players(),
    recording: { maxBytes: 1e9 },
    observed: ({ observation }) => observed.push(observation.type),
    halted: (reason) => observed.push(reason),
  });
  onTestFinished(() => node.stop());
  node.connect(() => undefined).ask('left', { type: 'play', rounds: 0 });
  await vi.waitFor(() => expect(observed).toEqual(['node-started', 'due']), { timeout: 60_000, interval: 1 });
  const { played } = await node.ask('left', { type: 'score' }, { timeoutMs: 60_000 });
  await node.stop();
  const { difference, step } = replayIncarnation(readRecording(dataDirectory)[0], players());
  expect(difference).toBeUndefined();
  expect(step).toBeGreaterThan(2 * Number(played));
});

it('replays a recording of 0.5.0, in which one event has 3,000 turns', () => {
  const folder = temporaryFolder();
  const stored = readFileSync(new URL('../../checks/compatibility/stored/0.5.0/ping-pong.rec.gz', import.meta.url));
  writeFileSync(join(folder, 'life-000001.rec'), gunzipSync(stored));
  const { difference, states } = replayIncarnation(readRecording(folder)[0], players());
  expect([difference, states.get('left')]).toMatchObject([undefined, { played: 1500 }]);
});

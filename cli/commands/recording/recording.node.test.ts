import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { startNode, type ClientMessage, type NodeEvent, type NodeOptions } from '../../../runtime/node/index.js';
import { readRecording } from '../../../runtime/node/recording/read-recording.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { replayIncarnation } from '../../../sim/recording/replay-incarnation.js';
import { runHere, type EndedCommand } from '../../command-line.fixture.js';
import { ESCAPE, ledgerProgram } from './ledger.fixture.js';

const actors = ledgerProgram('n1', null);
const NOTE = { type: 'note', text: 'a secret' };
let folder: string;
let firstRecording: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'orrery-recording-'));
  firstRecording = join(folder, 'n1/recording/life-000001.rec');
  const built = fileURLToPath(new URL('../../../dist/cli/commands/recording/ledger.fixture.js', import.meta.url));
  writeFileSync(join(folder, 'program.mjs'), `export { ledgerProgram as default } from ${JSON.stringify(built)};`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

interface Incarnation {
  readonly state: unknown;
  readonly events: readonly NodeEvent[];
  readonly observed: readonly ObservedRecord[];
}

/** Starts a real node, sends it these requests, waits for its work to finish, and stops it. */
async function live(questions: readonly ClientMessage[], options: Partial<NodeOptions> = {}): Promise<Incarnation> {
  const events: NodeEvent[] = [];
  const observed: ObservedRecord[] = [];
  const node = await startNode({
    node: 'n1',
    cluster: 'test',
    actors,
    listen: { host: '127.0.0.1', port: 0 },
    peers: {},
    dataDirectory: join(folder, 'n1'),
    journal: 'written',
    recording: { maxBytes: 1_000_000 },
    // Call `done` synchronously from `start`. The recorder then receives the result while it is still processing the
    // handler's outputs.
    work: ({ done }) => ({ start: (id) => done(id, { ok: true, value: Math.random() }), cancel: () => undefined }),
    event: (event) => events.push(event),
    observed: (record) => observed.push(record),
    ...options,
  });
  try {
    for (const request of questions) await new Promise((answered) => node.connect(answered).ask('ledger', request));
    await expect
      .poll(() => observed.map(({ observation }) => observation.type), { timeout: 30_000 })
      .toContain('worked');
    return { state: node.stateOf('ledger'), events, observed };
  } finally {
    await node.stop();
  }
}

function recording(...args: readonly string[]): Promise<EndedCommand> {
  return runHere(folder, 'recording', ...args, '--program', 'program.mjs');
}

describe('a recording node', () => {
  it('replays to the same states for each incarnation, without its log', async () => {
    const lived = [await live([NOTE, { type: 'note', text: NaN }]), await live([NOTE, NOTE])];
    rmSync(join(folder, 'n1/log'), { recursive: true });
    const replays = readRecording(join(folder, 'n1')).map((incarnation) => replayIncarnation(incarnation, actors));
    expect(replays.map(({ difference }) => difference)).toEqual([undefined, undefined]);
    expect(replays.map(({ states }) => states.get('ledger'))).toEqual(lived.map(({ state }) => state));
    expect(statSync(firstRecording).mode & 0o777).toBe(0o600);
  });

  it('records an event before releasing any of its outputs', async () => {
    const copy = join(folder, 'copy');
    await live([NOTE], {
      work: ({ done }) => ({
        start(id) {
          cpSync(join(folder, 'n1/recording'), copy, { recursive: true });
          done(id, { ok: true, value: null });
        },
        cancel: () => undefined,
      }),
    });
    const [start, other] = [vi.fn(), vi.fn()];
    const outlets = {
      work: { start, cancel: other },
      timers: { set: other, cancel: other },
      network: { send: other },
      observe: other,
      halted: other,
    };
    replayIncarnation(readRecording(copy)[0]!, actors, { watcher: { outlets, beforeEvent: other, diskAsked: other } });
    expect(start).toHaveBeenCalledOnce();
  });

  it('keeps running when its recordings together reach the size limit', async () => {
    await live([NOTE]);
    const maxBytes = 2 * statSync(firstRecording).size;
    const { events } = await live(Array(20).fill(NOTE), { recording: { maxBytes } });
    expect(events).toEqual([
      { type: 'recording-ended', reason: expect.stringContaining(`limit of ${maxBytes} bytes`) },
    ]);
    const [first, second] = readRecording(join(folder, 'n1'));
    expect(first!.bytes + second!.bytes).toBeLessThanOrEqual(maxBytes);
    expect(replayIncarnation(second!, actors).difference).toBeUndefined();
  });

  it('can be replayed from a file truncated at any point', async () => {
    await live([NOTE]);
    await live([NOTE]);
    for (let length = statSync(firstRecording).size; length >= 0; length -= 37) {
      truncateSync(firstRecording, length);
      expect(replayIncarnation(readRecording(join(folder, 'n1'))[0]!, actors).difference).toBeUndefined();
    }
  });

  it('rejects an invalid size limit', async () => {
    await expect(live([], { recording: { maxBytes: NaN } })).rejects.toThrow('recording.maxBytes');
    expect(existsSync(firstRecording)).toBe(false);
  });
});

describe('orrery recording', () => {
  it.each([
    ['state', 'ledger has a different state after "escape".'],
    ['answer', 'ledger has different effects when handling "escape"'],
    ['clock', 'ledger has different effects when handling "escape"'],
    ['failure', 'ledger has different effects when handling "escape"'],
  ])("reports the step at which an outside value leaks into an actor's %s", async (into, message) => {
    const { observed } = await live([NOTE, { type: 'escape', into }, NOTE]);
    expect(await recording('check', 'n1')).toMatchObject({ code: 0, stdout: expect.stringMatching(/stopped.*equal/) });
    vi.stubEnv(ESCAPE, 'another world');
    const { step } = observed.find(({ observation }) => observation.type === 'escaped')!;
    const stdout = expect.stringContaining(`n1:${step} (recording 1) differs: ${message}`);
    expect(await recording('check', 'n1')).toMatchObject({ code: 3, stdout });
  });

  it('reports the range of steps in which a large state diverged', async () => {
    const { observed } = await live([
      { type: 'note', text: 'long'.repeat(20_000) },
      { type: 'escape', into: 'state' },
      NOTE,
    ]);
    vi.stubEnv(ESCAPE, 'another world');
    const { step } = observed.find(({ observation }) => observation.type === 'escaped')!;
    const { difference } = replayIncarnation(readRecording(join(folder, 'n1'))[0]!, actors);
    expect(difference).toMatchObject({ actor: 'ledger' });
    expect(difference?.earliestStep).toBeLessThanOrEqual(step);
    expect(difference?.step).toBeGreaterThanOrEqual(step);
  });

  it('shows a state after a step, and what the step changed', async () => {
    await live([NOTE, { type: 'note', text: 'later' }]);
    const first = await recording('state', 'n1', 'ledger', '--at', 'n1:1');
    expect(first.stdout).toMatch(/^n1\/ledger after step n1:1 of recording 1.*a secret/s);
    expect(first.stdout).not.toContain('later');
    expect((await recording('state', 'n1', 'n1/ledger')).stdout).toContain('later');
    expect((await recording('state', 'n1', 'ledger', '--at', '1', '--diff')).stdout).toMatch(/^lines.* -> .*a secret/m);
  });

  it('rejects invalid input with a reason', async () => {
    await live([NOTE]);
    const refusal = (message: string): object => ({ code: 2, stderr: expect.stringContaining(message) });
    expect(await recording('check', 'n2')).toMatchObject(refusal('n2 holds no recording'));
    expect(await recording('check', 'n1', 'n1/recording')).toMatchObject(refusal('both from node n1'));
    expect(await recording('state', 'n1', 'leger')).toMatchObject(refusal('Available actors: ledger'));
    expect(await recording('state', 'n1', 'ledger', '--at', 'n1:99')).toMatchObject(refusal('ends with step n1:3'));
    expect(await runHere(folder, 'recording', 'check', 'n1')).toMatchObject(refusal('Use --program'));
    const whole = readFileSync(firstRecording, 'latin1');
    writeFileSync(firstRecording, whole.replace('a secret', 'a sacret'), 'latin1');
    expect(await recording('check', 'n1')).toMatchObject(refusal('life-000001.rec is damaged at byte'));
    writeFileSync(firstRecording, whole.replace('recording 1', 'recording 2'), 'latin1');
    expect(await recording('check', 'n1')).toMatchObject(refusal('of version 2'));
  });
});

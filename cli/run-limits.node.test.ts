import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { readArtifact } from '../sim/artifact/artifact.js';
import { UserProject, type Ended } from './user-project.fixture.js';

const project = new UserProject();
afterAll(() => project.remove());

const AGAIN = "context.setTimer('t', 1, { type: 'go', n });";
const FILLS = 'state.kept ??= []; for (let i = 0; i < 400; i++) state.kept.push(new Array(1_000).fill(i));';

/** Runs `orrery hunt` for one seed, then replays the saved failure file without any options. */
function huntAndReplay(
  name: string,
  handler: string,
  options: readonly string[],
  more?: string,
): readonly [Ended, Ended] {
  const file = project.scenario(name, handler, more === undefined ? {} : { more });
  const hunted = project.orrery('hunt', file, '--seeds', '1', '--workers', '1', ...options);
  return [hunted, project.orrery('replay', `orrery-out/${name}-1.json`)];
}

describe('the limits of a run', () => {
  it.each([
    ['steps', AGAIN, ['--max-steps', '50'], 'step-limit'],
    ['heap', `${FILLS} ${AGAIN}`, ['--seed-memory', '100'], 'run-ends'],
    ['time', 'if (n === 2) for (;;);', ['--seed-timeout', '2'], 'run-ends'],
  ])('are stored in its artifact, so the replay fails the same way: %s', (name, handler, options, property) => {
    const [hunted, replayed] = huntAndReplay(name, handler, options);
    expect(hunted.out).toContain(property);
    expect(replayed.out).toMatch(new RegExp(`violated: ${property}[^]*reproduces`));
    expect([hunted.code, replayed.code]).toEqual([1, 1]);
  });

  it('include whether the nondeterminism guard was on', () => {
    const [hunted, replayed] = huntAndReplay('unwatched', `if (Date.now() > 0) throw new Error('bug');`, [
      '--no-guard',
    ]);
    expect([hunted.code, replayed.code]).toEqual([1, 1]);
    expect(replayed.out).toContain('reproduces, as recorded');
  });

  it('also apply to a replay with another fault plan', () => {
    project.shell(`echo '{ "faults": [] }' > no-faults.json`);
    const replay = (name: string) => project.orrery('replay', `orrery-out/${name}-1.json`, '--plan', 'no-faults.json');
    expect(replay('steps')).toMatchObject({ code: 1, out: expect.stringContaining('more than 50 steps') });
    expect(replay('unwatched').code).toBe(1);
  });

  it('are omitted from the artifact if they are the defaults', () => {
    huntAndReplay('plain', `throw new Error('bug');`, []);
    const text = (name: string): string => project.shell(`cat orrery-out/${name}-1.json`).out;
    expect(JSON.parse(text('plain'))).not.toHaveProperty('limits');
    expect(JSON.parse(text('steps'))).toMatchObject({ version: 7, limits: { maxSteps: 50 } });
    expect(readArtifact(join(project.folder, 'orrery-out/steps-1.json')).limits).toEqual({ maxSteps: 50 });
  });

  it('are kept when the run is minimised', async () => {
    const { out, code } = await project.orreryHere('minimise', 'orrery-out/steps-1.json');
    expect(out).toContain('more than 50 steps');
    expect(code).toBe(0);
    expect((await project.orreryHere('replay', 'orrery-out/steps-1-small.json')).out).toContain(
      'reproduces, as recorded',
    );
  });
});

it('a run whose property calls process.exit reproduces without killing the replay command', () => {
  const more = `properties: { eventually: { odd: () => ({ end: () => process.exit(0) }) } },`;
  const [hunted, replayed] = huntAndReplay('ends', '', [], more);
  expect(hunted.out).toContain('process.exit(0)');
  expect(replayed.out).toMatch(/violated: run-ends[^]*reproduces, as recorded/);
  expect([hunted.code, replayed.code]).toEqual([1, 1]);
});

// The checks of the actor and process simulators.
import assert from 'node:assert/strict';
import { copyFileSync, existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CLI, ROOT, type Check, type Workspace } from './workspace.js';

const ARTIFACTS = join(ROOT, 'orrery-out/portable-artifacts');
const SCENARIOS = join(ROOT, 'checks/portable/programs/scenarios.ts');
const EXPRESS = join(ROOT, 'examples/08-express-race');
const FAILING = [
  join(EXPRESS, 'scenario.ts'),
  `${SCENARIOS}#unsynced`,
  join(ROOT, 'examples/01-counter/scenario.ts#countingBuggy'),
];

export async function saveArtifacts(workspace: Workspace): Promise<void> {
  rmSync(ARTIFACTS, { recursive: true, force: true });
  await workspace.run(1, CLI, 'hunt', ...FAILING, '--workers', '1', '--out', ARTIFACTS);
}

export const SIMULATOR_CHECKS: Readonly<Record<string, Check>> = {
  async artifacts(workspace) {
    assert(existsSync(ARTIFACTS), `run "npm run tool -- portable --save" on Linux first, and copy ${ARTIFACTS}`);
    const files = readdirSync(ARTIFACTS).map((name) => join(ARTIFACTS, name));
    assert.equal(files.length, FAILING.length);
    for (const file of files) {
      const output = await workspace.run(1, CLI, 'replay', file);
      assert.match(output, /the same step, violation and fingerprint/);
    }
  },

  async vitest(workspace) {
    for (const name of ['server.ts', 'seats.spec.ts']) copyFileSync(join(EXPRESS, name), join(workspace.folder, name));
    workspace.write('vitest.config.js', 'export default { test: { server: { deps: { external: [/dist/] } } } };');
    const output = await workspace.run(1, 'node_modules/vitest/vitest.mjs', 'run');
    assert.match(output, /expected \[ 201, 201 \]/);
    const artifact = /orrery-out[\\/][\w-]+\.json/.exec(output)![0];
    assert.match(await workspace.run(0, CLI, 'explain', artifact), /server\.ts:\d+/);
  },

  async compare(workspace) {
    workspace.write('one.yaml', 'tasks: [{ id: a, schedule: now, run: { shell: "true" } }]');
    const options = '--tasks one.yaml --coordinators gossip --seeds 1..1 --thread-ms 1500 --report report.html';
    assert.match(await workspace.run(0, CLI, 'compare', ...options.split(' ')), /determinism check passed/);
  },

  async hunt(workspace) {
    await workspace.run(0, CLI, 'hunt', `${SCENARIOS}#files`, '--seeds', '10', '--workers', '2');
    assert.match(await workspace.run(1, CLI, 'hunt', FAILING[0]!, '--workers', '1'), /'201,201' == '201,409'/);
    assert(!existsSync(join(ROOT, 'bookings.log')), 'the server wrote to the real disk');
  },
};

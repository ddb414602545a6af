import type { RolloutStatus, VersionChange, VersionStatus } from '../../../scheduler/requests/index.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { expectResult } from '../../client/expect-result.js';
import type { TaskFlags } from '../../client/flags.js';
import { formatTime } from '../task/list-tasks.js';
import { withNode } from '../../client/with-node.js';

export interface ChangeFlags extends TaskFlags {
  readonly force?: true;
}

const HEADS = ['ROLLOUT', 'VERSION', 'ATTEMPTS', 'FAILED', 'MEAN', 'RECENT', 'STATE'];
const RECENT_SHOWN = 20;

const NONE_COUNTED = 'no attempts have been recorded for any task with versions';
const BY_ITS_NAME = 'if the rollout has its own name, use that name instead of the task id';

export async function listRollouts(name: string | undefined, flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const rollouts: RolloutStatus[] = [];
    let after: string | undefined;
    do {
      const page = await expectResult(client, { verb: 'rollouts', name, after }, 'rollouts');
      rollouts.push(...page.rollouts);
      after = page.next;
    } while (after !== undefined);
    if (flags.json === true) output.print(JSON.stringify({ rollouts }, null, 2));
    else if (rollouts.length === 0)
      output.note(name === undefined ? NONE_COUNTED : `no attempts have been recorded for ${name}; ${BY_ITS_NAME}`);
    else
      printTable(
        output,
        HEADS,
        rollouts.flatMap((rollout) => rowsOf(output, rollout)),
        [2, 3, 4],
      );
    return EXIT.fine;
  });
}

function rowsOf(output: Output, { name, stable, versions }: RolloutStatus): readonly string[][] {
  return versions
    .toSorted((left, right) => left.name.localeCompare(right.name, 'en', { numeric: true }))
    .map((version) => [
      name,
      version.name,
      String(version.attempts),
      String(version.failures),
      version.attempts === 0 ? '' : formatDuration(version.totalMs / version.attempts),
      version.recent.slice(-RECENT_SHOWN),
      version.name === stable ? 'stable' : formatRollback(output, version),
    ]);
}

function formatRollback(output: Output, { rolledBack }: VersionStatus): string {
  if (rolledBack === null) return '';
  return `${output.colours.red('rolled back')} ${formatTime(output, rolledBack.atMs)}: ${rolledBack.reason}`;
}

export async function changeVersion(wanted: VersionChange, flags: ChangeFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const result = await expectResult(
      client,
      { verb: 'change-version', ...wanted, force: flags.force },
      'version-changed',
    );
    const which = `${wanted.version} of ${wanted.name}`;
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (result.isDuplicate)
      output.print(`${which} is already ${wanted.change === 'resume' ? 'active' : 'rolled back'}`);
    else output.print(`${wanted.change === 'resume' ? 'resumed' : 'rolled back'} ${which}`);
    return EXIT.fine;
  });
}

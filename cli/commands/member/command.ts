import type { Command } from 'commander';
import type { ControlRequestBody } from '../../../service/control/control-protocol.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { durationMs } from '../../../terminal/option-values.js';
import { addNodeOptions, type TaskFlags } from '../../client/flags.js';

const EXAMPLES = `
Examples (on any healthy member):
  orrery member list
  orrery member replace n3 n4   replace n3, which lost its disk, with n4 once n4 has caught up
  orrery member add n4
  orrery member add n4 --learner
  orrery member promote n4      make the learner n4 a voter
  orrery member remove n4
  orrery member hand-over n2    transfer leadership to n2 (run this on the leader)

Before you add a node, start it with the same "members" as the other nodes, and add it to their "peers".
The command waits for the node to connect (see --wait), and then up to a minute for it to catch up.

Exit codes: 0 the change was committed, 1 it was not, 2 the node is not running on this machine.`;

const NO_LIST = 'only a Raft cluster has a member list. Use "orrery status" to list the nodes.';

const WAIT_MS = 60_000;

type ChangeFlags = TaskFlags & { readonly wait?: number };

function addJoinOptions(command: Command): Command {
  const help = 'how long to wait for the node to connect (default: 1m)';
  return addNodeOptions(command).option('--wait <duration>', help, durationMs);
}

export function register(program: Command): void {
  const member = program
    .command('member')
    .description('Changes the membership of a running Raft cluster.')
    .addHelpText('after', EXAMPLES);
  addNodeOptions(member.command('list').description('Lists the members.')).action(listMembers);
  addJoinOptions(member.command('add <node...>').description('Adds nodes one at a time, each once it has caught up.'))
    .option('--learner', 'add it as a learner, which stores data and runs tasks but does not vote')
    .action(async (nodes: readonly string[], flags: ChangeFlags & { readonly learner?: true }) => {
      for (const add of nodes) {
        await change({ verb: 'change-members', add, asLearner: flags.learner }, flags);
        if (process.exitCode !== EXIT.fine) return;
      }
    });
  addJoinOptions(member.command('promote <node>').description('Makes a learner a voter once it has caught up.')).action(
    (add: string, flags: ChangeFlags) => change({ verb: 'change-members', add }, flags),
  );
  addNodeOptions(member.command('remove <node>').description('Removes a member permanently.')).action(
    (remove: string, flags: TaskFlags) => change({ verb: 'change-members', remove }, flags),
  );
  addJoinOptions(
    member.command('replace <lost> <new>').description('Replaces a member that is permanently lost.'),
  ).action((remove: string, add: string, flags: ChangeFlags) => change({ verb: 'change-members', add, remove }, flags));
  addNodeOptions(
    member.command('hand-over [node]').description('Transfers leadership, by default to the most up-to-date member.'),
  ).action((to: string | undefined, flags: TaskFlags) => change({ verb: 'hand-over', to }, flags));
}

async function listMembers(flags: TaskFlags): Promise<void> {
  const { statusOf, withNode } = await import('../../client/with-node.js');
  const { ControlError } = await import('../../../service/control/control-client.js');
  process.exitCode = await withNode(flags, async (client, output) => {
    const { coordinator, members = [], learners = [] } = await statusOf(client);
    if (coordinator !== 'raft') throw new ControlError(NO_LIST, false);
    const lines = members.map((node) => (learners.includes(node) ? `${node}\tlearner` : node));
    output.print(flags.json === true ? JSON.stringify(members) : lines.join('\n'));
    return EXIT.fine;
  });
}

async function change(request: ControlRequestBody, flags: ChangeFlags): Promise<void> {
  const { withNode } = await import('../../client/with-node.js');
  const { awaitNewcomer } = await import('./await-newcomer.js');
  process.exitCode = await withNode(flags, async (client, output) => {
    if (request.verb === 'change-members') await awaitNewcomer(client, output, request, flags.wait ?? WAIT_MS);
    const result = await client.ask(request);
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (result.type === 'handed-over') output.print(`${result.leader} is now the leader`);
    else if ('asLearner' in request && request.asLearner === true) output.print(`${request.add} is now a learner`);
    else if (result.type === 'members-changed') output.print(`members are now ${result.voters.join(', ')}`);
    return EXIT.fine;
  });
}

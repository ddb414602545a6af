// Every command and flag of the release is still in --help.
import { inKit } from '../../support/files.mjs';
import { cli, orrery, runNode } from '../../support/processes.mjs';
import { sayMissing } from '../../support/released.mjs';
import { say } from '../../support/values.mjs';

const flagsIn = (help) =>
  [...help.matchAll(/^ {1,6}(-[\w-]+(?:, *-[\w-]+)*)/gm)].flatMap(([, names]) => names.split(/, */));
function subcommandsIn(command, help) {
  // The top-level help has its commands in several groups.
  const list = command === 'orrery' ? help : (help.split('\nCommands:\n')[1]?.split('\n\n')[0] ?? '');
  const names = [...list.matchAll(/^ {1,4}([a-z][\w|-]*)/gm)].flatMap(([, aliases]) => aliases.split('|'));
  return names.filter((name) => name !== 'help' && name !== 'orrery').map((name) => `${command} ${name}`);
}
async function helpsOf(commands) {
  const { stderr } = await runNode([inKit('support/helps.mjs'), cli, ...commands]);
  return stderr
    .split('\n')
    .filter((line) => /^\["orrery.*"\]$/.test(line))
    .map((line) => JSON.parse(line));
}

const DEPTH_MAX = 4;
const lines = [];
for (let depth = 0, commands = ['orrery']; depth < DEPTH_MAX && commands.length > 0; depth++) {
  const helps = await helpsOf(commands);
  lines.push(...helps.flatMap(([command, help]) => flagsIn(help).map((flag) => `${command} ${flag}`)));
  commands = helps.flatMap(([command, help]) => subcommandsIn(command, help));
}
sayMissing('commands.txt', lines.sort());
say('wrong use', (await orrery(['no-such-command'])).status, (await orrery(['task', 'list', '--no-such-flag'])).status);

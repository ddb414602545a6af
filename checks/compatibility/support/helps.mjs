// helps.mjs CLI COMMAND…: prints a line of JSON with each command's --help. One process for all takes a tenth of the time.
import { pathToFileURL } from 'node:url';

const [node, , cli, ...commands] = process.argv;
process.setMaxListeners(0);
for (const [n, command] of commands.entries()) {
  let text = '';
  process.stdout.write = (part, ...rest) => ((text += part), rest.find((it) => typeof it === 'function')?.(), true);
  process.argv = [node, cli, ...command.split(' ').slice(1), '--help'];
  await import(`${pathToFileURL(cli)}?${n}`);
  process.stderr.write(`${JSON.stringify([command, text])}\n`);
}

// The typed programs still compile, and the mistakes that they mark with `@ts-expect-error` still do not.
import { inKit } from '../../support/files.mjs';
import { runNode } from '../../support/processes.mjs';
import { say } from '../../support/values.mjs';

for (const [resolution, module] of [
  ['nodenext', 'nodenext'],
  ['bundler', 'esnext'],
]) {
  const flags = ['--module', module, '--moduleResolution', resolution];
  const { status, stdout } = await runNode([
    inKit('node_modules/typescript/bin/tsc'),
    '-p',
    inKit('programs/types'),
    ...flags,
  ]);
  say(resolution, status);
  console.error(stdout);
}

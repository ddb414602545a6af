import { ENVIRONMENT } from '../../../service/config/environment-source.js';
import { checkNode } from '../../../service/node/check-node.js';
import { processOutput } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { configHere } from '../../client/node-config.js';
import { warnOfIgnoredVariables } from './ignored-variables.js';

/** Prints any warnings. Throws a user error that lists the problems if the configuration is invalid. */
export async function checkConfig(file = configHere()): Promise<void> {
  if (file === undefined)
    throw new UsageError('there is no orrery.yaml here. Use --config to specify a configuration.');
  warnOfIgnoredVariables(file);
  const output = processOutput();
  const errors = await checkNode(file, (level, event, fields = {}) => {
    if (level !== 'info') output.note(`warning: ${event}: ${Object.values(fields).join('; ')}`);
  });
  if (errors.length > 0) throw new UsageError(errors.join('\n'));
  output.print(`${file === ENVIRONMENT ? 'the configuration in the environment' : file} is valid`);
}

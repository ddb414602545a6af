import { configSchema } from '../../../service/config/config.js';
import { ENVIRONMENT, hasNodeVariables } from '../../../service/config/environment-source.js';
import { EnvironmentSettings } from '../../../service/config/environment.js';
import { printError } from '../../../terminal/terminal-text.js';

const CLIENT_VARIABLES = ['ORRERY_URL', 'ORRERY_TOKEN', 'ORRERY_CA'];

/** These are only warnings, because Kubernetes sets such variables for a service that is named `orrery`. */
export function warnOfIgnoredVariables(config: string): void {
  if (config === ENVIRONMENT) {
    const unknown = new EnvironmentSettings(configSchema).unknown().filter((name) => !CLIENT_VARIABLES.includes(name));
    if (unknown.length > 0)
      printError(`warning: these variables are not settings, and are ignored: ${unknown.join(', ')}`);
  } else if (hasNodeVariables()) {
    printError(
      `warning: the node uses ${config} and ignores the ORRERY_ variables; pass "--config ${ENVIRONMENT}" to use them`,
    );
  }
}

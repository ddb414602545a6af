import { formatDuration } from '../../../runtime/parsing/duration.js';
import { validateRegistration } from '../../../scheduler/discovery/index.js';
import { DEFAULT_TTL_MS, type Registration } from '../../../scheduler/requests/index.js';
import { checkOf, keepRenewing } from '../../../service/client/service-instances.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { processOutput } from '../../../terminal/output.js';
import { expectResult } from '../../client/expect-result.js';
import type { TaskFlags } from '../../client/flags.js';
import { withNode } from '../../client/with-node.js';
import { UsageError } from '../../../terminal/usage-error.js';

/** Durations are in milliseconds. */
export interface RegisterFlags extends TaskFlags {
  readonly ttl?: number;
  readonly keep?: true;
  readonly load: number;
  readonly check?: string;
  readonly checkEvery?: number;
  readonly checkTimeout?: number;
  readonly checkFailures?: number;
}

export async function registerInstance(
  service: string,
  instance: string,
  url: string,
  flags: RegisterFlags,
): Promise<ExitCode> {
  const {
    ttl: ttlMs = DEFAULT_TTL_MS,
    load,
    check: path,
    checkEvery: everyMs,
    checkTimeout: timeoutMs,
    checkFailures: failures,
  } = flags;
  const registration = { service, instance, url, ttlMs, load, ...checkOf({ path, everyMs, timeoutMs, failures }) };
  const problem = validateRegistration(registration);
  if (problem !== undefined) throw new UsageError(problem);
  if (flags.keep !== true) return registerOnce(registration, flags, true);
  return interruptible(async (signal) => {
    const code = await registerOnce(registration, flags, true);
    if (code !== EXIT.fine) return code;
    const failed = ({ message }: Error): void => processOutput().note(`renewal failed: ${message}`);
    await keepRenewing(ttlMs, signal, () => registerOnce(registration, flags, false), failed);
    return deregisterInstance(service, instance, flags);
  });
}

/**
 * Registers the instance or renews its registration. Each call opens a new connection, so that renewals continue after
 * the node restarts.
 */
function registerOnce(registration: Registration, flags: TaskFlags, isFirst: boolean): Promise<ExitCode> {
  const { service, instance, ttlMs } = registration;
  return withNode(flags, async (client, output) => {
    const result = await expectResult(client, { verb: 'register-instance', registration }, 'instance-registered');
    const text = `${result.isNew ? 'registered' : 'renewed'} ${instance} of ${service} for ${formatDuration(ttlMs)}`;
    if (isFirst || result.isNew) output.print(flags.json === true ? JSON.stringify(result) : text);
    return EXIT.fine;
  });
}

export async function deregisterInstance(service: string, instance: string, flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const result = await expectResult(
      client,
      { verb: 'deregister-instance', service, instance },
      'instance-deregistered',
    );
    output.print(flags.json === true ? JSON.stringify(result) : `${instance} is no longer registered for ${service}`);
    return EXIT.fine;
  });
}

import { ControlClient, ControlError } from '../../service/control/control-client.js';
import type { Result } from '../../service/control/control-protocol.js';
import { refusalOfOldNode } from '../../service/control/old-releases.js';
import { EXIT, type ExitCode } from '../../terminal/exit-code.js';
import { processOutput, type Output } from '../../terminal/output.js';
import type { NodeFlags, TaskFlags } from './flags.js';
import type { RemoteClient } from './remote-client.js';

export type NodeClient = ControlClient | RemoteClient;

export type { Result };

export const REFUSED = EXIT.propertyFailed;

/**
 * Connects to a node, runs `work` and returns the exit code. An unreachable node is a user error (exit code 2). A
 * rejected or timed-out request gives exit code 1.
 */
export async function withNode(
  flags: TaskFlags,
  work: (client: NodeClient, output: Output) => Promise<ExitCode>,
): Promise<ExitCode> {
  const { json } = flags;
  const output = processOutput();
  const printError = ({ message, mayHaveHappened }: ControlError): void =>
    output.print(JSON.stringify({ error: message, mayHaveHappened }));
  const client = await connect(flags).catch((error: unknown) => {
    if (json === true && error instanceof ControlError) printError(error);
    throw error;
  });
  try {
    return await work(client, output);
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    if (json === true) printError(error);
    else output.note(`${output.colours.red('error:')} ${error.message}`);
    return REFUSED;
  } finally {
    client.close();
  }
}

/** Detects a wrong address, certificate, token or release now, before sending a request that could change anything. */
async function connect(flags: NodeFlags): Promise<NodeClient> {
  const client = await openClient(flags);
  try {
    const refusal = refusalOfOldNode(await statusOf(client));
    if (refusal !== undefined) throw new ControlError(refusal, false);
    return client;
  } catch (error) {
    client.close();
    throw error;
  }
}

async function openClient(flags: NodeFlags): Promise<NodeClient> {
  const { config = '', url } = flags;
  if (url === undefined) return flags.folder === undefined ? openByConfig(config) : ControlClient.open(flags.folder);
  const [remote, { remoteNode }] = await Promise.all([import('./remote-client.js'), import('./remote-node.js')]);
  return new remote.RemoteClient(remoteNode(url, flags));
}

async function openByConfig(file: string): Promise<NodeClient> {
  const { readLocation } = await import('../../service/config/node-location.js');
  const { dataDirectory } = await readLocation(file);
  try {
    return await ControlClient.open(dataDirectory);
  } catch (error) {
    // An error in the configuration is the likely reason why no node is running.
    (await import('../../service/config/config.js')).readConfig(file);
    throw error;
  }
}

export async function statusOf(client: NodeClient): Promise<Result<'status'>> {
  return (await client.ask({ verb: 'status' })) as Result<'status'>;
}

export async function namespaceOfToken(client: NodeClient): Promise<string | undefined> {
  return (await statusOf(client)).confinedTo;
}

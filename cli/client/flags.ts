import { InvalidArgumentError, Option, type Command } from 'commander';
import { configHere } from './node-config.js';
import { isNamespace, NAMESPACE_FORM } from '../../scheduler/model/index.js';

/** Selects a node: a local one by its configuration file or data folder, or a remote one by its URL. */
export interface NodeFlags {
  readonly config?: string | undefined;
  readonly folder?: string;
  readonly url?: string | undefined;
  readonly tokenFile?: string;
  readonly ca?: string;
  readonly allowPlaintext?: true;
}

/** Options shared by all commands that connect to a node. */
export interface TaskFlags extends NodeFlags {
  readonly json?: true;
}

export interface NamespaceFlags extends TaskFlags {
  readonly namespace?: string;
}

export interface SubmitFlags extends NamespaceFlags {
  readonly only?: readonly string[];
  readonly once?: true;
  readonly attribute?: Readonly<Record<string, string>>;
  readonly submissionId?: string;
  readonly priority?: number;
}

const STATES = ['pending', 'running', 'succeeded', 'failed', 'cancelled'];

/** The `--state` option. It is case-insensitive, because states are printed in upper case. */
export function stateOption(description: string): Option {
  return new Option('--state <state>', description).choices(STATES).argParser((text) => {
    const state = text.toLowerCase();
    if (STATES.includes(state)) return state;
    throw new InvalidArgumentError(`Expected one of ${STATES.join(', ')}.`);
  });
}

export interface ListFlags extends NamespaceFlags {
  readonly limit: number;
  readonly state?: string;
  readonly task?: string;
  readonly before?: string;
  readonly name?: string;
  readonly key?: string;
  readonly error?: string;
  readonly attribute?: Readonly<Record<string, string>>;
  /** Epoch milliseconds. */
  readonly since?: number;
  readonly until?: number;
}

export function namespaceValue(text: string): string {
  if (isNamespace(text)) return text;
  throw new InvalidArgumentError(`A namespace must have ${NAMESPACE_FORM}.`);
}

const NO_CONFIG =
  "error: required option '-c, --config <file>' not specified, and there is no orrery.yaml here. " +
  'Change to a node\'s folder, use --url or --folder, or start a node here with "orrery node".';

export function addRemoteNodeOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--url <address>',
        'HTTP address of a node, or several separated by commas (env: ORRERY_URL)',
      ).conflicts('config'),
    )
    .option('--token-file <file>', 'file with the API token for --url (default: the token in ORRERY_TOKEN)')
    .addOption(new Option('--ca <file>', 'CA certificate for verifying the node at --url').env('ORRERY_CA'))
    .option('--allow-plaintext', 'allow an http:// --url for a host other than this machine');
}

/** Selects the node from the options, else from `ORRERY_URL`, else from `orrery.yaml` in the current folder. */
export function withDefaultNode(flags: NodeFlags): NodeFlags {
  if (selectsNode(flags)) return flags;
  const url = process.env['ORRERY_URL'] ?? '';
  return { ...flags, ...(url === '' ? { config: configHere() } : { url }) };
}

export function selectsNode({ config, folder, url }: NodeFlags): boolean {
  return (config ?? folder ?? url) !== undefined;
}

export function addNodeOptions(command: Command): Command {
  command.option('-c, --config <file>', 'configuration file of a node on this machine (default: ./orrery.yaml)');
  command.addOption(
    new Option('--folder <folder>', 'data folder of an application that has the setting "http"').conflicts([
      'config',
      'url',
    ]),
  );
  return addRemoteNodeOptions(command)
    .option('--json', 'print the result as JSON')
    .hook('preAction', (_, called) => {
      const node = withDefaultNode(called.opts());
      if (!selectsNode(node)) called.error(NO_CONFIG);
      called.setOptionValue('config', node.config).setOptionValue('url', node.url);
    });
}

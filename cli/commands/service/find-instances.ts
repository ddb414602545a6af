import type { Balanced } from '../../../scheduler/model/index.js';
import type { ServiceInstance } from '../../../scheduler/requests/index.js';
import { watchInstances } from '../../../service/client/service-instances.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { renderTable, type Output } from '../../../terminal/output.js';
import { expectResult } from '../../client/expect-result.js';
import type { TaskFlags } from '../../client/flags.js';
import { stripControls } from '../../client/format.js';
import { REFUSED, withNode, type Result } from '../../client/with-node.js';

export interface ListFlags extends TaskFlags {
  readonly watch?: true;
}
export type ChooseFlags = TaskFlags & Balanced;

export async function listInstances(service: string | undefined, flags: ListFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const list = (unlike: string): Promise<Result<'instances'>> =>
      expectResult(client, { verb: 'instances', service, unlike }, 'instances');
    const print = (instances: readonly ServiceInstance[]): void =>
      output.print(flags.json === true ? JSON.stringify({ instances }) : tableOf(output, instances));
    const watch = async (signal: AbortSignal): Promise<void> => {
      for await (const instances of watchInstances(list, signal)) print(instances);
    };
    if (flags.watch === true) await interruptible(watch);
    else print((await list('')).instances);
    return EXIT.fine;
  });
}

function tableOf(output: Output, instances: readonly ServiceInstance[]): string {
  const rows = instances.map((one) => [
    one.service,
    one.instance,
    one.url,
    String(one.load),
    one.health,
    stripControls(one.reason),
  ]);
  return renderTable(output, ['SERVICE', 'INSTANCE', 'URL', 'LOAD', 'HEALTH', 'REASON'], rows, [3]);
}

export async function chooseInstance(service: string, flags: ChooseFlags): Promise<ExitCode> {
  const { balance, hashKey } = flags;
  return withNode(flags, async (client, output) => {
    const { chosen } = await expectResult(
      client,
      { verb: 'choose-instance', service, balance, hashKey },
      'instance-chosen',
    );
    if (flags.json === true) output.print(JSON.stringify({ chosen }));
    else if (chosen === null) output.note(`${service} has no healthy instance; see "orrery service list"`);
    else output.print(chosen.url);
    return chosen === null ? REFUSED : EXIT.fine;
  });
}

import type { ActorSpec } from '../../runtime/actor/actor.js';
import { nodeProcess, type NodeProcessOptions } from '../../sim/process/node-process.js';
import type { MachineActorDefinition } from '../../sim/world/host/machine.js';
import { ApplicationMessages } from './messages.js';
import type { bindApplication } from './node-edge.js';
import type { Membership } from './simulated-host.js';

/** Like `nodeProcess`, but a `Scheduler` that the program creates uses the scheduler actors of the simulated node. */
export function applicationProcess(module: string, options: NodeProcessOptions, membership: Membership): ActorSpec {
  const spec = nodeProcess(module, options);
  const plain = spec.definition as MachineActorDefinition;
  const definition: MachineActorDefinition = {
    ...plain,
    messages: ApplicationMessages,
    bindTo(host) {
      // Loaded in the same way as the simulated Node.js APIs, so that a test runner cannot give it another copy of them.
      const load = process.getBuiltinModule('node:module').createRequire(import.meta.url);
      const edge = load('./node-edge.js') as { readonly bindApplication: typeof bindApplication };
      return edge.bindApplication(host, plain.bindTo(host), membership, options.restart === true);
    },
  };
  return { ...spec, definition };
}

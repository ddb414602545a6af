// The entry point, which `postgres`, `mysql` and `redis` load when a run first starts a database.
import type { AnyActorDefinition } from '../../runtime/actor/actor.js';
import { bindTo } from '../process/machine.js';
import type { MachineHost } from '../world/host/machine.js';
import { InvalidRun } from '../world/inputs/invalid-run.js';
import { DatabaseMachine } from './database-machine.js';
import { installationOf } from './engines/installation.js';
import type { DatabaseParams } from './params.js';
import { RecordedServer } from './recording.js';
import { Lockstep } from './server/lockstep.js';
import { RealServer } from './server/real-server.js';
import { ServerError, ServerUnavailable, type Server } from './server/server.js';
import { templateOf } from './template/template.js';

export function bindDatabase(host: MachineHost, params: DatabaseParams): AnyActorDefinition {
  host.machine ??= new DatabaseMachine(host, params, serverFor(host, params));
  if (host.machine instanceof DatabaseMachine) return bindTo(host);
  throw new InvalidRun(`${host.node}: a database needs a node of its own; move ${params.kind}() to another program`);
}

function serverFor({ node, nodePlans, recording }: MachineHost, params: DatabaseParams): Server {
  try {
    if (process.env['ORRERY_DATABASES'] === 'recorded')
      throw new ServerUnavailable('ORRERY_DATABASES=recorded allows only the replay of an artifact; unset it');
    const installation = installationOf(params);
    const plan = nodePlans.find(({ id }) => id === node)!;
    const template = templateOf(installation, params, plan);
    return new RealServer(new Lockstep(installation, params), template);
  } catch (error) {
    if (error instanceof ServerUnavailable && recording) return new RecordedServer(recording, error.message);
    if (!(error instanceof ServerError)) throw error;
    const invalid = new InvalidRun(`${node}: ${error.message}`);
    // A test runner would print the simulator's frames and source below the message.
    throw Object.assign(invalid, { stack: String(invalid) });
  }
}

// A new version or build of a server may read the clock or get random bytes in a way that the library does not replace.
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Engine, Installation } from '../engines/engine.js';
import type { Image } from '../server/data-folder.js';
import type { Lockstep } from '../server/lockstep.js';
import { ServerError, ServerUnavailable } from '../server/server.js';

const PROBE_SECONDS = 10;

export function requireDynamicLinking(installation: Installation): void {
  const program = readFileSync(installation.binary);
  if (program.toString('latin1', 1, 4) !== 'ELF') refuse(installation, 'it is a script that wraps the server');
  if (!program.includes('\0libc.so.6\0')) refuse(installation, 'it is not dynamically linked with glibc');
}

/** Runs the same seed twice. */
export function requireDeterminism(server: Lockstep, empty: Image): void {
  const { installation, params, wallUs } = server;
  const probe = (): ReturnType<Engine['probe']> => {
    server.data.restore(empty);
    server.wallUs = wallUs;
    try {
      const result = installation.engine.probe(installation.engine.connect(server.connect(), params));
      server.kill();
      return result;
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      return refuse(installation, `it failed the self-test (${error.message})`);
    }
  };
  const [first, second] = [probe(), probe()];
  if (first.wallSeconds !== second.wallSeconds || Math.round(first.wallSeconds - wallUs / 1e6) !== PROBE_SECONDS)
    refuse(installation, 'it reads the real clock');
  if (!isDeepStrictEqual(first.randoms, second.randoms)) refuse(installation, 'it uses real randomness');
  const { lastTable } = server;
  if (lastTable?.name !== installation.engine.probedTable || lastTable?.mode === 'read')
    refuse(installation, 'it does not report the tables of a statement as expected');
}

function refuse({ binary, engine }: Installation, reason: string): never {
  throw new ServerUnavailable(
    `${binary} cannot be simulated, because ${reason}; install ${engine.packageName} from Debian${engine.isInConda ? ' or conda-forge' : ''}, and set ${engine.variable} to the path of its ${engine.programNames[0]}`,
  );
}

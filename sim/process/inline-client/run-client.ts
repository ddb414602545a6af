// Runs inside a simulated process. Loads a test file, and calls the client of one of its tests.
import { pathToFileURL } from 'node:url';
import { findDeclared } from '../../loading/declared-tests.js';
import type { ServersDefinition } from './servers-scenario.js';
import { place, startClient } from './test-api.js';

await import(pathToFileURL(place.file).href);
const definition = (await findDeclared(place.test, place.index)) as ServersDefinition | undefined;
if (definition === undefined) {
  throw new Error(
    `the test "${place.test}" was not declared when its file was loaded again; it must not depend on environment variables, time or chance`,
  );
}
startClient();
await definition.client();
// A test ends when its function returns, even if a socket or a timer is still open.
process.exit();

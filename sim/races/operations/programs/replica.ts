// Runs inside each replica, before its main module. Which replica did some work is noise, so its host name is masked in an
// outcome. This gives it a name that the application's own data does not contain: `shop-1` calls itself `shop-replica-1`.
// A replica that imports `orrery/node` keeps its name, because `startNode` needs the id of the simulated node.
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';

const nodeId = os.hostname();
const name = nodeId.replace(/-(?=\d+$)/, '-replica-');
os.hostname = (): string => (Symbol.for('orrery.needsNodeId') in globalThis ? nodeId : name);
syncBuiltinESMExports();

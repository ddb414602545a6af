// Runs inside each replica, before its main module. Which replica did some work is noise, so its host name is masked in an
// outcome. This gives it a name that the application's own data does not contain: `shop-1` calls itself `shop-replica-1`.
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';

const name = os.hostname().replace(/-(?=\d+$)/, '-replica-');
os.hostname = (): string => name;
syncBuiltinESMExports();

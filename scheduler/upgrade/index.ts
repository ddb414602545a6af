export { UPGRADER_ACTOR } from './after-upgrade.js';
export { storeUpgrader, type ClusterNodes } from './upgrader.js';

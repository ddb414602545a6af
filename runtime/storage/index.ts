export { writeAheadLog } from './write-ahead-log.js';
export { RecordTooLarge } from './storage.js';
export { validateLogOptions, type WriteAheadLogOptions } from './options.js';
export type { NodeStorage, StorageWrite } from './storage.js';
export { STORAGE_FAULT_POINTS } from './fault-points.js';

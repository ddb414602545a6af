export { SimulatedDisk } from './simulated-disk.js';
export { StorageChecker } from './storage-checker.js';
export type { CrashBias, DiskFaults, Rot, HitRule } from './disk-faults.js';
export type { CrashKind, DiskImage } from './crash-choice.js';

import type { DiskFaults, Rot, SimulatedDisk } from '../disk/index.js';

/**
 * The data needed to start a disk fault. It describes how the disk behaves during the fault, and any corruption to
 * apply at the start.
 */
export interface DiskFaultStart extends DiskFaults {
  readonly rot?: Rot;
}

/** The active faults of one disk, keyed by the name of the planned fault. */
export class ActiveDiskFaults {
  private readonly byName = new Map<string, DiskFaults>();
  /** True until a fault lets the disk acknowledge writes that it did not perform. */
  isHonest = true;
  current: DiskFaults = {};

  constructor(private readonly disk: SimulatedDisk) {}

  add(name: string, { rot, ...faults }: DiskFaultStart): void {
    if (rot !== undefined) this.disk.rot(name, rot);
    this.disk.operationFaults.add(name, faults);
    this.byName.set(name, faults);
    const { syncLies, phantoms, misdirects } = faults;
    if ((syncLies ?? phantoms ?? misdirects) !== undefined) this.isHonest = false;
    this.apply();
  }

  remove(name: string): void {
    this.disk.operationFaults.remove(name);
    this.byName.delete(name);
    this.apply();
  }

  private apply(): void {
    const all = [...this.byName.values()];
    const has = (is: (faults: DiskFaults) => boolean | undefined): boolean => all.some((faults) => is(faults) === true);
    const isLying = has(({ syncLies }) => syncLies !== undefined);
    this.current = {
      syncFails: has(({ syncFails }) => syncFails),
      directorySyncFails: has(({ directorySyncFails }) => directorySyncFails),
      ...(isLying ? { syncLies: has(({ syncLies }) => syncLies === 'never') ? 'never' : 'later' } : {}),
      full: has(({ full }) => full),
      readFails: has(({ readFails }) => readFails),
      stalled: has(({ stalled }) => stalled),
      extraLatencyUs: all.reduce((sum, { extraLatencyUs = 0 }) => sum + extraLatencyUs, 0),
      // If several faults decide what survives a crash, the most recent one wins.
      crashBias: Object.assign({}, ...all.map(({ crashBias }) => crashBias)),
    };
    this.disk.setFaults(this.current);
  }
}

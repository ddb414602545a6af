import { assert, AssertionFailure } from '../../runtime/assert.js';
import type { StorageModel } from '../../runtime/storage/storage-model.fixture.js';
import { crashStates, imageAfter } from './all-crashes.fixture.js';
import type { DiskImage } from './crash-choice.js';
import { imageKey, RecordedDisk, type NameSurvival } from './crash-states.fixture.js';
import { recoverImage } from './log-trial.fixture.js';
import type { LogScenario } from './log-scenarios.fixture.js';
import type { DiskEvent } from './recording-disk.fixture.js';
import { SimulatedDisk } from './simulated-disk.js';

const IMAGES_MAX = 20_000;

/** A recording of the disk calls that a write-ahead log made, and the contents of that log. */
export interface LogRecord {
  readonly scenario: LogScenario;
  readonly events: readonly DiskEvent[];
  readonly model: StorageModel;
}

/** How much was checked, so that a test can assert that the check was not vacuous. */
export interface CheckCounts {
  readonly points: number;
  readonly images: number;
  readonly differentImages: number;
}

/**
 * Simulates a crash after each recorded disk call, and recovers the log from every possible disk image. The recovered
 * state must be a past state of the log. It must also include all acknowledged records. `equal` compares two states and
 * throws if they differ.
 */
export function checkRecoveries(
  { scenario, events, model }: LogRecord,
  survival: NameSurvival,
  equal: (expected: unknown, found: unknown) => void,
): CheckCounts {
  const before = scenario.before();
  const disk = new RecordedDisk(before.image, survival);
  /** The last LSN of each image that has already been recovered. */
  const recovered = new Map<string, number>();
  let promised = before.durableLsn;
  let imageCount = 0;
  events.forEach((event, point) => {
    disk.take(event);
    if (event.kind === 'promised') promised = event.mark;
    for (const image of disk.images(IMAGES_MAX)) {
      imageCount++;
      const where = (): string => `${scenario.name}, after event ${point} of ${events.length}, ${describe(image)}`;
      const key = imageKey(image);
      const lastLsn = recovered.get(key) ?? recoverAndCompare(scenario, model, image, where, equal);
      recovered.set(key, lastLsn);
      if (lastLsn < promised) assert(false, `${where()}: LSN ${promised} was promised, and the log ends at ${lastLsn}`);
    }
  });
  return { points: events.length, images: imageCount, differentImages: recovered.size };
}

function recoverAndCompare(
  scenario: LogScenario,
  model: StorageModel,
  image: DiskImage,
  where: () => string,
  equal: (expected: unknown, found: unknown) => void,
): number {
  const outcome = recoverImage(image, scenario.log);
  if ('failure' in outcome) throw new AssertionFailure(`${where()}: ${outcome.failure}`);
  const { lastLsn, incarnation, actors } = outcome.found;
  equal(model.stateAt(lastLsn), { incarnation, actors });
  return lastLsn;
}

function describe(image: DiskImage): string {
  return [...image].map(([name, bytes]) => `${name} (${bytes.length})`).join(', ');
}

/**
 * Checks that `SimulatedDisk` and the reference model allow exactly the same crash states. The check is repeated at
 * every point of a recording.
 */
export function checkSimulator({ scenario, events }: LogRecord): CheckCounts {
  return checkRecord({ name: scenario.name, initial: scenario.before().image, events });
}

/** A recording of calls to a disk that initially held `initial`. */
export interface DiskRecord {
  readonly name: string;
  readonly initial: DiskImage;
  readonly events: readonly DiskEvent[];
}

export function checkRecord({ name, initial, events }: DiskRecord, sectorBytes?: number): CheckCounts {
  const reckoned = new RecordedDisk(initial, 'journal', sectorBytes);
  const completions: (() => void)[] = [];
  const simulated = new SimulatedDisk({
    node: 'n1',
    nowUs: () => 0,
    schedule: (_delayUs, callback) => completions.push(callback),
    fate: () => 0,
    image: initial,
  });
  const different = new Set<string>();
  let imageCount = 0;
  events.forEach((event, point) => {
    reckoned.take(event);
    if (event.kind === 'called') repeatCall(simulated, event);
    if (event.kind === 'completed') completions[event.call]!();
    const expected = new Set(reckoned.images(IMAGES_MAX).map(imageKey));
    const found = new Set<string>();
    for (const choice of crashStates(simulated, sectorBytes)) found.add(imageKey(imageAfter(simulated, choice)));
    const where = `${name}, after event ${point} of ${events.length}`;
    for (const key of expected) assert(found.has(key), `${where}: the simulator cannot leave\n${key}`);
    for (const key of found) assert(expected.has(key), `${where}: no disk may leave\n${key}`);
    imageCount += expected.size;
    for (const key of expected) different.add(key);
  });
  return { points: events.length, images: imageCount, differentImages: different.size };
}

export function repeatCall(disk: SimulatedDisk, { request }: DiskEvent & { kind: 'called' }): void {
  const done = (error: Error | undefined): void =>
    assert(error === undefined, `a recorded call failed: ${error?.message}`);
  switch (request.op) {
    case 'list':
      return disk.list(done);
    case 'read':
      return disk.read(request.file, done);
    case 'length':
      return disk.length(request.file, done);
    case 'append':
      return disk.append(request.file, request.bytes, done);
    case 'sync':
      return disk.sync(request.file, done);
    case 'rename':
      return disk.rename(request.from, request.to, done);
    case 'remove':
      return disk.remove(request.file, done);
    case 'syncDirectory':
      return disk.syncDirectory(done);
  }
}

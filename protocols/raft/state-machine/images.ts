import type { Plain } from '../../../runtime/schema/data.js';
import type { StateMachine } from '../machine.js';
import { IN_STEPS, SnapshotPostponed, type InSteps } from '../machine-calls.js';
import { unlessLong } from './applying.js';
import { callerIdsOf } from './caller-ids.js';
import { signatureOf, type AnyDefinition, type Signature } from './definition.js';
import { continueReading, encodeSlices, finishReading, startReading } from './encoded-slices.js';
import { fromGraph, toGraph, type Graph } from './graph.js';
import { FOREIGN, isProvisional, migrated, newReplica, setAgreed, type MachineReplica } from './replica.js';
import { isCall } from './requests.js';
import { isComplete, nextSlice, startSlices } from './slice-writer.js';

/** The image before `VERSION_15`, which release 0.5.0 reads and writes. */
type GraphImage = Pick<MachineReplica, 'agreed' | 'upgradedAt' | 'parts'> & { readonly graph: Graph };

/** It has no field `agreed`, so release 0.5.0 refuses it. */
type SlicedImage = Pick<MachineReplica, 'upgradedAt' | 'parts'> & {
  readonly signature: Signature | null;
  readonly incoming: readonly Uint8Array[];
  /** The first `idBuckets` items are the buckets of `callerIds`. Raft reads only one list in parts. */
  readonly slices: readonly Uint8Array[];
  readonly idBuckets?: number;
  readonly idClockMs?: number;
};

/** A restoring member serves no requests, so its steps can be longer than those of a snapshot. */
const SLICES_PER_RESTORING_STEP = 8;

type ImageMethods = Required<Pick<StateMachine<MachineReplica>, 'toImage' | 'ofImage' | 'inParts'>> & {
  readonly [IN_STEPS]: InSteps<MachineReplica>;
};

/** Returns the methods with which Raft saves and restores a replica, in one turn or in many. */
export function imageMethodsOf(definition: AnyDefinition): ImageMethods {
  const { version } = signatureOf(definition);
  return {
    toImage(replica) {
      const image = imageWithoutSlices(replica, version);
      if ('graph' in image) return image;
      const slices = encodeSlices(startSlices(replica.data, 'state'), Infinity);
      return { ...image, slices: [...replica.callerIds.buckets.values(), ...slices] };
    },
    ofImage(image) {
      const replica = startRestoring(definition, image);
      continueRestoring(definition, replica, Infinity);
      return replica;
    },
    inParts: {
      begin(replica) {
        const image = imageWithoutSlices(replica, version);
        replica.saving = replica.hasVersion15 ? startSlices(replica.data, 'state') : undefined;
        replica.unsavedBuckets = [...replica.callerIds.buckets.values()];
        return { image: { ...image, slices: [] }, list: 'slices' };
      },
      next({ saving, unsavedBuckets }, most) {
        if (unsavedBuckets.length > 0) return unsavedBuckets.splice(0, most);
        return saving === undefined ? [] : encodeSlices(saving, 1);
      },
      end: (replica) => void Object.assign(replica, { saving: undefined, unsavedBuckets: [] }),
    },
    [IN_STEPS]: {
      isSmall({ data }) {
        const writer = startSlices(data, 'state');
        nextSlice(writer);
        return isComplete(writer);
      },
      startRestoring: (image) => startRestoring(definition, image),
      continueRestoring: (replica) => continueRestoring(definition, replica, SLICES_PER_RESTORING_STEP),
      unlessLong,
      nameOf: (command) => (isCall(command) ? command.name : undefined),
    },
  };
}

function imageWithoutSlices(replica: MachineReplica, version: number): GraphImage | Omit<SlicedImage, 'slices'> {
  if (isProvisional(replica, version))
    throw new SnapshotPostponed(`version ${version} of the state is stored only once every member runs it`);
  const { agreed, upgradedAt, parts, incoming, data, callerIds } = replica;
  if (!replica.hasVersion15) return { agreed, upgradedAt, parts, graph: toGraph(data, 'state') };
  const [idBuckets, idClockMs] = [callerIds.buckets.size, callerIds.clockMs];
  const ids = (idBuckets > 0 || idClockMs > 0) && { idBuckets, idClockMs };
  return { signature: agreed, upgradedAt, parts, incoming: incoming.slices, ...ids };
}

function startRestoring(definition: AnyDefinition, plain: Plain): MachineReplica {
  const image = (plain ?? {}) as unknown as GraphImage | SlicedImage;
  const replica = { ...newReplica(), upgradedAt: image.upgradedAt, parts: image.parts };
  if (typeof image === 'object' && 'signature' in image) {
    const { slices, idBuckets = 0, idClockMs } = image;
    const [incoming, restoring] = [startReading(image.incoming), startReading(slices.slice(idBuckets))];
    setAgreed(definition, replica, image.signature);
    const callerIds = callerIdsOf(slices.slice(0, idBuckets), idClockMs);
    return { ...replica, hasVersion15: true, incoming, restoring, callerIds };
  }
  const { agreed, graph } = image;
  if (agreed === undefined) throw new TypeError(`the snapshot ${FOREIGN}`);
  setAgreed(definition, replica, agreed);
  return { ...replica, data: agreed && migrated(definition, fromGraph(graph), agreed.version) };
}

/** Returns true once the replica is ready. */
function continueRestoring(definition: AnyDefinition, replica: MachineReplica, slicesMax: number): boolean {
  const { agreed, restoring, incoming } = replica;
  if (restoring === undefined) return true;
  if (!continueReading(restoring, slicesMax) || !continueReading(incoming, slicesMax)) return false;
  replica.data = agreed && migrated(definition, finishReading(restoring), agreed.version);
  replica.restoring = undefined;
  return true;
}

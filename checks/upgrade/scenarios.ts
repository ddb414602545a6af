/**
 * The built-in scenarios on a cluster that mixes two builds. `OTHER_BUILD` is the path of a built clone of the last release, or of a later commit:
 *
 *     OTHER_BUILD=../released npx orrery hunt 'dist/checks/upgrade/scenarios.js#schedulerRaft' --seeds 1..500
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { builtInReference } from '../../props/built-in-scenarios.js';
import { featuresOn } from '../../props/scenarios/scheduler/features.js';
import type { Scenario } from '../../sim/index.js';
import { loadScenario } from '../../sim/loading/load-scenario.js';
import { durableDuringUpgrade } from './durable.js';
import { mixing } from './mixing.js';
import { upgrading } from './upgrading.js';
import type { PlainObject } from '../../runtime/schema/data.js';
import { OLDEST_VERSION } from '../../scheduler/model/index.js';
import { OBSERVE, Turn, WARN } from '../../runtime/actor/turn.js';

const clone = process.env['OTHER_BUILD'];
if (clone === undefined)
  throw new Error('OTHER_BUILD is not set. Set it to the path of a built clone of Orrery at another commit.');

/**
 * Imports the first of these modules that exists in the other build. Different releases keep the same module in
 * different folders.
 */
async function importFromOther<Module>(...paths: readonly string[]): Promise<Module | undefined> {
  const file = paths.map((path) => resolve(clone!, 'dist', `${path}.js`)).find((candidate) => existsSync(candidate));
  return file === undefined ? undefined : ((await import(pathToFileURL(file).href)) as Module);
}

const versions = await importFromOther<{ readonly NEWEST_VERSION: number }>('scheduler/model/cluster-versions');
const otherVersion = versions?.NEWEST_VERSION ?? 0;
if (otherVersion < OLDEST_VERSION) throw new Error(`${clone} is not built, or is older than the last release`);

const otherScenarios = await importFromOther<{ readonly builtInReference: typeof builtInReference }>(
  'props/built-in-scenarios',
  'testing/built-in-scenarios',
);

// The other build's actors run on this build's `Turn`, but call its internal methods by their own build's symbols.
const SYMBOLS_OF_RELEASE = new Map<string | undefined, symbol>([
  ['observe', OBSERVE],
  ['warn', WARN],
]);
const otherTurn = await importFromOther<{ readonly Turn: typeof Turn }>('runtime/actor/turn');
for (const theirs of Object.getOwnPropertySymbols(otherTurn?.Turn.prototype ?? {})) {
  const ours = SYMBOLS_OF_RELEASE.get(theirs.description);
  if (ours !== undefined) Reflect.set(Turn.prototype, theirs, Reflect.get(Turn.prototype, ours));
}

async function mixWithOtherBuild(builtIn: string, vary = (scenario: Scenario) => scenario): Promise<Scenario> {
  const otherReference = otherScenarios?.builtInReference(builtIn);
  if (otherReference === undefined) throw new Error(`${clone} has no scenario ${builtIn}; build it with npm ci`);
  const other = await loadScenario(otherReference);
  return mixing(vary(await loadScenario(builtInReference(builtIn)!)), other.programs, otherVersion);
}

async function upgradeOf(builtIn: string, vary?: (scenario: Scenario) => Scenario): Promise<Scenario> {
  return upgrading(await mixWithOtherBuild(builtIn, vary));
}

/**
 * Lets the simulator take one member down even if it is the only member. An upgrade needs a restart, so a single-member
 * cluster could not be upgraded otherwise. No data is at risk, because these scenarios keep their state on a separate
 * store node.
 */
function withOneDown(scenario: Scenario): Scenario {
  return { ...scenario, faults: { ...(scenario.faults === 'none' ? {} : scenario.faults), maxDown: 1 } };
}

/** Gives this build's members so little capacity that they compact the history while older members still follow. */
function withShortHistory(scenario: Scenario): Scenario {
  const member: Scenario['programs'][string] = (node, params) => {
    const { options } = params as { readonly options: { readonly coordinator: PlainObject | null } };
    const coordinator = { ...options.coordinator, maxStateBytes: 1_000_000 };
    return scenario.programs['member']!(node, { ...(params as PlainObject), options: { ...options, coordinator } });
  };
  return { ...scenario, programs: { ...scenario.programs, member } };
}

export const raft = await mixWithOtherBuild('raft');
export const lease = await mixWithOtherBuild('lease');
export const leaseReplicated = await mixWithOtherBuild('lease-replicated');
export const gossip = await mixWithOtherBuild('gossip');
export const schedulerRaft = await upgradeOf('scheduler-raft', withShortHistory);
export const schedulerLease = await upgradeOf('scheduler-lease', withOneDown);
export const schedulerGossip = await upgradeOf('scheduler-gossip');
export const featuresRaft = await upgradeOf('scheduler-raft', featuresOn);
export const featuresLease = await upgradeOf('scheduler-lease', (plain) => withOneDown(featuresOn(plain)));
export const durableRaft = await upgradeOf('scheduler-durable-raft', durableDuringUpgrade);

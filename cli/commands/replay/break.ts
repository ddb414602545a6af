import inspector from 'node:inspector';
import { watchedPrograms } from '../../../sim/explanation/capture/watched-programs.js';
import type { PlacedOptions } from '../../../sim/placement/placed-run.js';
import type { RunSpec, Scenario } from '../../../sim/scenario.js';
import { prepareRun } from '../../../sim/world/inputs/prepared-run.js';
import { readStepAddress } from '../../../sim/world/inputs/step-address.js';
import type { Output } from '../../../terminal/output.js';
import { pauseAtNextLine } from '../../../sim/process/host/thread-control.js';
import { PROCESS_ACTOR, processNodes } from '../../../sim/process-nodes.js';

/**
 * To set a breakpoint on a function, the inspector needs an expression that evaluates to that function. The message
 * handler is therefore stored briefly in a global variable with this name.
 */
const HANDLER = 'orreryHandlerToBreakIn';

/**
 * Waits for a debugger to attach. Returns run options that pause at the first line of the given step's handler. For
 * a process, they pause at the first of the user's lines that it runs in this step or a later one.
 * @throws InvalidRun before waiting, if the cluster has no such node.
 */
export function breakOptions(output: Output, scenario: Scenario, spec: RunSpec, address: string): PlacedOptions {
  const { setup } = prepareRun(scenario, spec);
  const wanted = readStepAddress(address, setup);
  const wantedNode = setup.nodes[wanted.nodeIndex]!.id;
  const hasProcess = processNodes(scenario, setup).has(wantedNode);
  if (inspector.url() === undefined) inspector.open(0, '127.0.0.1');
  output.note(
    `waiting for a debugger (chrome://inspect or \`node inspect\`); execution will pause ${hasProcess ? 'at the first of your lines from step' : 'in the handler of'} ${address}`,
  );
  inspector.waitForDebugger();
  let isDue = false;
  let session: inspector.Session | undefined;
  const release = (): void => session?.disconnect();
  const programs = watchedPrograms(scenario.programs, {
    methods: () => ({}),
    enter(handler) {
      if (isDue) session = breakIn(handler);
      isDue = false;
    },
    startTurn: release,
    end: release,
  });
  return {
    programsOf: () => programs,
    effects({ kind, node, step, subject }) {
      if (kind !== 'turn') return;
      // If `isDue` is still set, the step named by `--break` did not call a handler. No breakpoint could be set, so
      // pause here instead.
      if (isDue) debugger;
      isDue = node === wantedNode && step === wanted.step;
      if (!isDue || !hasProcess || !subject.startsWith(`${PROCESS_ACTOR}: `)) return;
      pauseAtNextLine(node);
      isDue = false;
    },
  };
}

/**
 * Sets a breakpoint through an in-process inspector session, which responds synchronously. The breakpoint pauses every
 * attached debugger and is removed when the session disconnects.
 */
function breakIn(handler: unknown): inspector.Session {
  const session = new inspector.Session();
  session.connect();
  session.post('Debugger.enable');
  Reflect.set(globalThis, HANDLER, handler);
  session.post('Runtime.evaluate', { expression: HANDLER }, (_error, { result }) => {
    session.post('Debugger.setBreakpointOnFunctionCall', { objectId: result.objectId });
  });
  Reflect.deleteProperty(globalThis, HANDLER);
  return session;
}

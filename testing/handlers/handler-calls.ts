import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import { runningProcess } from '../../sim/process/globals.js';
import type { Device, OperatingSystem } from '../../sim/process/process.js';
import type { HandlerObservation } from './observations.js';

/** Reports when a worker's handlers start and end, and each step that the worker takes in between. */
export class HandlerCalls implements Device {
  #runningCount = 0;
  #hasEndedInStep = false;
  #lastStep = 0;

  constructor(private readonly system: OperatingSystem) {}

  tracking(task: string, work: TaskFunction): TaskFunction {
    return (input, context) => {
      const call = { runId: context.executionId, attempt: context.attempt };
      this.#runningCount++;
      this.#emit({ type: 'handler-started', task, ...call });
      const returned = new Promise((resolve) => resolve(work(input, context)));
      const ended = (type: 'handler-returned' | 'handler-threw') => (): void => {
        this.#runningCount--;
        this.#hasEndedInStep = true;
        this.#emit({ type, ...call });
      };
      returned.then(ended('handler-returned'), ended('handler-threw'));
      return returned;
    };
  }

  /**
   * Called at the end of each turn of the process. Emits at most one `handler-step` per simulator step, if a handler is
   * running or has just ended. Faults are triggered by these observations.
   */
  flush(): void {
    const step = this.system.host.step();
    const isActive = this.#runningCount > 0 || this.#hasEndedInStep;
    if (isActive && step !== this.#lastStep) this.system.observe({ type: 'handler-step' });
    this.#lastStep = step;
    this.#hasEndedInStep = false;
  }

  processEnded(): void {
    this.crash();
  }

  crash(): void {
    this.#runningCount = 0;
    this.#hasEndedInStep = false;
  }

  #emit(observation: HandlerObservation): void {
    if (runningProcess()?.isAlive === true) this.system.observe(observation);
  }
}

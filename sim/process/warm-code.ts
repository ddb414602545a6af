// V8 keeps a function's optimised code only while a closure that has run it is alive. Each process creates closures of
// its own, so a full garbage collection early in a run would discard the optimised code of every package.
import type { Process } from './process.js';
import { saveCompiledModules } from './modules/compile.js';

/** The last process of each program, by main file, for the previous run and for the current one. */
const ended = { previous: new Map<string, Process>(), current: new Map<string, Process>() };
let aliveCount = 0;

/** Keeps an ended process in memory until the next run with processes has ended, and saves new code to the disk cache. */
export function keepWarm(process: Process): void {
  aliveCount++;
  process.onDispose(() => {
    ended.current.set(process.mainFile, process);
    if (--aliveCount > 0) return;
    ended.previous = ended.current;
    ended.current = new Map();
    saveCompiledModules();
  });
}

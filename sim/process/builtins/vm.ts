// A `vm` context has a `Date` and a `Math` of its own, which would use the real clock and real randomness.
import vm from 'node:vm';
import type { Process } from '../process.js';
import { patchedModule, type Exports } from './host-modules.js';
import { Randomness } from './randomness.js';

type NewContextOptions = vm.RunningScriptInNewContextOptions;

const READ_GLOBALS = new vm.Script('[this, this.Date, this.Math]');

export function vmModule(process: Process): Exports {
  function createContext(sandbox: vm.Context = {}, options?: vm.CreateContextOptions): vm.Context {
    if (typeof sandbox === 'object' && vm.isContext(sandbox)) return sandbox;
    const [hasDate, hasMath] = ['Date', 'Math'].map((name) => name in Object(sandbox));
    const context = vm.createContext(sandbox, options);
    const [global, date, math] = READ_GLOBALS.runInContext(context) as [object, DateConstructor, Math];
    if (!hasMath) math.random = process.local(Randomness).fraction;
    if (!hasDate)
      Reflect.defineProperty(global, 'Date', {
        value: simulatedDate(process, date),
        writable: true,
        configurable: true,
      });
    return context;
  }
  function newContext(sandbox?: vm.Context, options?: NewContextOptions | string): vm.Context {
    const { contextName, contextOrigin, contextCodeGeneration, microtaskMode } = Object(options) as NewContextOptions;
    return createContext(sandbox, {
      name: contextName,
      origin: contextOrigin,
      codeGeneration: contextCodeGeneration,
      microtaskMode,
    });
  }
  class Script extends vm.Script {
    override runInNewContext(sandbox?: vm.Context, options?: NewContextOptions): unknown {
      return this.runInContext(newContext(sandbox, options), options);
    }
  }
  return patchedModule('vm', {
    Script,
    createContext,
    createScript: (code: string, options?: vm.ScriptOptions) => new Script(code, options),
    runInNewContext: (code: string, sandbox?: vm.Context, options?: NewContextOptions | string): unknown =>
      vm.runInContext(code, newContext(sandbox, options), options),
  });
}

function simulatedDate(process: Process, ContextDate: DateConstructor): DateConstructor {
  const nowMs = (): number => Math.floor(process.wallUs() / 1000);
  ContextDate.now = nowMs;
  return (ContextDate.prototype.constructor = new Proxy(ContextDate, {
    apply: () => new ContextDate(nowMs()).toString(),
    construct: (type, args, target) => Reflect.construct(type, args.length === 0 ? [nowMs()] : args, target) as Date,
  }));
}

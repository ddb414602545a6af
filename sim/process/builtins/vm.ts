// A `vm` context has built-in objects of its own, which would use the host's clock, randomness, time zone and language.
import vm from 'node:vm';
import { Locale } from '../isolation/locale.js';
import type { Process } from '../process.js';
import { createDate, createTemporal } from './clocks.js';
import { patchedModule, type Exports } from '../host/host-modules.js';
import { Randomness } from '../randomness.js';

type NewContextOptions = vm.RunningScriptInNewContextOptions;

type Methods = Record<string, (...args: unknown[]) => unknown>;
type ContextGlobals = [object, DateConstructor, Math, object, typeof Temporal | undefined, Methods[]];

const READ_GLOBALS = new vm.Script(
  `[this, this.Date, this.Math, this.Intl, this.Temporal, [0, 0n, ''].map((value) => value.constructor.prototype)]`,
);
const PRIMITIVE_PROTOTYPES = [Number.prototype, BigInt.prototype, String.prototype];
const LOCAL_DATE_METHOD = /^[gs]et(?!UTC|Time$)|^to(Locale)?(Date|Time)?String$/;

export function vmModule(process: Process): Exports {
  function createContext(sandbox: vm.Context = {}, options?: vm.CreateContextOptions): vm.Context {
    if (typeof sandbox === 'object' && vm.isContext(sandbox)) return sandbox;
    const [hasDate, hasMath, hasIntl, hasTemporal] = ['Date', 'Math', 'Intl', 'Temporal'].map(
      (name) => name in Object(sandbox),
    );
    const context = vm.createContext(sandbox, options);
    const [global, date, math, intl, temporal, prototypes] = READ_GLOBALS.runInContext(context) as ContextGlobals;
    const define = (name: string, value: unknown): boolean =>
      Reflect.defineProperty(global, name, { value, writable: true, configurable: true });
    if (!hasMath) math.random = process.local(Randomness).fraction;
    if (!hasDate) define('Date', simulatedDate(process, date));
    if (!hasIntl) define('Intl', process.local(Locale).createIntl(intl));
    if (!hasTemporal) define('Temporal', createTemporal(process.local(Locale), temporal));
    prototypes.forEach((prototype, index) => delegate(prototype, PRIMITIVE_PROTOTYPES[index]!, /locale/i));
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

/** Looks a method up at each call, because the process replaces it when `TZ` changes. */
function delegate(prototype: object, processPrototype: object, names: RegExp): void {
  const methods = prototype as Methods;
  for (const name of Object.getOwnPropertyNames(prototype).filter((each) => names.test(each)))
    methods[name] = new Proxy(methods[name]!, {
      apply: (_method, self, args: unknown[]) => (processPrototype as Methods)[name]!.apply(self, args),
    });
}

function simulatedDate(process: Process, ContextDate: DateConstructor): DateConstructor {
  const ProcessDate = createDate(process.local(Locale)) as DateConstructor;
  Object.assign(ContextDate, { now: ProcessDate.now, parse: ProcessDate.parse });
  delegate(ContextDate.prototype, ProcessDate.prototype, LOCAL_DATE_METHOD);
  return (ContextDate.prototype.constructor = new Proxy(ContextDate, {
    apply: () => ProcessDate(),
    construct: (type, args, target) => Reflect.construct(type, [Reflect.construct(ProcessDate, args)], target) as Date,
  }));
}

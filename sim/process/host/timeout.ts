import { createContext, Script, type Context } from 'node:vm';

/** `hang` means that the timeout expired. `interrupted` means that Ctrl-C was pressed first. */
export type Within<T> = { readonly ended: T } | 'hang' | 'interrupted';

export const TIMEOUT_SCRIPT = 'orrery:timeout';

const script = new Script('run()', { filename: TIMEOUT_SCRIPT });
let context: Context | undefined;

/** Uses the timeout of `node:vm`, which also applies to outside functions that the script calls. */
export function callWithTimeout<T>(work: () => T, timeoutMs: number, abortsOnSigint: boolean): Within<T> {
  let ended: { readonly ended: T } | undefined;
  context ??= createContext();
  context['run'] = (): void => void (ended = { ended: work() });
  try {
    const timeout = Math.max(1, Math.ceil(timeoutMs));
    script.runInContext(context, { timeout, breakOnSigint: abortsOnSigint, displayErrors: false });
  } catch (error) {
    const code = (error as NodeJS.ErrnoException | undefined)?.code;
    if (code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT' && code !== 'ERR_SCRIPT_EXECUTION_INTERRUPTED') throw error;
    return code === 'ERR_SCRIPT_EXECUTION_TIMEOUT' ? 'hang' : 'interrupted';
  } finally {
    context['run'] = undefined;
  }
  if (ended === undefined) throw new TypeError('the work finished without a result');
  return ended;
}

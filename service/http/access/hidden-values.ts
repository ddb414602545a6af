import type { Executor } from '../../../scheduler/model/index.js';
import type { Reply } from '../route.js';

const HIDDEN = '***';

/**
 * Replaces the values of `env` in every task definition in a response, because they may be secrets. Definitions are
 * found by their shape, so that no route can forget to hide them. Returns `value` itself if it has nothing to hide.
 */
export function withoutEnvValues<T>(value: T): T {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  let copy: T | undefined;
  for (const name in value) {
    // A function's input and result are the user's own data, and can be large.
    if (name === 'input' || name === 'value') continue;
    const field = value[name];
    const hidden = withoutEnvValues(name === 'executor' ? hideValues(field) : field);
    if (hidden !== field) (copy ??= (Array.isArray(value) ? [...value] : { ...value }) as T)[name] = hidden;
  }
  return copy ?? value;
}

export function bodyWithoutEnvValues({ type, body }: Reply): Reply['body'] {
  const mayHaveValues = type === 'application/json' && typeof body === 'string' && body.includes('"env":{');
  return mayHaveValues ? `${JSON.stringify(withoutEnvValues(JSON.parse(body)))}\n` : body;
}

function hideValues<T>(value: T): T {
  const executor = value as Executor | null | undefined;
  if ((executor?.kind !== 'shell' && executor?.kind !== 'script') || !executor.env) return value;
  return { ...value, env: Object.fromEntries(Object.keys(executor.env).map((variable) => [variable, HIDDEN])) };
}

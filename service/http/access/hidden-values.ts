import type { Executor } from '../../../scheduler/model/index.js';
import type { Reply } from '../route.js';

const HIDDEN = '***';
const MAY_HAVE_SECRETS = /"(?:env|headers|metadata)":\{/;

/**
 * Masks the parts of every task definition in a response that may be secrets: the values of `env`, `headers` and
 * `metadata`, and a URL's credentials and query. Definitions are found by their shape, so that no route can forget to
 * hide them. Returns `value` itself if it has nothing to hide.
 * @param isNotification Also masks a URL's path, because that is the secret of a chat or paging webhook.
 */
export function withoutSecretValues<T>(value: T, isNotification = false): T {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  let copy: T | undefined;
  for (const name in value) {
    // A function's input and result are the user's own data, and can be large.
    if (name === 'input' || name === 'value') continue;
    const field = value[name];
    const notifies = name === 'onFailure' || (name === 'task' && 'failure' in value);
    const hidden = withoutSecretValues(name === 'executor' ? hideValues(field, isNotification) : field, notifies);
    if (hidden !== field) (copy ??= (Array.isArray(value) ? [...value] : { ...value }) as T)[name] = hidden;
  }
  return copy ?? value;
}

export function bodyWithoutSecretValues({ type, body }: Reply): Reply['body'] {
  const mayHaveValues = type === 'application/json' && typeof body === 'string' && MAY_HAVE_SECRETS.test(body);
  return mayHaveValues ? `${JSON.stringify(withoutSecretValues(JSON.parse(body)))}\n` : body;
}

/** A result can have a field named `executor` too, so no field is sure to be there. */
function hideValues<T>(value: T, hidesPath: boolean): T {
  const executor = value as Partial<Executor> | null | undefined;
  if (executor?.kind === 'http' && executor.headers && typeof executor.url === 'string')
    return { ...value, url: maskedUrl(executor.url, hidesPath), headers: masked(executor.headers) };
  if (executor?.kind === 'grpc' && executor.metadata) return { ...value, metadata: masked(executor.metadata) };
  if ((executor?.kind !== 'shell' && executor?.kind !== 'script') || !executor.env) return value;
  return { ...value, env: masked(executor.env) };
}

function masked(values: object): Record<string, string> {
  return Object.fromEntries(Object.keys(values).map((name) => [name, HIDDEN]));
}

function maskedUrl(url: string, hidesPath: boolean): string {
  const anonymous = url.replace(/\/\/[^/?#]*@/, `//${HIDDEN}@`);
  return anonymous.replace(hidesPath ? /(\/\/[^/?#]*[/?#]).+/s : /([?#]).+/s, `$1${HIDDEN}`);
}

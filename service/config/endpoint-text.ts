export const ENDPOINT_FORM = 'HOST:PORT with a port up to 65535, such as 127.0.0.1:7101';

/** Undefined unless the string has `ENDPOINT_FORM`. */
export function parseEndpoint(text: string): { host: string; port: number } | undefined {
  const parts = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text);
  const port = Number(parts?.[3]);
  return parts === null || port > 65_535 ? undefined : { host: parts[1] ?? (parts[2] as string), port };
}

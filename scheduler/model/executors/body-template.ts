import type { HttpRequest } from './executor-fields.js';

type Fields = Readonly<Record<string, string | number | boolean>>;

const PLACEHOLDER = /\{\{(\w+)\}\}/g;
/** An escape sequence, a quotation mark or a placeholder. */
const JSON_TOKEN = /\\.|"|\{\{(\w+)\}\}/g;
const JSON_TYPE = 'application/json';

/** Puts the fields into a request's body, escaped for its content type. An empty body becomes the fields as JSON. */
export function withFieldsInBody(request: HttpRequest, fields: Fields): HttpRequest {
  const { method, headers, body } = request;
  if (method === 'GET' || method === 'HEAD') return request;
  const [, declared] = Object.entries(headers).find(([name]) => name.toLowerCase() === 'content-type') ?? [];
  const implied = declared === undefined ? impliedTypeOf(body) : undefined;
  return {
    ...request,
    headers: implied === undefined ? headers : { ...headers, 'content-type': implied },
    body: body === '' ? JSON.stringify(fields) : filled(body, declared ?? implied ?? '', fields),
  };
}

function impliedTypeOf(template: string): string | undefined {
  if (template === '' || isJson(template)) return JSON_TYPE;
  return /^[\w.%[\]-]+=\S*$/.test(template) ? 'application/x-www-form-urlencoded' : undefined;
}

function isJson(template: string): boolean {
  try {
    // Without a string, a template such as `[{{task}}]` is more likely plain text.
    return template.includes('"') && typeof JSON.parse(template.replace(PLACEHOLDER, '0')) === 'object';
  } catch {
    return false;
  }
}

function filled(template: string, type: string, fields: Fields): string {
  if (/json/i.test(type) || isJson(template)) return filledJson(template, fields);
  return template.replace(PLACEHOLDER, (placeholder, name: string) => {
    if (!Object.hasOwn(fields, name)) return placeholder;
    const text = String(fields[name]).toWellFormed();
    if (/x-www-form-urlencoded/i.test(type)) return encodeURIComponent(text);
    return /xml|html/i.test(type) ? escapedMarkup(text) : text;
  });
}

/** A placeholder outside a string becomes a whole JSON value. */
function filledJson(template: string, fields: Fields): string {
  let isInString = false;
  return template.replace(JSON_TOKEN, (token, name: string = '') => {
    if (token === '"') isInString = !isInString;
    if (!Object.hasOwn(fields, name)) return token;
    return isInString ? JSON.stringify(String(fields[name])).slice(1, -1) : JSON.stringify(fields[name]);
  });
}

/** XML cannot hold most control characters, even escaped. */
function escapedMarkup(text: string): string {
  return text.replace(/[&<>"']/g, (special) => `&#${special.charCodeAt(0)};`).replace(/[^\P{Cc}\t\n\r]/gu, '\uFFFD');
}

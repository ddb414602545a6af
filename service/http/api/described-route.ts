import { z } from 'zod';
import { findLostDigitsInJson } from '../../../runtime/parsing/decimal.js';
import { issueMessage } from '../../parsing/issue-message.js';
import { bodyWithoutSecretValues } from '../access/hidden-values.js';
import { plainText, type RouteRequest, type Reply, type Purpose, type Route } from '../route.js';

/** Describes an API route. Request validation, the OpenAPI document and the gRPC service are derived from it. */
export type Description<Query extends z.ZodObject = z.ZodObject, Body = unknown> = Pick<
  Route,
  'role' | 'isEndless' | 'awaitsChange' | 'remote'
> & {
  /** The method name in generated clients, such as `listTasks`. */
  readonly name: string;
  readonly summary: string;
  /** The query parameters. If omitted, none are allowed. */
  readonly query?: Query;
  /** Set if the body is a definitions file. */
  readonly definitions?: 'needed' | 'optional';
  /** Set if the body is a JSON document. An empty body counts as `{}`. */
  readonly json?: z.ZodType<Body>;
  /** The success response. For a stream, the schema of each event or line. */
  readonly response: z.ZodType | 'bytes';
};

type RouteDefinition<Query extends z.ZodObject, Body> = Description<Query, Body> & {
  /** Called with the validated query and JSON body. */
  readonly handle: (request: RouteRequest, query: z.infer<Query>, json: Body) => Reply | Promise<Reply>;
};

export type DescribedRoute = Route & { readonly description: Description };

const NO_QUERY = z.strictObject({});
/** The maximum length of a path parameter. No id is longer. */
const NAME_LENGTH = 512;

type RouteFactory = <Query extends z.ZodObject = typeof NO_QUERY, Body = unknown>(
  path: string,
  definition: RouteDefinition<Query, Body>,
) => DescribedRoute;

/** Creates a read-only route under `/api/v1/`. */
export const getRoute: RouteFactory = (path, definition) => describedRoute('read', path, definition);
/** Creates a route under `/api/v1/` that changes something or needs a body. */
export const postRoute: RouteFactory = (path, definition) => describedRoute('change', path, definition);

function describedRoute<Query extends z.ZodObject, Body>(
  purpose: Purpose,
  path: string,
  { handle, ...description }: RouteDefinition<Query, Body>,
): DescribedRoute {
  const schema = (description.query ?? NO_QUERY) as Query;
  return {
    path: `/api/v1/${path}`,
    purpose,
    description,
    role: description.role,
    isEndless: description.isEndless,
    awaitsChange: description.awaitsChange,
    remote: description.remote,
    async respond(asked) {
      const given = Object.fromEntries(asked.query);
      const read = schema.safeParse(given);
      if (!read.success) return plainText(400, describeIssue(read.error, given));
      const problem = findLikelyMistake(description, asked, given, read.data);
      if (problem !== undefined) return plainText(400, problem);
      const json = description.json && readJson(description.json, asked.body);
      if (typeof json === 'string') return plainText(400, json);
      const reply = await handle(asked, read.data, json?.data as Body);
      // A worker needs the values to run the command.
      const body = description.remote === undefined ? bodyWithoutSecretValues(reply) : reply.body;
      return { ...reply, body, about: { ...given, ...reply.about } };
    },
  };
}

/** A non-negative integer in a query string. `-0` becomes 0, because actor messages cannot contain `-0`. */
export const queryCount = z.coerce.number<string>().int().min(0).overwrite(Math.abs);

export function namesInPath(path: string): readonly string[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name);
}

/** Rejects likely mistakes: a body or field that would be ignored, an empty number that would become 0, or an overlong id. */
function findLikelyMistake(
  { definitions, json, remote }: Pick<Description, 'definitions' | 'json' | 'remote'>,
  { named, query, body }: RouteRequest,
  given: Readonly<Record<string, string>>,
  read: Readonly<Record<string, unknown>>,
): string | undefined {
  if ((definitions ?? json ?? remote) === undefined && !/^\s*(\{\s*\}\s*)?$/.test(body)) {
    return 'this path takes no body; put the fields in the query, as in ?name=value';
  }
  const repeated = Object.keys(given).find((name) => new Set(query.getAll(name)).size > 1);
  if (repeated !== undefined) return `${repeated}: is given twice; remove one`;
  const blank = Object.keys(given).find((name) => typeof read[name] === 'number' && given[name]?.trim() === '');
  if (blank !== undefined) return `${blank}: is empty; use a whole number, or omit the field`;
  const long = Object.entries(named).find(([, text]) => text.length > NAME_LENGTH);
  return long && `${long[0]}: has more than ${NAME_LENGTH} characters`;
}

/** Without `abortEarly`, a list of a million wrong items would make a million errors. Only the first is reported. */
const FIRST_ERROR = Object.freeze({ reportInput: true, abortEarly: true });

/** Parses and validates a JSON body. Returns a message if it is not valid. */
function readJson<Body>(schema: z.ZodType<Body>, body: string): { readonly data: Body } | string {
  let value: unknown;
  try {
    value = JSON.parse(body.trim() || '{}');
  } catch (error) {
    return `the body is not JSON: ${(error as SyntaxError).message}`;
  }
  const lost = findLostDigitsInJson(body);
  if (lost !== undefined) return `body: ${lost}`;
  const read = schema.safeParse(value, FIRST_ERROR);
  return read.success ? read : describeIssue(read.error, {}, 'body');
}

function describeIssue(
  { issues: [issue] }: z.ZodError,
  given: Readonly<Record<string, string>>,
  whole = 'query',
): string {
  const field = issue?.path.join('.') ?? '';
  const message = issue === undefined ? 'is not valid' : issueMessage(issue, { found: given[field] ?? issue.input });
  return `${field === '' ? whole : field}: ${message}`;
}

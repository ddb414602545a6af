import { z } from 'zod';
import { describeRole } from '../../client/roles.js';
import { LINES_TYPE } from '../../control/wire.js';
import { BYTES_TYPE, EVENTS_TYPE, jsonReply, roleFor, type Reply, type Route } from '../route.js';
import { namesInPath, type DescribedRoute, type Description } from './described-route.js';

type Plain = Readonly<Record<string, unknown>>;

/** Client generators do not support JSON lines, so the document lists the nearest types that they do support. */
const REMOTE_BODIES = Object.freeze({
  json: remoteBody('type', 'One request of the worker protocol.'),
  lines: remoteBody('verb', `One request on one line. Send several lines as ${LINES_TYPE}.`),
});

/** Serves the OpenAPI document, which is generated from the routes. */
export function openApiRoute(routes: readonly DescribedRoute[]): Route {
  let reply: Reply | undefined;
  return {
    path: '/api/v1/openapi.json',
    purpose: 'read',
    respond: () => (reply ??= jsonReply(openApiDocument(routes))),
  };
}

function openApiDocument(routes: readonly DescribedRoute[]): Plain & { readonly paths: Plain } {
  const paths: Record<string, Record<string, unknown>> = {};
  for (const route of routes) {
    const method = route.purpose === 'change' ? 'post' : 'get';
    paths[route.path] = { ...paths[route.path], [method]: operationOf(route) };
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Orrery',
      version: '1',
      description: 'Manage the tasks, schedules and workflows of a cluster. Field names call a run an "execution".',
    },
    servers: [{ url: '/' }],
    // A token is optional for local clients.
    security: [{ token: [] }, {}],
    paths,
    components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  };
}

function operationOf(route: DescribedRoute): Plain {
  const { path, description } = route;
  const { summary, definitions, json, remote } = description;
  const inPath = namesInPath(path).map((name) => {
    return { name, in: 'path', required: true, schema: { type: 'string' } };
  });
  return {
    operationId: description.name,
    summary,
    description: `Needs the role ${describeRole(roleFor(route))}.`,
    parameters: [...inPath, ...inQuery(description)],
    ...(definitions === undefined ? {} : { requestBody: bodyOf(definitions === 'needed') }),
    ...(remote !== undefined && { requestBody: REMOTE_BODIES[remote] }),
    ...(json !== undefined && { requestBody: jsonBodyOf(json) }),
    responses: {
      200: { description: 'done', content: contentOf(description) },
      default: {
        description: 'An error message that says what is wrong and what to do.',
        content: { 'text/plain': { schema: { type: 'string' } } },
      },
    },
  };
}

function contentOf({ response, isEndless, remote }: Description): Plain {
  if (response === 'bytes') return { [BYTES_TYPE]: { schema: { type: 'string', format: 'binary' } } };
  if (remote === 'lines')
    return { 'text/plain': { schema: { type: 'string' }, 'x-media-type': LINES_TYPE, 'x-line': schemaOf(response) } };
  if (isEndless !== true) return { 'application/json': { schema: schemaOf(response) } };
  // OpenAPI 3.1 cannot describe the events of a stream.
  return { [EVENTS_TYPE]: { schema: { type: 'string' }, 'x-event-data': schemaOf(response) } };
}

function inQuery({ query }: Description): readonly Plain[] {
  const { properties = {} } = query === undefined ? {} : schemaOf(query);
  return Object.entries(properties as Plain).map(([name, schema]) => {
    const isOptional = z.object({ [name]: query?.shape[name] }).safeParse({}).success;
    return { name, in: 'query', required: !isOptional, schema };
  });
}

/** A body of task definitions. Only JSON is listed as its type, because client generators do not support YAML. */
function bodyOf(required: boolean): Plain {
  const json = { schema: { type: 'object', properties: { tasks: { type: 'array', items: { type: 'object' } } } } };
  return {
    required,
    description: 'A definitions file. application/yaml is also accepted.',
    content: { 'application/json': json },
  };
}

function jsonBodyOf(json: z.ZodType): Plain {
  return { required: !json.safeParse({}).success, content: { 'application/json': { schema: schemaOf(json) } } };
}

function remoteBody(discriminator: string, description: string): Plain {
  const schema = { type: 'object', properties: { [discriminator]: { type: 'string' } }, required: [discriminator] };
  return { required: true, description, content: { 'application/json': { schema } } };
}

function schemaOf(type: z.ZodType): Plain {
  const { $schema: _dialect, ...schema } = z.toJSONSchema(type, {
    // Later releases add fields to responses, and clients generated from this document must accept them.
    override({ jsonSchema }) {
      if (jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties;
    },
  });
  return schema;
}

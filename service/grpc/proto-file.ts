import type { DescribedRoute } from '../http/api/described-route.js';
import { describeRole } from '../client/roles.js';
import { plainText, roleFor, type Reply, type Route } from '../http/route.js';
import { requestFields, responseFields, type Field } from './fields.js';

export const PACKAGE = 'orrery.v1';
export const SERVICE = 'Orrery';
export const STRUCT_FILE = 'google/protobuf/struct.proto';

export function protoRoute(routes: readonly DescribedRoute[]): Route {
  let reply: Reply | undefined;
  return {
    path: '/api/v1/orrery.proto',
    purpose: 'read',
    respond: () => (reply ??= plainText(200, protoFile(routes))),
  };
}

/** The API as a gRPC service, with a method for each route. */
export function protoFile(routes: readonly DescribedRoute[]): string {
  const head = ['syntax = "proto3";', '', `package ${PACKAGE};`, '', `import "${STRUCT_FILE}";`, ''];
  const messages = routes.flatMap((route) => [
    '',
    ...messageLines(`${methodOf(route)}Request`, requestFields(route)),
    '',
    ...messageLines(`${methodOf(route)}Response`, responseFields(route)),
  ]);
  return [...head, ...block(`service ${SERVICE}`, routes.flatMap(methodLines)), ...messages].join('\n');
}

export function methodOf({ description }: DescribedRoute): string {
  return capitalised(description.name);
}

function methodLines(route: DescribedRoute): readonly string[] {
  const { summary, response, isEndless } = route.description;
  const method = methodOf(route);
  const stream = isEndless === true || response === 'bytes' ? 'stream ' : '';
  return [
    `// ${summary}. Needs the role ${describeRole(roleFor(route))}.`,
    `rpc ${method}(${method}Request) returns (${stream}${method}Response);`,
  ];
}

function messageLines(name: string, fields: readonly Field[]): readonly string[] {
  return block(`message ${name}`, fields.flatMap(fieldLines));
}

function fieldLines({ name, number, label, type, comment }: Field): readonly string[] {
  const typeName = typeof type === 'string' ? type : `${capitalised(name)}${label === 'repeated' ? 'Item' : ''}`;
  const snakeCase = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return [
    ...(typeof type === 'string' ? [] : messageLines(typeName, type)),
    `${label} ${typeName} ${snakeCase} = ${number};${comment === '' ? '' : ` // ${comment}`}`.trimStart(),
  ];
}

function block(head: string, lines: readonly string[]): readonly string[] {
  return [`${head} {`, ...lines.map((line) => `  ${line}`), '}'];
}

function capitalised(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1);
}

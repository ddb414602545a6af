// A node's OpenAPI document and its .proto file still have everything that those of the release had.
import { writeFileSync } from 'node:fs';
import { inKit } from '../../support/files.mjs';
import { apiAt, nodeWith } from '../../support/processes.mjs';
import { parseProto } from '../../support/proto.mjs';
import { isRecording, readReleased, sayMissing } from '../../support/released.mjs';
import { say } from '../../support/values.mjs';

const { node, port, tokens } = await nodeWith(['operator']);
const api = apiAt(port, tokens.operator);

const document = await api.get('openapi.json');
const resolved = (part) =>
  part.$ref === undefined
    ? part
    : resolved(
        part.$ref
          .split('/')
          .slice(1)
          .reduce((at, key) => at[key], document),
      );
function* fieldsOf(given, path, isInput, depth = 0) {
  const schema = resolved(given);
  if (depth > 8) return;
  for (const type of [schema.type ?? []].flat())
    if (!['null', 'object', 'array'].includes(type)) yield `${path} ${type}`;
  // Some enums of responses are messages, which may be reworded.
  for (const value of schema.enum ?? []) if (isInput || /^[A-Z]+$/.test(value)) yield `${path} = ${value}`;
  for (const one of [...(schema.anyOf ?? []), ...(schema.oneOf ?? []), ...(schema.allOf ?? [])])
    yield* fieldsOf(one, path, isInput, depth + 1);
  if (schema.items !== undefined) yield* fieldsOf(schema.items, `${path}[]`, isInput, depth + 1);
  for (const [name, one] of Object.entries(schema.properties ?? {}))
    yield* [`${path}.${name}`, ...fieldsOf(one, `${path}.${name}`, isInput, depth + 1)];
}
const required = [];
const routes = Object.entries(document.paths).flatMap(([path, methods]) =>
  Object.entries(methods).flatMap(([method, { operationId, parameters = [], requestBody = {}, responses }]) => {
    const route = `${method.toUpperCase()} ${path}`;
    const named = parameters.map(resolved);
    required.push(...named.filter((one) => one.required).map(({ name }) => [route, `${route} takes ${name}`]));
    return [
      route,
      `${route} is ${operationId}`,
      ...named.flatMap(({ name, schema }) => [
        `${route} takes ${name}`,
        ...fieldsOf(schema, `${route} takes ${name}`, true),
      ]),
      ...named.filter((one) => !one.required).map(({ name }) => `${route} does without ${name}`),
      ...Object.keys(resolved(requestBody).content ?? {}).map((type) => `${route} takes ${type}`),
      ...Object.entries(resolved(responses[200]).content).flatMap(([type, { schema = {} }]) => [
        `${route} answers ${type}`,
        ...fieldsOf(schema, `${route} answers `, false),
      ]),
    ];
  }),
);
sayMissing('routes.txt', routes);
const hadRoutes = readReleased('routes.txt');
say(
  'new parameters that are needed',
  required.filter(([route, line]) => hadRoutes.includes(route) && !hadRoutes.includes(line)),
);

function* partsOf(space) {
  for (const part of space.nestedArray ?? []) {
    for (const one of part.methodsArray ?? [])
      yield `${one.fullName} ${one.resolve().resolvedRequestType.fullName} ${one.responseStream ? 'stream ' : ''}${one.resolvedResponseType.fullName}`;
    for (const one of part.fieldsArray ?? [])
      yield `${one.fullName} = ${one.id} ${one.repeated ? 'repeated ' : ''}${one.resolve().resolvedType?.fullName ?? one.type}`;
    yield* partsOf(part);
  }
}
const served = (await api.send('GET', 'orrery.proto')).text;
if (isRecording)
  writeFileSync(inKit('programs/released/orrery.proto'), served.replace(/ *\/\/.*/g, '').replace(/\n\s*\n/g, '\n'));
const [hadParts, parts] = [readReleased('orrery.proto').join('\n'), served].map((text) => [
  ...partsOf(parseProto(text).lookup('orrery')),
]);
say(
  'missing from orrery.proto',
  hadParts.filter((line) => !parts.includes(line)),
);
await node.stop();

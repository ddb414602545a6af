import {
  parseRequest,
  REMOTE_PATH,
  REMOTE_ROLES,
  type ControlQuestion,
} from '../scheduler/control/control-protocol.js';
import type { ControlVerbs } from '../scheduler/control/control-verbs.js';
import { jsonPage, plainText, type Page, type Route } from './route.js';

/** The verbs of the control socket, for a command line on another machine. Each has a path, so its role is checked before its body is read. */
export function controlRoutes(verbs: () => ControlVerbs): readonly Route[] {
  return Object.entries(REMOTE_ROLES).flatMap(([verb, role]): Route[] => {
    if (role === null) return [];
    return [
      { path: `${REMOTE_PATH}${verb}`, purpose: 'change', role, answer: ({ body }) => answer(verbs(), verb, body) },
    ];
  });
}

async function answer(verbs: ControlVerbs, verb: string, body: string): Promise<Page> {
  const request = parseRequest(body);
  if ('fault' in request) return plainText(400, request.fault);
  const { id: _id, ...question } = request;
  if (question.verb !== verb) return plainText(400, `verb: this path takes only ${verb}`);
  const reply = await verbs.ask(question);
  const about = { ...namesIn(question), ...(reply.ok ? { result: reply.result.type } : {}) };
  return { ...jsonPage(reply), status: reply.ok ? 200 : 503, about };
}

/** Of a task only the id is logged, since its definition and its input may hold secrets. */
function namesIn({ verb: _verb, ...fields }: ControlQuestion): Readonly<Record<string, string>> {
  const named = Object.entries(fields)
    .filter(([name]) => name !== 'input')
    .map(([name, value]) => [name, name === 'task' ? ((value as { readonly id?: string }).id ?? value) : value]);
  return Object.fromEntries(named.filter(([, value]) => typeof value === 'string'));
}

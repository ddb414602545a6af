import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { isNodeId } from '../../../runtime/actor/address.js';
import { nodeName, type ControlRequestBody } from '../../control/control-protocol.js';
import { missingHistoryIn } from '../../backup/take-backup.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { BYTES_TYPE, jsonReply, plainText, retryLater, unready, type Reply } from '../route.js';
import { failureReply } from './responses.js';
import { handedOverResponse, membersResponse, membersChangedResponse } from './response-schemas.js';
import { getRoute, postRoute, type DescribedRoute } from './described-route.js';

export function memberRoutes(verbs: () => ControlVerbs): readonly DescribedRoute[] {
  const changing = { role: 'admin', response: membersChangedResponse } as const;
  return [
    getRoute('members', {
      name: 'listMembers',
      summary: 'List the members of a Raft cluster',
      role: 'monitor',
      response: membersResponse,
      handle: () => jsonReply({ members: verbs().status().members ?? [], learners: verbs().status().learners ?? [] }),
    }),
    postRoute('members/{node}/add', {
      name: 'addMember',
      summary: 'Add a node or promote a learner, once it has caught up',
      query: z.strictObject({ as: z.enum(['voter', 'learner']).default('voter') }),
      ...changing,
      handle: ({ named: { node = '' } }, query) =>
        changeMembers(verbs(), node, { verb: 'change-members', add: node, asLearner: query.as === 'learner' }),
    }),
    postRoute('members/{node}/remove', {
      name: 'removeMember',
      summary: 'Remove a member permanently',
      ...changing,
      handle: ({ named: { node = '' } }) => changeMembers(verbs(), node, { verb: 'change-members', remove: node }),
    }),
    postRoute('members/{node}/replace', {
      name: 'replaceMember',
      summary: 'Replace a member with another node',
      query: z.strictObject({ by: nodeName.describe('The replacement node.') }),
      ...changing,
      handle: ({ named: { node = '' } }, { by }) =>
        changeMembers(verbs(), node, { verb: 'change-members', remove: node, add: by }),
    }),
    postRoute('members/{node}/hand-over', {
      name: 'handOver',
      summary: 'Transfer leadership to this member (send the request to the current leader)',
      role: 'admin',
      response: handedOverResponse,
      handle: ({ named: { node = '' } }) => changeMembers(verbs(), node, { verb: 'hand-over', to: node }),
    }),
  ];
}

async function changeMembers(verbs: ControlVerbs, node: string, request: ControlRequestBody): Promise<Reply> {
  if (!isNodeId(node)) return plainText(400, 'node: not a valid node name');
  const reply = await verbs.ask(request);
  if (reply.ok) return jsonReply(reply.result);
  const isRefused = !reply.mayHaveHappened && verbs.status().outage === undefined;
  return isRefused ? plainText(409, reply.error) : failureReply(reply);
}

/** Serves one backup at a time. Each is first written to the data directory, so a slow download uses no memory. */
export function backupRoute(verbs: () => ControlVerbs, dataDirectory: string): DescribedRoute {
  let isInProgress = false;
  return postRoute('backup', {
    name: 'takeBackup',
    summary: 'Download a backup of the whole cluster, for "orrery restore"',
    role: 'admin',
    response: 'bytes',
    async handle() {
      const { outage } = verbs().status();
      if (outage !== undefined) return unready(plainText(503, outage));
      if (isInProgress) return retryLater(503, 'another backup is in progress');
      isInProgress = true;
      let download: Reply | undefined;
      try {
        download = await backupReply(verbs(), join(dataDirectory, 'outgoing-backup'));
        return download;
      } finally {
        isInProgress = download?.stream !== undefined;
        download?.stream?.once('close', () => (isInProgress = false));
      }
    },
  });
}

async function backupReply(verbs: ControlVerbs, folder: string): Promise<Reply> {
  const clear = (): Promise<void> => rm(folder, { recursive: true, force: true });
  // A killed process may have left a backup behind.
  await clear();
  await mkdir(folder);
  try {
    const file = join(folder, 'backup');
    const reply = await verbs.ask({ verb: 'backup', file });
    if (!reply.ok) return failureReply(reply);
    const { archiveError } = await missingHistoryIn(file);
    const opened = await open(file);
    const headers = {
      'content-length': String((await opened.stat()).size),
      ...(archiveError !== undefined && { 'orrery-history': 'missing' }),
    };
    return { status: 200, type: BYTES_TYPE, body: '', headers, stream: opened.createReadStream() };
  } finally {
    // Delete the file now. It stays readable while open, and its space is freed when it is closed.
    await clear();
  }
}

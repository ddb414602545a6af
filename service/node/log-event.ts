import type { NodeEvent } from '../../runtime/node/index.js';
import type { Log } from '../log/log.js';
import { thrownDetail } from '../process/user-code.js';

export function logEvent(log: Log, event: NodeEvent): void {
  if ('message' in event) {
    // These events have a `message` field, which would overwrite the `message` of the log line.
    const { type, message: messageType, ...fields } = event;
    return log('warn', type, { messageType, ...fields });
  }
  const { type, ...fields } = event;
  switch (event.type) {
    case 'actor-failed':
    case 'work-not-cancelled':
      return log('error', type, { ...fields, error: thrownDetail(event.error) });
    case 'peer-condition':
      // A condition is only a code. `DiskProblems` and `quorumPart` turn it into a message with a remedy.
      return;
    case 'peer-connected':
    case 'connection-accepted':
    case 'version-raised':
      return log('info', type, fields);
    default:
      return log('warn', type, fields);
  }
}

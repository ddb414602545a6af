import { Buffer } from 'node:buffer';
import { queryPacket, QUIT } from '../../../database/engines/mysql-client.js';
import { packetAt, ReplyReader } from '../../access/wire/mysql-packets.js';
import type { Probe, SessionValue } from '../change-log.js';

/** A login chooses the character set, and the other variables that are left out change with every statement. */
const QUERY = `select concat_ws(char(0), name, value) as orrery_state from (
    select concat('SET ', lower(replace(variable_name, 'TRANSACTION_', 'TX_'))) as name, session_value as value
      from information_schema.system_variables where variable_scope = 'SESSION'
      and replace(replace(session_value, 'IGNORE_SPACE,', ''), 'IGNORE_SPACE', '') <> replace(global_value, 'IGNORE_SPACE,', '')
      and variable_name not regexp '^(CHARACTER_SET|COLLATION|SESSION_TRACK)_'
    union all select concat('SET @', lower(variable_name)), variable_value from information_schema.user_variables
      where variable_value is not null
    union all select 'USE', database()
    union all select if(lock_type = 'User lock', 'advisory lock', 'LOCK TABLES'), concat(table_schema, ' ', table_name)
      from information_schema.metadata_lock_info where thread_id = connection_id()
      and (lock_type = 'User lock' or lock_mode in ('MDL_SHARED_NO_READ_WRITE', 'MDL_SHARED_READ_ONLY'))
  ) state order by 1 limit 10000`;
/** The packet that counts one column, and the start of that column's definition. */
const REPLY_START = /[\x01\x02]\0\0\x01\x01\x01?[^]\0\0\x02\x03def\0\0\0\forrery_state/;

export const mysqlProbe: Probe = {
  logOut: QUIT.toString('latin1'),
  request: () => queryPacket(QUERY).toString('latin1'),
  split(received) {
    const start = received.search(REPLY_START);
    if (start < 0) {
      // The server answers in order, so anything else is an error of the probe or the rest of an earlier reply.
      const reader = new ReplyReader(received, 0);
      reader.next();
      return reader.error === undefined
        ? { forClient: received, unread: '' }
        : { forClient: received.slice(reader.end), result: {} };
    }
    // The client's capabilities shape the reply. Its rows are the packets that start with a length and a name.
    const values: SessionValue[] = [];
    for (let packet = packetAt(received, start), index = 0; packet; packet = packetAt(received, packet.end), index++) {
      const isRow = packet.header < 0xfe;
      if (index > 1 && isRow) {
        const [name = '', ...value] = Buffer.from(packet.text() ?? '', 'latin1')
          .toString()
          .split('\0');
        values.push({ name, value: value.join() });
      }
      // There is always a row for `USE`.
      if (!isRow && (values.length > 0 || packet.header === 0xff))
        return {
          forClient: received.slice(0, start) + received.slice(packet.end),
          result: packet.header === 0xff ? {} : { values },
        };
    }
    return { forClient: received.slice(0, start), unread: received.slice(start) };
  },
};

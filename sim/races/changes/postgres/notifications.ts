// Finds what `NOTIFY` and `pg_notify` have sent. A session can listen only to channels that it knows by name, so this module
// reads the server's queue of notifications from disk instead.
//
// The server writes a page of that queue to disk only when it needs the page's buffer. So the module first sends *padding*:
// enough notifications of its own to fill all buffers. The padding also separates one trial from the next.
import type { Calls, Row } from '../change-log.js';
import { connect, query } from './session.js';

const SESSION = 'the queue of notifications';

/**
 * `pad(round)` sends the padding that ends a round. Each of its notifications nearly fills a page of 8,192 bytes, and its payload
 * starts with the round's number. `notifications(round)` returns the entries between the previous round's padding and this one's.
 *
 * An entry of the queue has four 32-bit numbers: its length, its database, its transaction and its sender. Its channel and
 * payload follow, each with a closing zero. An entry without a database fills the end of a page.
 *
 * The entries of aborted transactions are skipped, because a serializable transaction can fail after it has queued its
 * notifications.
 */
const INSTALL = `
  create function orrery.pad(round int) returns void language plpgsql as $$ begin
    perform pg_notify('orrery_padding', rpad(round || ' ' || page, 7000))
    from generate_series(0, coalesce((select setting::int from pg_settings where name = 'notify_buffers'), 8) + 1) page;
  end $$;

  create function orrery.number_at(bytes bytea, at int) returns int language sql immutable return
    get_byte(bytes, at) | (get_byte(bytes, at + 1) << 8) | (get_byte(bytes, at + 2) << 16) | (get_byte(bytes, at + 3) << 24);

  create function orrery.notifications(round int) returns table (channel text, payload text) language plpgsql as $$
  declare bytes bytea; at int; size int; entry bytea; has_started bool := false; begin
    for bytes in select pg_read_binary_file('pg_notify/' || name) from pg_ls_dir('pg_notify') name order by name loop
      at := 0;
      while at < length(bytes) loop
        size := coalesce(nullif(orrery.number_at(bytes, at), 0), 8192 - at % 8192);
        if orrery.number_at(bytes, at + 4) <> 0 then
          entry := substr(bytes, at + 17, size - 16);
          channel := convert_from(substr(entry, 1, position('\\x00' in entry) - 1), 'UTF8');
          entry := substr(entry, position('\\x00' in entry) + 1);
          payload := convert_from(substr(entry, 1, position('\\x00' in entry) - 1), 'UTF8');
          if channel <> 'orrery_padding' then
            if has_started and pg_xact_status(orrery.number_at(bytes, at + 8)::text::xid8) <> 'aborted' then return next; end if;
          elsif starts_with(payload, round || ' ') then return;
          else has_started := starts_with(payload, round - 1 || ' ');
          end if;
        end if;
        at := at + size;
      end loop;
    end loop;
    raise 'the queue of notifications has an unknown format';
  end $$;`;

export class Notifications {
  /** How often `take` has been called. The padding of `start` is round 0. */
  private round = 0;

  /** Call this once the schema `orrery` exists in the database. */
  *start(user: string, database: string): Calls {
    yield* connect(SESSION, user, database);
    yield* query(SESSION, `${INSTALL} listen orrery_padding`);
    yield* query(SESSION, 'select orrery.pad(0)');
    yield* this.keepQueue();
  }

  /** Returns the notifications since the last call, in all databases. */
  *take(): Calls<readonly Row[]> {
    const round = ++this.round;
    const sql = `select orrery.pad(${round}); commit; select * from orrery.notifications(${round})`;
    const sent = yield* query<{ channel: string; payload: string }>(SESSION, sql);
    yield* this.keepQueue();
    return sent.map(({ channel, payload }) => ({
      kind: 'message',
      name: `NOTIFY ${channel}`,
      value: { payload },
      count: 1,
    }));
  }

  /**
   * Stops the server from deleting the queue. It keeps the entries that a listener has not received, and a listener receives
   * nothing during a transaction.
   */
  private *keepQueue(): Calls {
    yield* query(SESSION, 'begin');
  }
}

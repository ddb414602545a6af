// What the simulator changes in MySQL's handshake.
import { COMMAND, HEADER, packetAt } from '../../races/access/wire/mysql-packets.js';
import type { Wire } from './engine.js';

/** The parts of a greeting: up to the session's id, that id, 8 bytes of the scramble, the flags, and 12 more bytes. */
export const GREETING = /^([^]\0\0\0\n[ -~]*MariaDB[ -~]*\0)([^]{4})[^]{8}\0([^]{2})([^]{16})[^]{12}/;
const AUTH_SWITCH = /(?<=^[^]{4}\xfemysql_native_password\0)[^]{20}/;
const SCRAMBLE = 'x'.repeat(20);
const FLAG = { compress: 0x20, tls: 0x8_00 };
/** The start of a login, with which a client asks for TLS. */
const TLS_REQUEST = /^ \0\0\x01/;
const TLS_REQUEST_BYTES = 36;
const UNANSWERED: readonly number[] = [COMMAND.close, COMMAND.longData];

function withFlags(bytes: string, change: (flags: number) => number): string {
  return bytes.replace(GREETING, (_all, version: string, id: string, old: string, middle: string) => {
    const flags = change(old.charCodeAt(0) + old.charCodeAt(1) * 256);
    return `${version}${id}${SCRAMBLE.slice(12)}\0${String.fromCharCode(flags & 255, flags >> 8)}${middle}${SCRAMBLE.slice(8)}`;
  });
}

/** The scramble depends on addresses in memory, and no password is checked. Compressed statements could not be decoded. */
export function withStableHandshake(bytes: string): string {
  return withFlags(bytes, (flags) => flags & ~FLAG.compress).replace(AUTH_SWITCH, SCRAMBLE);
}

/** Offers TLS. The server never sees the request for it, so the other packets of the login are numbered again. */
export class MysqlWire implements Wire {
  private isLoggedIn = false;
  private hasTls = false;
  private awaitsReply = true;
  /** The start of a packet from the client. */
  private unread = '';

  get isIdle(): boolean {
    return this.isLoggedIn && !this.awaitsReply && this.unread === '';
  }

  fromClient(bytes: string): { readonly input: string } {
    const received = this.unread + bytes;
    let [input, end] = ['', 0];
    for (let packet; (packet = packetAt(received, end)); end = packet.end) {
      const whole = received.slice(end, packet.end);
      this.awaitsReply ||= !UNANSWERED.includes(packet.header);
      if (this.isLoggedIn || packet.sequence === 0) input += whole;
      else if (whole.length === TLS_REQUEST_BYTES && TLS_REQUEST.test(whole)) this.hasTls = true;
      else if (!this.hasTls) input += whole;
      else input += packet.sequence === 2 ? add(add(whole, 3, -1), 5, -(FLAG.tls >> 8)) : add(whole, 3, -1);
    }
    this.unread = received.slice(end);
    return { input };
  }

  toClient(bytes: string): string {
    this.awaitsReply = false;
    if (this.isLoggedIn) return bytes;
    this.isLoggedIn = bytes.charCodeAt(4) === HEADER.ok;
    return this.hasTls ? add(bytes, 3, 1) : withFlags(bytes, (flags) => flags | FLAG.tls);
  }
}

function add(bytes: string, index: number, amount: number): string {
  return bytes.slice(0, index) + String.fromCharCode(bytes.charCodeAt(index) + amount) + bytes.slice(index + 1);
}

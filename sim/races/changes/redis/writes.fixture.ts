// Each kind of write that Redis documents. A word such as `@list` stands for a key of the kind's own, which `KEYS` fills.

/** `;` separates commands. */
export const KEYS: Readonly<Record<string, string>> = {
  string: 'SET @string 10',
  volatile: 'SET @volatile 10 EX 3600',
  hash: 'HSET @hash a 1 b 2',
  fields: 'HSET @fields a 1 b 2; HEXPIRE @fields 3600 FIELDS 1 a',
  list: 'RPUSH @list a b c',
  slots: 'RPUSH @slots 0 1 0',
  set: 'SADD @set a',
  other: 'SADD @other a b',
  zset: 'ZADD @zset 1 a 2 b',
  geo: 'GEOADD @geo 13 52 a',
  hll: 'PFADD @hll a',
  array: 'ARSET @array 0 a b',
  stream: `XADD @stream 1-0 n 1; XADD @stream 2-0 n 2; XGROUP CREATE @stream g 0; XGROUP CREATECONSUMER @stream g idle;
    XREADGROUP GROUP g c COUNT 1 STREAMS @stream >`,
};

const lines = (text: string): readonly string[] => text.trim().split(/\s*(?:\n|\|)\s*/);

export const REDIS_WRITES = lines(`
  APPEND @string a | DECR @string | DECRBY @string 2 | GETDEL @string | GETEX @string EX 9 | GETSET @string a | INCR @string
  INCRBY @string 2 | INCRBYFLOAT @string 0.5 | MSET @new a | MSETNX @new a | PSETEX @new 9000000 a | SET @string a | SETEX @new 9000 a
  SETNX @new a | SETRANGE @string 1 a | DELEX @string | MSETEX 1 @new a EX 9000 | INCREX @string
  SETBIT @string 0 1 | BITFIELD @string SET u8 0 255 | BITOP NOT @new @string
  COPY @string @new | COPY @string @new DB 2 | DEL @string | UNLINK @string | MOVE @string 1 | RENAME @string @new | RENAMENX @string @new
  RESTORE @new 0 DUMP | RESTORE-ASKING @new 0 DUMP | SORT @list ALPHA STORE @new | SELECT 3; SET @new a; SELECT 0
  EXPIRE @string 9 | EXPIRE @volatile 7200 | PEXPIRE @volatile 1800000 | EXPIREAT @volatile 4000000000 | PEXPIREAT @volatile 1 | PERSIST @volatile
  HDEL @hash a | HINCRBY @hash a 1 | HINCRBYFLOAT @hash a 0.5 | HMSET @hash c 1 | HSET @hash a 2 | HSETNX @hash c 1
  HEXPIRE @hash 9 FIELDS 1 a | HEXPIRE @fields 7200 FIELDS 1 a | HPEXPIRE @fields 9000 FIELDS 1 a | HPERSIST @fields FIELDS 1 a
  HEXPIREAT @fields 4000000000 FIELDS 1 a | HPEXPIREAT @fields 1 FIELDS 1 a
  HGETDEL @hash FIELDS 1 a | HGETEX @hash EX 9 FIELDS 1 a | HSETEX @hash EX 9 FIELDS 1 a 1
  LPUSH @list d | LPUSHX @list d | RPUSH @list d | RPUSHX @list d | LPOP @list | RPOP @list | BLPOP @list 1 | BRPOP @list 1
  LMPOP 1 @list LEFT | BLMPOP 1 1 @list LEFT | LREM @list 1 b | LTRIM @list 0 1 | LINSERT @list BEFORE b d | LSET @list 0 d
  LMOVE @list @new LEFT LEFT | BLMOVE @list @list LEFT RIGHT 1 | RPOPLPUSH @list @list | BRPOPLPUSH @list @new 1
  LSET @slots 0 1; LSET @slots 1 0 | LREM @list 1 c; LPUSH @list c | DEL @list; RPUSH @list b a c
  SADD @set b | SREM @set a | SPOP @set | SMOVE @set @new a | SDIFFSTORE @new @other @set | SINTERSTORE @new @other @set | SUNIONSTORE @new @set
  ZADD @zset 3 a | ZINCRBY @zset 1 a | ZREM @zset a | ZPOPMIN @zset | ZPOPMAX @zset | BZPOPMIN @zset 1 | BZPOPMAX @zset 1
  ZMPOP 1 @zset MIN | BZMPOP 1 1 @zset MIN | ZREMRANGEBYLEX @zset - + | ZREMRANGEBYRANK @zset 0 0 | ZREMRANGEBYSCORE @zset 1 1
  ZRANGESTORE @new @zset 0 0 | ZDIFFSTORE @new 1 @zset | ZINTERSTORE @new 1 @zset | ZUNIONSTORE @new 1 @zset
  GEOADD @geo 13.001 52 a | GEORADIUS @geo 13 52 1 km STORE @new | GEORADIUSBYMEMBER @geo a 1 km STORE @new
  GEOSEARCHSTORE @new @geo FROMMEMBER a BYRADIUS 1 km | PFADD @hll b | PFMERGE @new @hll
  XADD @stream * n 3 | XADD @new 7-0 n 1 | XDEL @stream 2-0 | XTRIM @stream MAXLEN 1 | XSETID @stream 9-0 | XACK @stream g 1-0
  XREADGROUP GROUP g c STREAMS @stream > | XREADGROUP GROUP g c NOACK STREAMS @stream > | XCLAIM @stream g idle 0 1-0 | XAUTOCLAIM @stream g idle 0 0
  XGROUP CREATE @stream h $ | XGROUP DESTROY @stream g | XGROUP SETID @stream g $ | XGROUP CREATECONSUMER @stream g d | XGROUP DELCONSUMER @stream g idle
  XACKDEL @stream g IDS 1 1-0 | XDELEX @stream IDS 1 2-0 | XNACK @stream g FAIL IDS 1 1-0
  XCFGSET @stream IDMP-DURATION 500 | XIDMPRECORD @stream producer message 1-0
  ARSET @array 0 c | ARMSET @array 5 c | ARDEL @array 0 | ARDELRANGE @array 0 0 | ARINSERT @array c | ARRING @array 3 c | ARSEEK @array 7
  PUBLISH @new ÿ"\\ | SPUBLISH @new a | MULTI; INCR @string; EXEC
  EVAL redis.call('INCR',KEYS[1]) 1 @string | EVAL redis.call('XACK',KEYS[1],'g','1-0') 1 @stream | EVAL redis.call('PUBLISH',ARGV[1],1) 0 @new`);

/** These write the keys of all kinds. */
export const REDIS_FLUSHES = lines('FLUSHDB | FLUSHALL | SWAPDB 0 1');

/** These leave nothing that a later request could see. */
export const REDIS_NON_WRITES = lines(`
  PFCOUNT @hll | PFDEBUG TODENSE @hll | RPUSH @list d; RPOP @list | SET @volatile 10 KEEPTTL | HSET @fields b 2
  CONFIG GET save | CLIENT LIST | SCRIPT LOAD return | MIGRATE db 1 @new 0 1`);

/** Each has the name of its first words. None can be undone. */
export const REDIS_UNCOMPARED = lines(`
  FUNCTION LOAD LIBRARY | FUNCTION DELETE library | FUNCTION RESTORE FUNCTIONS | FUNCTION FLUSH | CONFIG SET maxclients 800 | ACL SETUSER ann`);

/** Only a cluster accepts these. */
export const REDIS_CLUSTER_WRITES = ['TRIMSLOTS'];

# scheduler/node.mjs fills in the words that start with a dollar sign. No healing rule can act while it runs this node.
node: n1
cluster: compat
listen: 127.0.0.1:$LISTEN
peers: {}
members: [n1]
coordinator: raft
coordinatorOptions:
  electionTimeoutMs: { min: 300, max: 600 }
  heartbeatMs: 100
  preVote: true
  leaderStickiness: true
  checkQuorum: true
  checkDisk: false
  announceCommit: true
  leaseReads: { maxDriftPpm: 1000 }
  priorities: { n1: 1 }
  forwardTimeoutMs: 3000
  maxEntriesPerAppend: 64
  maxBytesPerAppend: 262144
  maxAppendsInFlight: 8
  batchWithinMs: 0
  maxBytesInFlight: 1048576
  compactAfterEntries: 10000
  keepEntries: 2000
  snapshotStepBytes: 262144
  snapshotChunkBytes: 65536
  maxSnapshotBytes: 1073741824
  maxStateBytes: 268435456
  maxWaiting: 10000
  maxUncommittedBytes: 67108864
  maxCommandBytes: 1048576
  checkpointEveryMs: 300000
dataDirectory: data
http:
  {
    listen: '127.0.0.1:$HTTP',
    tokens: tokens.json,
    tokenFile: admin.token,
    changes: false,
    requestsPerSecond: 10000,
    grpcPort: $GRPC,
  }
tasks: { file: declared.yaml, prune: true }
journal: written
recording: { megabytes: 64 }
allowPlaintext: false
sink: $ORIGIN
executors:
  shell:
    {
      enabled: true,
      directory: work,
      environment: { GREETING: hello },
      inherit: [PATH],
      maxOutputBytes: 4096,
      killGraceMs: 1000,
    }
  http: { allow: ['$ORIGIN'], maxOutputBytes: 4096 }
  functions: functions.mjs
  interpreters: { js: { command: ['$NODE'], extension: .mjs }, sh: /bin/sh, strict: [/bin/sh, -e] }
  threads: { module: threads.mjs, heapMegabytes: 128 }
  grpc: { allow: ['grpc://127.0.0.1:$GRPC'], protos: [billing.proto] }
slots: 8
prefetch: 0
labels: [gpu, region=eu]
queues: [default, video]
drainSeconds: 5
scaling:
  {
    minSlots: 4,
    cpuPercent: { low: 70, high: 90 },
    memoryPercent: { low: 80, high: 90 },
    waiting: { low: 0, high: 1 },
    forSeconds: 3600,
  }
healing:
  - { when: eventLoopDelayMs, above: 5000, forSeconds: 3600, do: degrade }
  - { when: cpuPercent, above: 99, forSeconds: 3600, do: degrade }
  - { when: memoryPercent, above: 99, forSeconds: 3600, do: degrade }
  - { when: diskPercent, above: 99, forSeconds: 3600, do: migrate }
  - { when: heapPercent, above: 99, forSeconds: 3600, do: restart }
history: { hours: 24, count: 10000, megabytes: 128, dedupeKeyDays: 30 }
limits:
  {
    maxFrameBytes: 8388608,
    maxQueuedMessages: 4096,
    maxQueuedBytes: 33554432,
    maxIncomingConnections: 256,
    handshakeMs: 5000,
    keepAliveMs: 1000,
    minBackoffMs: 50,
    maxBackoffMs: 2000,
  }

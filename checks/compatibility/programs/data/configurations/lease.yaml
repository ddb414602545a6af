node: n1
cluster: compat
listen: 127.0.0.1:7101
peers: { n2: 127.0.0.1:7102, n3: 127.0.0.1:7103 }
members: [n1, n2]
stores: [n1, n2, n3]
coordinator: lease
coordinatorOptions:
  member:
    {
      sessionTtlMs: 3000,
      keepAliveEveryMs: 500,
      clockMarginPercent: 10,
      roundEveryMs: 300,
      retryAfterMs: 100,
      retryAtMostMs: 800,
      giveUpAfterMs: 5000,
      namespace: '',
      maxPending: 256,
      maxWatches: 128,
    }
  store:
    extendMs: 2000
    raftTimeoutMs: 4000
    raft: { electionTimeoutMs: { min: 1000, max: 2000 }, heartbeatMs: 100, leaseReads: null }
    limits:
      {
        maxKeyLength: 1024,
        maxValueBytes: 1048576,
        maxOperations: 128,
        maxLeases: 100000,
        minTtlMs: 10,
        maxTtlMs: 86400000,
        historyEvents: 10000,
        maxClients: 1024,
        resultsPerClient: 512,
        unnumberedResults: 8192,
      }
    maxStateBytes: 268435456
    snapshotEvery: 1000
    maxEventsPerBatch: 256
    fragmentBytes: 1048576
    batchesPerRequest: 4
    checkpointEveryMs: 300000
    maxSessions: 1024
    maxWatchesPerSession: 256
    sessionIdleMs: 30000
dataDirectory: data/lease
tls: { ca: ca.pem, cert: n1.pem, key: n1.key }
http: { listen: 127.0.0.1:7200, tokens: tokens.json, tls: { cert: n1.pem, key: n1.key } }
tasks: tasks.yaml
journal: synced
recording: true
prefetch: 64
executors:
  threads: threads.mjs
  http: { allow: ['*'] }
  grpc: { allow: ['*'], protos: [billing.proto], tls: { ca: ca.pem, cert: n1.pem, key: n1.key } }
stayAtVersion: 14

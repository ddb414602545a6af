node: n1
cluster: compat
listen: 127.0.0.1:7101
coordinator: etcd
etcd:
  {
    endpoints: [127.0.0.1:2379],
    prefix: orrery/compat/,
    user: orrery,
    passwordFile: password,
    tls: { ca: ca.pem, cert: n1.pem, key: n1.key },
  }
coordinatorOptions:
  member: { sessionTtlMs: 3000, keepAliveEveryMs: 500 }
  changes: { retryAfterMs: 500, retryAtMostMs: 4000, forgottenAfterMs: 3000, maxChanges: 1024, outcomesKept: 10000 }
dataDirectory: data/etcd
http: { listen: 127.0.0.1:7200, tokens: tokens.json }
recording: false
queues: []

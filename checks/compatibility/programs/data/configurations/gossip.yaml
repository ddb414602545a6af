node: n1
cluster: compat
listen: 127.0.0.1:7101
peers: { n2: 127.0.0.1:7102 }
coordinator: gossip
coordinatorOptions:
  {
    probeIntervalMs: 500,
    probeTimeoutMs: 200,
    indirectProbes: 3,
    healthMax: 8,
    buddySystem: true,
    suspicionMultiplier: 4,
    suspicionMaxMultiplier: 6,
    retransmitMultiplier: 4,
    gossipIntervalMs: 100,
    gossipFanout: 3,
    rumoursPerMessage: 8,
    membershipSyncIntervalMs: 5000,
    deadProbePeriods: 4,
    tombstoneMs: 86400000,
    membersMax: 1000,
    registerSyncIntervalMs: 1000,
    registersPerMessage: 64,
    registersMax: 200000,
    registerTombstoneMs: 86400000,
    siblingPrefixes: [],
    keyLengthMax: 512,
    valueBytesMax: 65536,
    historyRevisions: 1000,
    stabilisationMs: 1000,
  }
dataDirectory: data/gossip
allowPlaintext: true
http: { listen: 127.0.0.1:7200, tokens: tokens.json }

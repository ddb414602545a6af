node: n1
cluster: single
coordinator: raft
listen: 127.0.0.1:0
dataDirectory: data
http: { listen: 127.0.0.1:7200, tokens: tokens.json }

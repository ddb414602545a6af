# Three members with TLS, two workers and a backup job. Create the secrets and config/peers first: see docs/operating/deploying.md.
name: orrery

x-service: &service
  image: orrery
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 45s

x-member: &member
  ORRERY_CLUSTER: orrery
  ORRERY_MEMBERS: n1,n2,n3
  # SIGHUP rereads this file. Its folder is mounted, so that the members see the file after an editor has replaced it.
  ORRERY_PEERS_FILE: /etc/orrery/peers
  # Members run no tasks. On the queue "default", they would take and fail commands while no worker is connected.
  ORRERY_QUEUES: members
  ORRERY_LISTEN: 0.0.0.0:7101
  ORRERY_DATA_DIRECTORY: /var/lib/orrery/data
  ORRERY_TLS_CA: /run/secrets/ca.pem
  ORRERY_TLS_CERT: /run/secrets/{node}.pem
  ORRERY_TLS_KEY: /run/secrets/{node}.key
  ORRERY_HTTP_LISTEN: 0.0.0.0:7200
  ORRERY_HTTP_TLS_CERT: /run/secrets/{node}.pem
  ORRERY_HTTP_TLS_KEY: /run/secrets/{node}.key
  ORRERY_HTTP_TOKENS: /run/secrets/tokens.json

x-client: &client
  ORRERY_URL: https://n1:7200,https://n2:7200,https://n3:7200
  ORRERY_CA: /run/secrets/ca.pem

services:
  n1:
    <<: *service
    command: [node]
    environment: { <<: *member, ORRERY_NODE: n1 }
    ports: ['127.0.0.1:7201:7200']
    secrets: [ca.pem, tokens.json, n1.pem, n1.key]
    volumes: ['n1:/var/lib/orrery', './config:/etc/orrery:ro']
  n2:
    <<: *service
    command: [node]
    environment: { <<: *member, ORRERY_NODE: n2 }
    ports: ['127.0.0.1:7202:7200']
    secrets: [ca.pem, tokens.json, n2.pem, n2.key]
    volumes: ['n2:/var/lib/orrery', './config:/etc/orrery:ro']
  n3:
    <<: *service
    command: [node]
    environment: { <<: *member, ORRERY_NODE: n3 }
    ports: ['127.0.0.1:7203:7200']
    secrets: [ca.pem, tokens.json, n3.pem, n3.key]
    volumes: ['n3:/var/lib/orrery', './config:/etc/orrery:ro']
  # This worker runs shell commands. For handlers, use your application's image and command.
  worker:
    <<: *service
    command: [worker, --shell, --token-file, /run/secrets/worker.token, --drain-seconds, '30']
    environment: *client
    secrets: [ca.pem, worker.token]
    deploy: { replicas: 2 }
    depends_on: [n1, n2, n3]
  # Run it with "docker compose run --rm backup". Old backups are deleted only after a complete new one.
  backup:
    <<: *service
    restart: 'no'
    profiles: [backup]
    entrypoint: [sh, -ec]
    command:
      - |
        orrery backup "/var/backups/orrery/$$(date -u +%Y%m%dT%H%M%SZ).backup" --token-file /run/secrets/admin.token
        find /var/backups/orrery -maxdepth 1 -name '*.backup' -mtime +6 -delete
    environment: *client
    secrets: [ca.pem, admin.token]
    volumes: ['backups:/var/backups/orrery']

volumes: { n1: {}, n2: {}, n3: {}, backups: {} }

secrets:
  ca.pem: { file: certificates/ca.pem }
  n1.pem: { file: certificates/n1.pem }
  n1.key: { file: certificates/n1.key }
  n2.pem: { file: certificates/n2.pem }
  n2.key: { file: certificates/n2.key }
  n3.pem: { file: certificates/n3.pem }
  n3.key: { file: certificates/n3.key }
  tokens.json: { file: tokens.json }
  worker.token: { file: worker.token }
  admin.token: { file: admin.token }

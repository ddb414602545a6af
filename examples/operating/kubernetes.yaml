# Three members with one volume each, two workers and a nightly backup. Create the secrets first: see
# docs/operating/deploying.md.
apiVersion: v1
kind: ConfigMap
metadata: { name: orrery }
data:
  # These values are files, so that a member can be replaced without restarting the others.
  peers: |
    orrery-0=orrery-0.orrery-peers:7101
    orrery-1=orrery-1.orrery-peers:7101
    orrery-2=orrery-2.orrery-peers:7101
  # The member that each pod runs. A pod that has lost its volume needs a new name.
  orrery-0.name: orrery-0
  orrery-1.name: orrery-1
  orrery-2.name: orrery-2
---
apiVersion: v1
kind: Service
metadata: { name: orrery-peers }
spec:
  clusterIP: None
  # Members must resolve each other before they can become ready.
  publishNotReadyAddresses: true
  selector: { app: orrery }
  ports: [{ name: peers, port: 7101 }]
---
apiVersion: v1
kind: Service
metadata: { name: orrery }
spec:
  selector: { app: orrery }
  ports: [{ name: https, port: 7200 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: orrery }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: orrery } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: orrery }
spec:
  serviceName: orrery-peers
  replicas: 3
  podManagementPolicy: Parallel
  # A node reports ready during its first 5 s even without a quorum, so wait longer than that.
  minReadySeconds: 20
  selector: { matchLabels: { app: orrery } }
  template:
    metadata: { labels: { app: orrery } }
    spec:
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      # Service links would add ORRERY_* variables, a prefix that Orrery uses itself.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: orrery } }
      containers:
        - name: orrery
          image: orrery
          imagePullPolicy: IfNotPresent
          args: [node]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ORRERY_NODE_FILE, value: /etc/orrery/$(POD).name }
            - { name: ORRERY_PEERS_FILE, value: /etc/orrery/peers }
            - { name: ORRERY_CLUSTER, value: orrery }
            # The founding members. Never change this list.
            - { name: ORRERY_MEMBERS, value: 'orrery-0,orrery-1,orrery-2' }
            # Members run no tasks. On the queue "default", they would take and fail commands while no worker is connected.
            - { name: ORRERY_QUEUES, value: members }
            - { name: ORRERY_LISTEN, value: '0.0.0.0:7101' }
            - { name: ORRERY_DATA_DIRECTORY, value: /var/lib/orrery/data }
            - { name: ORRERY_DRAIN_SECONDS, value: '30' }
            - { name: ORRERY_TLS_CA, value: /etc/orrery/ca.pem }
            - { name: ORRERY_TLS_CERT, value: '/etc/orrery/{node}.pem' }
            - { name: ORRERY_TLS_KEY, value: '/etc/orrery/{node}.key' }
            - { name: ORRERY_HTTP_LISTEN, value: '0.0.0.0:7200' }
            - { name: ORRERY_HTTP_TLS_CERT, value: $(ORRERY_TLS_CERT) }
            - { name: ORRERY_HTTP_TLS_KEY, value: $(ORRERY_TLS_KEY) }
            - { name: ORRERY_HTTP_TOKENS, value: /etc/orrery/tokens.json }
          ports: [{ name: peers, containerPort: 7101 }, { name: https, containerPort: 7200 }]
          resources: { requests: { cpu: 500m, memory: 1Gi }, limits: { memory: 2Gi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          startupProbe:
            httpGet: { scheme: HTTPS, port: https, path: /health/live }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /health/live }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /health/ready }
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /var/lib/orrery }
            - { name: configuration, mountPath: /etc/orrery, readOnly: true }
      volumes:
        - name: configuration
          projected:
            sources: [{ configMap: { name: orrery } }, { secret: { name: orrery } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: orrery-worker }
spec:
  replicas: 2
  selector: { matchLabels: { app: orrery-worker } }
  template:
    metadata: { labels: { app: orrery-worker } }
    spec:
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        # This worker runs shell commands. For handlers, use your application's image and command.
        - name: worker
          image: orrery
          imagePullPolicy: IfNotPresent
          args: [worker, --shell, --token-file, /etc/orrery/worker.token, --drain-seconds, '30']
          env:
            - { name: ORRERY_URL, value: 'https://orrery:7200' }
            - { name: ORRERY_CA, value: /etc/orrery/ca.pem }
          resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 1Gi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: access, mountPath: /etc/orrery, readOnly: true }]
      volumes: [{ name: access, secret: { secretName: orrery-worker } }]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: orrery-backups }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 30Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: orrery-backup }
spec:
  schedule: '17 3 * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3600
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: { runAsNonRoot: true, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
          containers:
            - name: backup
              image: orrery
              imagePullPolicy: IfNotPresent
              command: [sh, -ec]
              # Old backups are deleted only after a complete new one.
              args:
                - |
                  orrery backup "/var/backups/orrery/$(date -u +%Y%m%dT%H%M%SZ).backup" --token-file /etc/orrery/admin.token
                  find /var/backups/orrery -maxdepth 1 -name '*.backup' -mtime +6 -delete
              env:
                - { name: ORRERY_URL, value: 'https://orrery:7200' }
                - { name: ORRERY_CA, value: /etc/orrery/ca.pem }
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              volumeMounts:
                - { name: access, mountPath: /etc/orrery, readOnly: true }
                - { name: backups, mountPath: /var/backups/orrery }
          volumes:
            - { name: access, secret: { secretName: orrery-admin } }
            - { name: backups, persistentVolumeClaim: { claimName: orrery-backups } }

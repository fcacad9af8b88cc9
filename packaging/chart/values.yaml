# The manual is docs/operations/kubernetes.md. Only auth.existingSecret has no usable default.
# These values request 2.8 CPUs on three machines. values-trial.yaml fits one small machine.

image:
  # The image that you have built from the Containerfile, with the host of your registry in front.
  repository: chainring
  # Empty means the appVersion of this chart.
  tag: ""
  pullPolicy: IfNotPresent
  # The names of Secrets for a private registry.
  pullSecrets: []

auth:
  # The name of a Secret with the clients' password and the secret of the cluster's own processes. The chart never
  # generates them, so no upgrade, reinstallation or `helm template` can change them.
  existingSecret: ""
  passwordKey: password
  peerSecretKey: peer-secret

# The number of nodes that hold each slot. It cannot be changed after the installation.
copies: 3

# What a full node does. With noeviction it refuses writes. For a cache, choose allkeys-lru or allkeys-lfu.
maxmemoryPolicy: noeviction

# Whether nodes write an append-only log, with which the data survives a crash of all nodes. Without it, nodes save
# their data only when they are stopped gracefully. With null, a new cluster keeps the log unless all keys may be
# evicted, and an existing cluster keeps the choice of its first start.
appendonly: null

# RollingUpdate restarts one pod of each role at a time. With OnDelete, coordinators and nodes keep running until you
# delete their pods. An upgrade from release 0.2.0 needs OnDelete.
updateStrategy: RollingUpdate

coordinators:
  # 3 survive the loss of one, and 5 the loss of two. The number cannot be changed after the installation.
  replicas: 3
  # Whether a coordinator that has lost its volume is added again without an operator, while all others are running.
  readmit: false
  # The request and the limit of memory. Half of it holds locks, scripts and users: 256Mi are for about 300,000 locks.
  memory: 256Mi
  # The request of CPU time.
  cpu: 100m
  # Empty means no limit. A process that is throttled for too long is taken for dead; see `timing`.
  cpuLimit: ""
  storage:
    size: 1Gi
    # Empty means the default class.
    className: ""
  # Further settings of this role; see `settings` below.
  settings: {}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  # These lists are added to the pod as they are. The mounts are for the container of Chainring.
  extraVolumes: []
  extraVolumeMounts: []
  extraContainers: []
  initContainers: []

nodes:
  # The number of pods. Raise it to scale up. To scale down, lower `wanted` first.
  replicas: 3
  # The number of nodes that hold data; null means all replicas. The pods with the highest numbers hand their slots
  # over when it is lower. Changing it or `replicas` restarts no pod.
  wanted: null
  # The processes in each pod, each of which uses up to one core.
  workers: 1
  # The request and the limit of memory. About 60 % of it holds data, and the rest is for buffers.
  memory: 1Gi
  cpu: 500m
  cpuLimit: ""
  storage:
    # A node needs room for its uncompressed data, and four times as much with the log. A full cache compresses
    # values, so that its data may be several times as large on disk as in memory.
    size: 10Gi
    className: ""
  # A node that is stopped hands its slots over, or saves them, within this time. It must be enough to write all data
  # of a node to its volume: allow 30 s for each GB of uncompressed data.
  # Coordinators get the same time, because they stay while the nodes save.
  terminationGracePeriodSeconds: 120
  # Whether the copies of a slot go to different zones, and routers read from their own zone.
  # The zone is read from the pod's label
  # topology.kubernetes.io/zone, so switch this on only if your Kubernetes gives that label to pods.
  zoneFromPodLabel: false
  settings: {}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  extraVolumes: []
  extraVolumeMounts: []
  extraContainers: []
  initContainers: []

routers:
  # With 0, only clients that speak the Redis Cluster protocol can use the cluster.
  replicas: 2
  workers: 1
  memory: 256Mi
  cpu: 500m
  cpuLimit: ""
  # A router that is deleted serves for so many more seconds, until no machine sends it new connections. Then it drains.
  preStopSeconds: 5
  # It includes preStopSeconds.
  terminationGracePeriodSeconds: 40
  # For job queues such as Celery, add `outage-reply: loading` (docs/clients.md).
  settings: {}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  extraVolumes: []
  extraVolumeMounts: []
  extraContainers: []
  initContainers: []

# Scheduled backups of all keys, locks, functions and users, on a volume that outlasts the release.
backup:
  enabled: false
  schedule: "17 3 * * *"
  timeZone: Etc/UTC
  # Whether the schedule is paused, as it should be during a restore.
  suspend: false
  # The number of backups that stay. The last one before a data loss stays in addition.
  keep: 7
  # Every backup shows one point in time. With true, writes pause for a few seconds, so that the Raft locks are from
  # that point too.
  still: false
  # A backup that takes longer, with all its retries, is aborted.
  timeoutSeconds: 7200
  # ChainringBackupTooOld fires when no backup has succeeded for so long. Change it together with the schedule.
  alertAfterHours: 26
  storage:
    # It must hold the uncompressed data of the whole cluster `keep` times, and once more.
    size: 10Gi
    className: ""
  accessMode: ReadWriteOnce
  # The name of a PersistentVolumeClaim of your own, instead of `storage`. Two releases must not share one.
  existingClaim: ""
  # Whether SAVE and BGSAVE write to this volume. Otherwise they fail. On several machines, it needs ReadWriteMany.
  mountInRouters: false
  # The limit of memory, of which only 64Mi are requested. A restore needs room for the largest key.
  memory: 1Gi
  cpu: 50m
  cpuLimit: ""
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  extraVolumes: []
  extraVolumeMounts: []
  # These run in the pod of the Deployment, and not in the jobs. They can mount the volume `backups` to upload its files.
  extraContainers: []
  initContainers: []

# The Service of the routers, to which clients connect.
service:
  type: ClusterIP
  port: 7379
  annotations: {}

spread:
  # With `required`, no two coordinators and no two nodes share a machine, and a pod stays pending if it finds no other.
  # `preferred` is for a trial on one machine. Routers always prefer different machines, and never require them.
  machines: required
  # With `required`, pods run only on machines that have the label topology.kubernetes.io/zone.
  zones: preferred

# Whether a drain of machines evicts only one pod of each role at a time, and waits until it is ready again.
disruptionBudgets: true

# How soon a silent process is taken for dead. The program's own defaults, with a lease of 450 ms, suit machines of its
# own. On shared machines a process can be throttled for several periods of 100 ms, and a network volume can take as
# long to sync. These values tolerate that. In return, the slots of a machine that fails wait for about two seconds.
timing:
  heartbeatMs: 200
  electionMs: 500
  leaseMs: 2000
  requestTimeoutMs: 10000

probes:
  # A container is restarted when its event loop has not answered for so long. A restarted node has lost its memory,
  # and overload can reach all nodes at once, so do not make this short.
  livenessSeconds: 120
  # The same for the first answer after the start.
  startupSeconds: 600

tls:
  # The name of a Secret with tls.crt and tls.key, and with ca.crt if authClients or the PodMonitor need it. A renewed
  # certificate is used without a restart. Empty means that clients cannot use TLS.
  existingSecret: ""
  # Whether plain connections are still accepted beside TLS. A running cluster needs this while it switches to TLS.
  allowPlain: false
  # Whether clients need a certificate that ca.crt has signed: "no", "optional" or "yes".
  authClients: "no"
  # The name that Prometheus expects in the certificate. Empty means NAME.NAMESPACE.svc, the name of the Service.
  serverName: ""
  # Whether the links between the pods are encrypted. That needs no certificate, and existingSecret implies it.
  cluster: false

# These objects need the Prometheus Operator.
monitoring:
  # A PodMonitor for all pods, and a PrometheusRule that records the wanted routers and the age of the backups.
  podMonitor: false
  # A PrometheusRule with the alerts. They cover all clusters that one Prometheus watches, so one release is enough.
  alerts: false
  # The labels by which your Prometheus selects these objects.
  labels: {}
  # The alerts expect a new sample for each evaluation, so keep this below the evaluation interval.
  interval: 10s
  # The label `cluster` of all metrics. Empty means NAMESPACE/NAME.
  cluster: ""

# Further settings of all roles, by their names in docs/settings.md, such as `log-format: json`.
# With `sharding: false`, a new cluster spreads only the keys that fill the memory: see docs/operations/growing.md.
# A list may be a YAML list, as in `lock-prefixes: ["lock:", "mutex:"]`.
settings: {}

# The user and group of the processes, which also own the volumes. null leaves them to the platform, as OpenShift needs.
userId: 10001

# RuntimeDefault usually forbids io_uring, which the processes then do without. For a profile of your own, give the type
# Localhost and a localhostProfile.
seccompProfile:
  type: RuntimeDefault

# The service account of all pods. Chainring itself never uses the Kubernetes API.
serviceAccount:
  create: false
  # Empty means the name of the release's objects with `create`, and otherwise the default account of the namespace.
  name: ""
  annotations: {}
  # Whether the pods get a token, for an extra container that needs one.
  automountToken: false

# Limits who can connect to coordinators, nodes and routers. The pods of the release always can.
networkPolicy:
  enabled: false
  # Who may reach the Redis ports of routers and nodes, written as the `from` of a NetworkPolicy. An empty list means
  # nobody. The default is every pod of the namespace.
  clients:
    - podSelector: {}
  # The same for the HTTP ports, which serve the metrics and the dashboard.
  monitoring:
    - podSelector: {}
  # Further ingress rules, such as for the port of an extra container.
  extraIngress: []

# The beginning of the names of all objects. Empty means RELEASE-chainring, or RELEASE if that contains "chainring".
fullnameOverride: ""

clusterDomain: cluster.local

# See kubernetes.md in Synod's documentation.

# Build the image from scripts/packaging/Containerfile and push it to your registry.
image:
  repository: ""
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

clusterDomain: cluster.local
# The address that clients, probes and Prometheus connect to. $(POD_IP) is the pod's own; use it on an IPv6 cluster.
listenAddress: 0.0.0.0

admin:
  # A Secret whose key `token` holds USER:PASSWORD. Default: the chart generates one, and keeps it across `helm upgrade`.
  existingSecret: ""

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. Setting it turns TLS on.
  existingSecret: ""
  # Default: require. A running release must pass through off, accept, prefer and require, one upgrade each.
  mode: ""

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

coordinator:
  # Change it with `helm upgrade`, not with `kubectl scale`.
  replicas: 3
  # Set it after the first start. Pods then never form a new, empty ensemble, even if every volume is lost.
  ensembleId: ""
  # Keys of zoo.cfg. Keep memoryLimitMb at half of the container's memory limit or less.
  config:
    memoryLimitMb: 1024
    # The console shows no paths or data by default. Enforce authentication before you change that.
    # admin.console.access: read
  # Secrets with files that these keys name, such as a JAAS file or a keytab. Each is mounted at /run/synod-secrets/NAME.
  secrets: []
  storage:
    size: 10Gi
    className: ""
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 3Gi}
  # required: at most one pod per topologyKey. preferred: pods may share one.
  antiAffinity: required
  topologyKey: kubernetes.io/hostname
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}

broker:
  # 0: an ensemble without brokers.
  replicas: 3
  # Keys of server.properties.
  config:
    default.replication.factor: 3
  secrets: []
  # Adds a SASL_SSL listener on port 9094. Set sasl.enabled.mechanisms in `config`.
  saslListener: false
  # Listeners for clients outside the cluster, by name. Each has a Service for every broker, and one to bootstrap from.
  externalListeners: {}
  #   public: {type: LoadBalancer, protocol: SSL, port: 9095, host: "kafka-{id}.example.com"}
  #   office: {type: NodePort, protocol: SASL_SSL, port: 9096, nodePort: 30010}
  # A broker counts as ready only when its replicas are in sync. Set it to false for an image without /caught-up.
  waitForCatchUp: true
  # How long it must have been so before the next broker is updated or evicted.
  minReadySeconds: 30
  storage:
    size: 50Gi
    className: ""
  # More log directories, each on a volume of its own. size and className default to those of `storage`.
  extraVolumes: []
  #   - {name: b, size: 500Gi, className: local}
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  antiAffinity: required
  topologyKey: kubernetes.io/hostname
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}

# Limits who may connect to the pods. Each list holds entries of a NetworkPolicy's `from`; an empty one admits only this release.
networkPolicy:
  enabled: false
  coordinatorClients: [{podSelector: {}}]  # every pod of the namespace
  brokerClients: [{podSelector: {}}]
  # For the admin ports: metrics and the console.
  monitoring: []

# For the Jobs that remove servers and take backups. Verifying a backup needs about as much memory as a coordinator uses.
jobs:
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  nodeSelector: {}
  tolerations: []

backup:
  enabled: false
  schedule: "17 * * * *"
  # The PersistentVolumeClaim that receives the files.
  existingClaim: ""
  keep: 48

# Backs up the topics and the ensemble to a bucket, continuously.
continuousBackup:
  # Such as s3://backups/prod; empty: off.
  store: ""
  # The Secret with the key store.properties.
  existingSecret: ""
  # Encrypts a new store with the Secret's key backup.key.
  encrypted: false
  # An existing ServiceAccount with a cloud role, for credentials=web-identity. The cloud's webhook (IRSA on EKS) adds the token to the pod.
  serviceAccountName: ""
  keep: 14d
  # Further arguments of `synod topic backup`, such as [--every, 30s].
  topicOptions: []

# Both objects need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  prometheusRule: false
  # The labels by which your Prometheus selects them.
  labels: {}
  # Where the alerts' runbook links point.
  docsUrl: file:///usr/share/doc/synod

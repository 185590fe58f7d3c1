# See docs/helm.md for the procedures that use these values.

# The number of members. Use 1, 3, 5 or 7: an even number tolerates no more failures than the odd
# number below it. 0 stops all pods, and keeps the members and their data.
replicaCount: 3

# If true, pods without data never create a cluster, not even from the backup. A hook already keeps
# them from starting empty once the cluster has served, so set this if you deploy without hooks.
# A change restarts no pod, and applies from each pod's next start.
clusterExists: false

# The release of Bitnami's etcd chart, or of its parent chart, whose volumes this release adopts.
# Follow docs/helm-bitnami.md. It implies clusterExists, and cannot change after the installation.
bitnamiRelease: ""

diagnosticMode:
  # Pods that start with this value do not run the server, so that you can inspect their volumes.
  # A change restarts no pod. See "Recover from quorum loss" in docs/helm.md.
  enabled: false

# A parent chart shares these values with its subcharts. Other keys under "global" are ignored.
global:
  # Replaces image.registry, unless image.repository includes a registry.
  imageRegistry: ""
  # These Secrets are added to image.pullSecrets.
  imagePullSecrets: []
  # The first of these two is the default of persistence.storageClass in a new installation.
  storageClass: ""
  defaultStorageClass: ""
  compatibility:
    openshift:
      # force leaves the user and group IDs to OpenShift, and auto does so if it detects OpenShift.
      adaptSecurityContext: disabled

image:
  # The image is in no public registry. Push it to yours, or import it on the nodes.
  registry: ""
  repository: kvorum
  tag: latest
  # A digest such as sha256:... replaces the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # The names of Secrets with registry credentials.
  pullSecrets: []

# These three values are part of the members' addresses, and cannot change after the installation.
nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local

auth:
  rbac:
    # Enables authentication with the user root. null means true if a password is given below.
    # With true and no password, the chart generates a password.
    create: null
    rootPassword: ""
    existingSecret: ""
    existingSecretPasswordKey: password
  token:
    # simple or jwt. "enabled: false" also selects simple tokens.
    enabled: true
    type: simple
    # For jwt: the Secret with the signing key, the algorithm, and the lifetime of a token.
    privateKey:
      existingSecret: ""
      filename: jwt-token.pem
    signMethod: RS256
    ttl: 10m
  client:
    # Serves clients over TLS.
    secureTransport: true
    # Requires client certificates. A certificate's common name is its user name.
    enableAuthentication: true
    # A Secret with the server's certificate, its key and the CA bundle.
    existingSecret: ""
    # With existingSecret: a Secret with a client certificate for the hooks and for etcdctl in the
    # pods. Without it, they present the server's certificate.
    existingRootSecret: ""
    # The keys in these two Secrets.
    certFilename: tls.crt
    certKeyFilename: tls.key
    caFilename: ca.crt
    # Further names and addresses for the server's certificate, unless existingSecret is set.
    extraDnsNames: []
    extraIpAddresses: []
  peer:
    # Uses mTLS between members. With false, anyone who can reach port 2380 can join the cluster and
    # read all data. This value cannot change after the installation.
    secureTransport: true
    # With bitnamiRelease: keeps self-signed certificates, which encrypt the traffic but admit anyone.
    useAutoTLS: false
    # A Secret with the members' certificate, its key and the CA bundle. The CA must sign no other
    # certificates, unless allowedCN is set.
    existingSecret: ""
    # With existingSecret: the common names that peers may have.
    allowedCN: []
    certFilename: tls.crt
    certKeyFilename: tls.key
    caFilename: ca.crt

# Has cert-manager issue and renew the certificates for which no existingSecret is set. Otherwise the
# chart generates them, with a lifetime of ten years.
certManager:
  enabled: false
  # The issuer of the server's and root's certificates, such as {name: ca, kind: ClusterIssuer}. It
  # must provide ca.crt. By default the chart creates a CA. Peers always have a CA of their own.
  issuerRef: {}
  duration: 2160h
  # This is longer than the 30 days at which a member starts to warn.
  renewBefore: 960h

# periodic keeps the history of a duration, and revision requires a number of revisions. A retention
# of 0 disables compaction, which is right if the client is a Kubernetes API server.
autoCompactionMode: periodic
autoCompactionRetention: 1h
# The backend quota. The volume needs three times this size, plus 1.5 GiB.
quotaBackendBytes: 2147483648
logLevel: info
# Variables such as {name: ETCD_SNAPSHOT_COUNT, value: "5000"}. They replace the chart's variables.
extraEnvVars: []
extraVolumes: []
extraVolumeMounts: []

# Kubernetes does not allow changes to these values after the installation.
persistence:
  # With false, a member loses its data whenever its pod is deleted.
  enabled: true
  # "" selects the global class, or else the default StorageClass. "-" selects volumes without a class.
  storageClass: ""
  # Keeps the default StorageClass despite a global class. See "Argo CD" in docs/helm.md.
  ignoreGlobalStorageClass: false
  accessModes: [ReadWriteOnce]
  size: 8Gi
  annotations: {}

# The continuous backup; see docs/backup.md#continuous-backup.
backup:
  # s3://BUCKET/PREFIX, or file:///DIR with existingClaim. "" disables the backup.
  url: ""
  # How far back the backup can be restored. "0" keeps everything.
  retention: 168h
  # The snapshots to keep beyond the retention, such as "daily=7,weekly=4,monthly=12".
  restorePoints: ""
  baseInterval: 6h
  # For file:///DIR: a PersistentVolumeClaim that every pod mounts at DIR, usually ReadWriteMany.
  existingClaim: ""
  s3:
    # The URL of a service other than AWS, such as https://minio.example.com:9000.
    endpoint: ""
    region: ""
    # A Secret with a credentials file in AWS's format. A change needs no restart.
    existingSecret: ""
    credentialsFilename: credentials
    # A role that the pods assume with a token of their ServiceAccount, instead of static keys. It is
    # not needed if a webhook provides the credentials, as with IRSA or EKS Pod Identity.
    roleArn: ""
    tokenAudience: sts.amazonaws.com
    # The STS that exchanges the token. The default is the endpoint above, or else AWS's STS.
    stsEndpoint: ""
    # A Secret with the endpoint's CA bundle, if the image does not trust that CA.
    existingCASecret: ""
    caFilename: ca.crt
  encryption:
    # A Secret with the key file. Keep a copy elsewhere: no restore is possible without it.
    existingSecret: ""
    keyFilename: keys
  # The HTTP proxy for S3 and STS. Peers and the cluster's Services are always reached directly.
  proxy:
    # http://HOST:PORT
    url: ""
    # A Secret with the URL, for a proxy that requires a password.
    existingSecret: ""
    existingSecretKey: url
    # Further hosts, domains and networks that are reached directly.
    noProxy: []
  # A CronJob that restores the backup into scratch space, and records the result for the members.
  drill:
    enabled: true
    schedule: "17 3 * * *"
    timeoutSeconds: 21600
    # A volume source with space for twice the database. {} is an emptyDir on the node's disk.
    scratchVolume: {}
    # {} selects the members' CPU and memory.
    resources: {}
    # {} selects the members' node affinity, and prefers their nodes if the pod mounts a claim.
    affinity: {}
    podLabels: {}
    podAnnotations: {}
  # What the pods do if none of them has data and a backup exists: refuse waits, restore restores the
  # backup, and empty starts without data. A change of this value or of those under "restore"
  # restarts no pod.
  bootstrap: refuse
  restore:
    # A name from `kvorumutl backup list`, or latest. It is required if there are several timelines.
    timeline: ""
    # 0 is the end of the timeline.
    revision: 0
    # The amount by which the restore raises the revision. 0 selects 1000000000. For no bump, set
    # ETCD_BACKUP_RESTORE_BUMP_REVISION to "0" in extraEnvVars.
    bumpRevision: 0

# The memory limit suffices for two million keys; see docs/limits.md#sizing-rules.
# The value cache can grow a member to half of that limit, so request no less.
resources:
  requests: {cpu: 200m, memory: 512Mi}
  limits: {memory: 1Gi}
# --memory-limit-bytes is this percentage of the container's memory limit.
memoryLimitPercent: 80

service:
  type: ClusterIP
  annotations: {}

pdb:
  # Clusters of fewer than three members get no budget, because it would block every node drain.
  create: true
  # The chart lowers this number if it would allow the loss of the quorum.
  maxUnavailable: 1

# soft prefers one member per topology domain, hard requires it, and "" sets no rule.
podAntiAffinityPreset: soft
podAntiAffinityTopologyKey: kubernetes.io/hostname
# This value replaces the preset.
affinity: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
terminationGracePeriodSeconds: 90
commonLabels: {}
podLabels: {}
podAnnotations: {}

# The account of the members and the restore drill. The default is the namespace's default account.
serviceAccount:
  # null means true if a name, annotations or labels are given. With false, "name" must exist.
  create: null
  # A created account has the StatefulSet's name by default.
  name: ""
  # For example eks.amazonaws.com/role-arn.
  annotations: {}
  labels: {}
  # The chart needs no token for the Kubernetes API, and neither does IRSA.
  automountServiceAccountToken: false
# The same setting for the pods. null selects the value above.
automountServiceAccountToken: null
# A short form of serviceAccount.name with serviceAccount.create=false.
serviceAccountName: ""

# In both contexts, "enabled: false" removes all fields.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# The startup probe allows an hour, in which a new member waits for its turn and copies the data.
startupProbe: {periodSeconds: 5, timeoutSeconds: 15, failureThreshold: 720}
livenessProbe: {periodSeconds: 10, timeoutSeconds: 15, failureThreshold: 8}
# The delay lets DNS caches forget a replaced pod's old address before further pods stop. A shorter one can
# cost the quorum during a rollout. A single member that will not be scaled up can use 0.
readinessProbe: {initialDelaySeconds: 20, periodSeconds: 5, timeoutSeconds: 10, failureThreshold: 3}

# The Jobs that run after an installation, and before and after an upgrade or a rollback.
hooks:
  # A Job fails if the cluster is not healthy within this time. Keep it below Helm's --timeout.
  timeoutSeconds: 180
  podAnnotations: {}
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 128Mi}

# Members always serve /metrics on port 2381. These objects need the Prometheus Operator.
metrics:
  # The default of the two "enabled" values below.
  enabled: false
  serviceMonitor:
    enabled: null
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: null
    labels: {}

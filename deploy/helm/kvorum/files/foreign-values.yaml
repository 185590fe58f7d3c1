# Values of other etcd charts (Bitnami's, CloudPirates' and groundhog2k's) that this chart lacks.
# The schema admits them, so that templates/foreign-values.yaml can reject them with a cause.
#
# A value is accepted if it is empty, or if it is listed under "accept" because it describes this
# chart's behavior. {enabled: false} matches every object that has this field.

# Names and objects
- paths: [kubeVersion]
  cause: The templates are the same for every Kubernetes version. Remove this value.
- paths: [namespaceOverride, metrics.serviceMonitor.namespace, metrics.prometheusRule.namespace]
  cause: All objects are in the release's namespace. Use Helm's --namespace.
- paths: [commonAnnotations]
  cause: Annotations are set by kind. Use podAnnotations, service.annotations or serviceAccount.annotations.
- paths: [extraDeploy, extraObjects]
  cause: The chart renders only its own objects. Put others in a parent chart.
- paths: [networkPolicy]
  accept: [{enabled: false}]
  cause: >-
    The chart has no NetworkPolicy. Create one that admits clients to port 2379, the release's pods
    to ports 2379 and 2380, and Prometheus to port 2381.

# The server's settings
- paths: [configuration, existingConfigmap, config, settings, args, extraArgs, env]
  cause: The chart configures the server through variables. Use extraEnvVars with ETCD_* names.
- paths: [extraEnvVarsCM, extraEnvVarsSecret, extraEnvSecrets]
  cause: The chart's variables would override these. Use extraEnvVars with valueFrom.
- paths: [command]
  cause: The chart's script must prepare the volume. Use extraEnvVars for the server's settings.
- paths: [diagnosticMode.command, diagnosticMode.args]
  accept: [[sleep], [infinity]]
  cause: A pod in diagnostic mode only sleeps. Use kubectl exec to run commands in it.
- paths: [initialClusterToken]
  cause: The token is NAME.NAMESPACE. To replace it, set ETCD_INITIAL_CLUSTER_TOKEN in extraEnvVars.
- paths: [initialClusterState]
  accept: [new]
  cause: Each pod detects whether it must join. Use clusterExists=true to forbid a new cluster.
- paths: [maxProcs]
  cause: kvorum is not a Go program. Use resources.limits.cpu.
- paths: [image.debug]
  accept: [false]
  cause: The image has no debug mode. Use logLevel=debug.

# Authentication and TLS
- paths: [auth.rbac.enabled]
  cause: This value has another name. Use auth.rbac.create.
- paths: [auth.rbac.allowNoneAuthentication, allowNoneAuthentication]
  accept: [true]
  cause: Authentication has one setting. Use auth.rbac.create=true to require it.
- paths: [usePasswordFiles]
  accept: [false]
  cause: Pods receive the root password as a variable from a Secret. Use auth.rbac.existingSecret.
- paths: [auth.client.useAutoTLS]
  accept: [false]
  cause: Self-signed certificates cannot be verified. Leave existingSecret empty, and the chart issues them from a CA.
- paths: [auth.peer.enableAuthentication, auth.peer.enabled]
  cause: Peer TLS always requires certificates from both sides. Use auth.peer.secureTransport.
- paths: [auth.enabled, auth.existingSecret]
  cause: Client TLS is under auth.client. Use auth.client.secureTransport and auth.client.existingSecret.

# The StatefulSet and its pods
- paths: [replicas, statefulset]
  cause: The number of members has another name. Use replicaCount.
- paths: [imagePullSecrets]
  cause: This value has another name. Use image.pullSecrets.
- paths: [securityContext]
  cause: This value has another name. Use podSecurityContext and containerSecurityContext.
- paths: [updateStrategy, updateStrategyType]
  accept: [RollingUpdate, {type: RollingUpdate}]
  cause: The hooks expect an upgrade to replace the pods, one at a time. Remove this value.
- paths: [podManagementPolicy]
  accept: [Parallel]
  cause: No pod is ready before a quorum is running, so the policy must be Parallel. Remove this value.
- paths: [lifecycleHooks, removeMemberOnContainerTermination]
  accept: [false]
  cause: A stopping pod stays a member, and the server transfers leadership itself. Use replicaCount to remove members.
- paths: [preUpgradeJob]
  accept: [{enabled: true}]
  cause: The hooks' Jobs have other values. Use hooks.resources and hooks.podAnnotations, or Helm's --no-hooks.
- paths: [resourcesPreset]
  cause: The chart has no presets. Use resources.
- paths: [podAffinityPreset, nodeAffinityPreset]
  cause: The only preset is podAntiAffinityPreset. Use affinity or nodeSelector.
- paths: [startupProbe.enabled, livenessProbe.enabled, readinessProbe.enabled]
  accept: [true]
  cause: The probes enable authentication and pace upgrades, so they cannot be disabled. Raise failureThreshold instead.
- paths: [startupProbe.successThreshold, livenessProbe.successThreshold, readinessProbe.successThreshold]
  accept: [1]
  cause: One success always suffices. Remove this value.
- paths: [customStartupProbe, customLivenessProbe, customReadinessProbe]
  cause: Only the probes' timing can change. Use startupProbe, livenessProbe and readinessProbe.
- paths: [extraSecrets]
  cause: This value has another name. Use extraVolumes and extraVolumeMounts.
- paths: [initContainers, extraInitContainers, sidecars, extraContainers, hostAliases, schedulerName,
          runtimeClassName, shareProcessNamespace, revisionHistoryLimit]
  accept: [false]
  cause: The chart does not set this field. Add it with Helm's --post-renderer.
- paths: [podDisruptionBudget, pdb.minAvailable]
  cause: The budget is a number of unavailable pods that keeps the quorum. Use pdb.create and pdb.maxUnavailable.

# Services
- paths: [containerPorts, service.ports, service.port, service.clientPort, service.client]
  accept: [2379, {client: 2379}, {client: 2379, peer: 2380}, {port: 2379}]
  cause: The ports are fixed at 2379 for clients, 2380 for peers and 2381 for metrics. Remove this value.
- paths: [service.peerPort, service.peer]
  accept: [2380, {port: 2380}]
  cause: The peer port is 2380, and only the headless Service has it. Remove this value.
- paths: [service.metricsPort, service.prometheus]
  accept: [2381, {port: 2381}]
  cause: The metrics port is 2381, and only the headless Service has it. Remove this value.
- paths: [service.enabled]
  accept: [true]
  cause: A removed member finds the cluster through the Service, so it cannot be disabled. Remove this value.
- paths: [service.clusterIP]
  cause: Kubernetes assigns the Service's address. Use the Service NAME-headless for the pods' addresses.
- paths: [service.nodePorts, service.loadBalancerIP, service.loadBalancerClass,
          service.loadBalancerSourceRanges, service.externalIPs, service.externalTrafficPolicy,
          service.extraPorts, service.sessionAffinity, service.sessionAffinityConfig, service.headless,
          service.clientPortNameOverride, service.peerPortNameOverride, service.metricsPortNameOverride]
  accept: [Cluster, None]
  cause: The chart sets only service.type and service.annotations. Create a second Service with the same selector.

# Volumes
- paths: [storage]
  cause: This value has another name. Use persistence.size and persistence.storageClass.
- paths: [persistence.existingClaim, persistence.selector, persistence.labels]
  cause: Each member has its own claim. To choose or label one, create the claim data-NAME-ORDINAL before the installation.
- paths: [persistence.mountPath]
  accept: [/var/lib/etcd]
  cause: The volume is mounted at /var/lib/etcd. Remove this value.
- paths: [extraVolumeClaimTemplates]
  cause: A member's data is moved and restored as one volume. Use extraVolumes for other files.
- paths: [persistentVolumeClaimRetentionPolicy]
  accept: [{enabled: false}, {enabled: true, whenScaled: Retain, whenDeleted: Retain}]
  cause: The chart deletes no volume, because a mistaken replicaCount would destroy the data. Use kubectl delete pvc.
- paths: [volumePermissions]
  accept: [{enabled: false}]
  cause: No container runs as root. Use podSecurityContext.fsGroup.

# Maintenance and backups
- paths: [defrag]
  accept: [{enabled: false}]
  cause: The backend reclaims space by itself, and needs no defragmentation. Remove this value.
- paths: [disasterRecovery]
  accept: [{enabled: false}]
  cause: The chart has a continuous backup instead of scheduled snapshots. Use backup.url.
- paths: [startFromSnapshot]
  accept: [{enabled: false}]
  cause: >-
    Pods start only from the continuous backup. Use backup.bootstrap=restore, or follow
    "Restore a backup" in docs/helm.md for a snapshot file.

# Monitoring
- paths: [serviceMonitor, metrics.podMonitor]
  accept: [{enabled: false}]
  cause: The chart's monitor has another name. Use metrics.serviceMonitor.
- paths: [metrics.useSeparateEndpoint]
  accept: [true]
  cause: Members always serve /metrics on port 2381. Remove this value.
- paths: [metrics.podAnnotations]
  cause: This value has another name. Use podAnnotations, with port 2381.
- paths: [metrics.prometheusRule.additionalLabels]
  cause: This value has another name. Use metrics.prometheusRule.labels.
- paths: [metrics.prometheusRule.rules]
  cause: The PrometheusRule has kvorum's alerts. Create a second one for your own rules.
- paths: [metrics.serviceMonitor.scrapeTimeout, metrics.serviceMonitor.relabelings,
          metrics.serviceMonitor.metricRelabelings, metrics.serviceMonitor.honorLabels]
  accept: [false]
  cause: The alerts depend on the monitor's labels. Set metrics.serviceMonitor.enabled=false, and create your own.

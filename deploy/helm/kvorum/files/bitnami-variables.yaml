# How an adoption treats the ETCD_* variables of Bitnami's pods. A variable that is not listed here,
# and that this chart does not set, must be copied to extraEnvVars.

# These must stay equal, unless extraEnvVars sets them. A file only has to be set on both sides or on
# neither. "values" names the values that determine the variable.
compared:
  ETCD_INITIAL_ADVERTISE_PEER_URLS: {default: unset, values: "auth.peer.secureTransport, clusterDomain"}
  ETCD_LISTEN_CLIENT_URLS: {default: unset, values: auth.client.secureTransport}
  ETCD_CLIENT_CERT_AUTH: {default: "false", values: auth.client.enableAuthentication}
  ETCD_TRUSTED_CA_FILE: {file: true, values: auth.client.enableAuthentication}
  ETCD_PEER_AUTO_TLS: {default: "false", values: auth.peer.useAutoTLS}
  ETCD_PEER_TRUSTED_CA_FILE: {file: true, values: auth.peer}
  ETCD_AUTH_TOKEN: {default: simple, values: auth.token}
  ETCD_AUTO_COMPACTION_MODE: {default: periodic, values: autoCompactionMode}
  ETCD_AUTO_COMPACTION_RETENTION: {default: "0", values: autoCompactionRetention}
  ETCD_QUOTA_BACKEND_BYTES: {default: "2147483648", values: quotaBackendBytes}

dropped:
  # Only the scripts in Bitnami's image read these.
  - ETCD_CLUSTER_DOMAIN
  - ETCD_DISABLE_PRESTOP
  - ETCD_DISABLE_STORE_MEMBER_ID
  - ETCD_DISASTER_RECOVERY
  - ETCD_INIT_SNAPSHOT_FILENAME
  - ETCD_INIT_SNAPSHOTS_DIR
  - ETCD_ON_K8S
  - ETCD_ROOT_PASSWORD
  - ETCD_ROOT_PASSWORD_FILE
  - ETCD_START_FROM_SNAPSHOT
  # A member detects whether it must join.
  - ETCD_INITIAL_CLUSTER_STATE
  # The chart issues a server certificate from a CA instead.
  - ETCD_AUTO_TLS
  # These are set exactly if the compared variables imply them.
  - ETCD_CERT_FILE
  - ETCD_KEY_FILE
  - ETCD_PEER_CERT_FILE
  - ETCD_PEER_KEY_FILE
  - ETCD_PEER_CLIENT_CERT_AUTH

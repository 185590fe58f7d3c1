# The minor release of etcd.
version: "3.5"
replicaCount: 3
# Versions before 9 of Bitnami's chart have no component label.
componentLabel: true
# "" disables authentication. Otherwise the test enables it, as Bitnami's image would.
password: ""
# Each is "" for plaintext, "auto" for self-signed certificates, or the name of a Secret for mTLS.
clientTLS: ""
peerTLS: ""
tokenTTL: 10m
serviceType: ClusterIP
# Creates the claim for scheduled snapshots, which most versions of Bitnami's chart let Helm delete.
disasterRecovery: false
env: {}

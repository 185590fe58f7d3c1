# A five-member test cluster with TLS on one host. Clients connect to 127.0.0.1:2379.
# Load the image (see docs/containers.md), and create the certificates once:
#   deploy/certs/kvorum-certs init m1=m1 m2=m2 m3=m3 m4=m4 m5=m5 &&
#   deploy/certs/kvorum-certs client root &&
#   sudo chown -R 65532 certs/members     # the image's user ID
# Then start the cluster and check it:
#   docker compose -f deploy/compose/5-members.yaml up -d &&
#   docker compose -f deploy/compose/5-members.yaml exec m1 etcdctl endpoint status --cluster -w table
name: kvorum-5

x-member: &member
  image: "${KVORUM_IMAGE:-kvorum}"
  # Certificates from kvorum 0.5.0 or earlier have one CA for both ports, and no peer-ca.pem.
  command:
    - sh
    - -c
    - test -e /certs/peer-ca.pem || export ETCD_PEER_TRUSTED_CA_FILE=/certs/ca.pem; exec etcd
  restart: on-failure
  stop_grace_period: 90s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    start_period: 60s

x-settings: &settings
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  # The ETCD_INITIAL_* variables are used only at bootstrap.
  ETCD_INITIAL_CLUSTER: m1=https://m1:2380,m2=https://m2:2380,m3=https://m3:2380,m4=https://m4:2380,m5=https://m5:2380
  ETCD_INITIAL_CLUSTER_TOKEN: kvorum-5
  ETCD_CERT_FILE: /certs/server.pem
  ETCD_KEY_FILE: /certs/server-key.pem
  ETCD_TRUSTED_CA_FILE: /certs/ca.pem
  ETCD_PEER_CERT_FILE: /certs/peer.pem
  ETCD_PEER_KEY_FILE: /certs/peer-key.pem
  ETCD_PEER_TRUSTED_CA_FILE: /certs/peer-ca.pem
  # These variables configure etcdctl inside the container.
  ETCDCTL_ENDPOINTS: https://localhost:2379
  ETCDCTL_CACERT: /certs/ca.pem
  ETCDCTL_CERT: /certs/server.pem
  ETCDCTL_KEY: /certs/server-key.pem

services:
  m1:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m1
      ETCD_ADVERTISE_CLIENT_URLS: https://m1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/etcd", "../../certs/members/m1:/certs:ro"]
  m2:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m2
      ETCD_ADVERTISE_CLIENT_URLS: https://m2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m2:2380
    ports: ["127.0.0.1:2389:2379"]
    volumes: ["m2:/var/lib/etcd", "../../certs/members/m2:/certs:ro"]
  m3:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m3
      ETCD_ADVERTISE_CLIENT_URLS: https://m3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m3:2380
    ports: ["127.0.0.1:2399:2379"]
    volumes: ["m3:/var/lib/etcd", "../../certs/members/m3:/certs:ro"]
  m4:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m4
      ETCD_ADVERTISE_CLIENT_URLS: https://m4:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m4:2380
    ports: ["127.0.0.1:2409:2379"]
    volumes: ["m4:/var/lib/etcd", "../../certs/members/m4:/certs:ro"]
  m5:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m5
      ETCD_ADVERTISE_CLIENT_URLS: https://m5:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m5:2380
    ports: ["127.0.0.1:2419:2379"]
    volumes: ["m5:/var/lib/etcd", "../../certs/members/m5:/certs:ro"]

volumes:
  m1:
  m2:
  m3:
  m4:
  m5:

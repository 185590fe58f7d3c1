#!/bin/bash
# Starts etcd. Like Bitnami's image, it restricts the data directory to its owner.
set -eu
if [[ -d $ETCD_DATA_DIR ]]; then chmod -R 700 "$ETCD_DATA_DIR"; fi
# With the default cost, a login on a busy host exceeds the timeout of etcdctl.
exec etcd --bcrypt-cost=4

#!/bin/bash
# Runs etcdctl as root against this pod.
set -eu
if [[ -n ${ETCD_ROOT_PASSWORD_FILE:-} ]]; then ETCD_ROOT_PASSWORD=$(<"$ETCD_ROOT_PASSWORD_FILE"); fi
if [[ -n ${ETCD_ROOT_PASSWORD:-} ]]; then export ETCDCTL_USER=root:$ETCD_ROOT_PASSWORD; fi
if [[ -n ${ETCD_CERT_FILE:-} ]]; then export ETCDCTL_CERT=$ETCD_CERT_FILE ETCDCTL_KEY=$ETCD_KEY_FILE; fi
exec etcdctl --endpoints="${ETCD_ADVERTISE_CLIENT_URLS%%,*}" --insecure-skip-tls-verify \
  --dial-timeout=20s --command-timeout=20s "$@"

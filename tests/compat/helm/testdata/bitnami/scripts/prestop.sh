#!/bin/bash
# Removes this pod's member, and records that on the volume in the same file as Bitnami's hook.
set -euo pipefail
ctl=${0%/*}/ctl.sh
member=$("$ctl" member list | grep ", $ETCD_NAME, ")
"$ctl" member remove "${member%%,*}" >"${ETCD_DATA_DIR%/*}/member_removal.log"

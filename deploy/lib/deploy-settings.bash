# shellcheck shell=bash disable=SC2154 # kvorum-deploy sets $work.
# The settings in a bundle: those that follow from cluster.env, overridden by those of settings.env in
# `shared`. Only the server judges their values.

# Returns true for a setting that identifies a member or its cluster, or names a file of its bundle.
is_identity() { # <name>
  [[ $1 =~ ^ETCD_(NAME|ADVERTISE_CLIENT_URLS|INITIAL_(ADVERTISE_PEER_URLS|CLUSTER|CLUSTER_TOKEN)|CLUSTER_EXISTS)$ ||
    $1 =~ ^ETCD_((PEER_)?(CERT|KEY|TRUSTED_CA)|(CLIENT|PEER)_CRL|BACKUP_KEY)_FILE$ ||
    $1 == ETCD_BACKUP_URL || $1 == AWS_SHARED_CREDENTIALS_FILE ]]
}

# Runs --check-config without the caller's environment, and prints its output without the times.
ask_server() { # <server> <NAME=value>...
  (
    # Exporting the values keeps secrets out of the process list.
    mapfile -t inherited < <(compgen -e)
    export -n "${inherited[@]}"
    export ETCD_NAME=check "ETCD_DATA_DIR=$work/data" "${@:2}"
    exec "$1" --check-config 2>&1
  ) | sed -E -e '/ 0x[0-9a-f]+$/d' -e 's/^[0-9T:.Z+-]+\t([a-z]+)\t[^\t]*\t/\1: /' -e 's/\t/ /g'
}

# Checks the settings of an unpacked bundle with its own files, and prints the server's warnings.
check_settings() { # <what is checked> <server> <directory of the bundle> <NAME=value>...
  local assignment output all=() quiet=()
  for assignment in "${@:4}"; do
    all+=("${assignment//"$config/"/"$3/"}")
    # The second run must log to stderr, which the server refuses to rotate.
    [[ $assignment =~ ^ETCD_(LOG_(LEVEL|FORMAT|OUTPUTS)|ENABLE_LOG_ROTATION)= ]] || quiet+=("${all[-1]}")
  done
  output=$(ask_server "$2" "${all[@]}") || die "$1 is not usable: ${output//"$3/"/"$config/"}"
  ask_server "$2" "${quiet[@]}" | sed -n 's/^warn: //p'
}

read_shared_settings() {
  local name file=$dir/settings.env
  if [[ -e $file ]]; then read_environment_file "$file" settings shared || exit 1; fi
  for name in "${!shared[@]}"; do
    [[ $name == ETCD_* || $name == AWS_* ]] ||
      die "$file sets $name, which is no variable of the server. The flag --snapshot-count, for" \
        "example, is ETCD_SNAPSHOT_COUNT"
    ! is_identity "$name" || die "$file sets $name, which kvorum-deploy sets; see its options in --help"
    [[ $name != ETCD_CONFIG_FILE && $name != ETCD_FORCE_NEW_CLUSTER ]] ||
      die "$file sets $name, which is never safe on all members"
    [[ ${shared[$name]} != *[[:cntrl:]]* ]] || die "$name in $file contains a control character"
  done
  [[ ! ${shared[ETCD_QUOTA_BACKEND_BYTES]:-} =~ ^[1-9][0-9]{0,4}$ ]] ||
    die "ETCD_QUOTA_BACKEND_BYTES in $file counts bytes, and would stop all writes; add a unit, as in 8GiB"
  if [[ -v options[MEMORY_LIMIT] && -v shared[ETCD_MEMORY_LIMIT_BYTES] ]]; then
    warn "ETCD_MEMORY_LIMIT_BYTES in $file overrides --memory-limit"
  fi
  # A running cluster keeps its value, with which its JSON clients work.
  if ((${#recorded[@]} == 0)) && [[ ! -v shared[ETCD_CLIENT_CERT_AUTH] ]]; then
    shared[ETCD_CLIENT_CERT_AUTH]=true new_settings=$'ETCD_CLIENT_CERT_AUTH=true\n'
  fi
}

write_shared_settings() {
  local file=$dir/settings.env
  mkdir -p -- "$dir/files"
  if [[ -e $file && -z $new_settings ]]; then return; fi
  if [[ -e $file ]]; then
    printf '%s\n%s' "$(<"$file")" "$new_settings"
  else
    printf '%s\n%s' "# Settings for all members, as in /etc/default/kvorum; see docs/configuration.md." "$new_settings"
  fi >"$work/settings.env"
  put_file "$work/settings.env" "$file" -m 0600
}

# Checks one member's settings before the directory changes, and therefore with throwaway keys.
check_shared_settings() {
  local trial=$work/trial name value warnings assignments=()
  local -A settings=()
  name=$(member_names | sed -n 1p)
  kvorum-certs --dir "$work/trial-certs" init "$name=${addresses[$name]}" >/dev/null
  mkdir "$trial"
  mv "$work/trial-certs/members/$name" "$trial/tls"
  openssl rand -hex 32 >"$trial/backup-keys"
  copy_shared_files "$trial"
  print_member_settings "$name" >"$trial/kvorum.env"
  read_environment_file "$trial/kvorum.env" systemd-254 settings || exit 1
  for name in "${!settings[@]}"; do
    # The workstation's user need not be able to write where the server keeps its logs.
    if [[ $name == ETCD_AUDIT_LOG || $name == ETCD_LOG_OUTPUTS ]]; then
      value=,${settings[$name]} value=${value//,\//",$work/logs/"}
      settings[$name]=${value#,}
    fi
    assignments+=("$name=${settings[$name]}")
  done
  warnings=$(check_settings "an option or a line of $dir/settings.env" "$(command -v kvorum)" "$trial" \
    "${assignments[@]}") || exit 1
  if [[ $warnings =~ unrecognized\ environment\ variable[^A-Z]*([A-Za-z0-9_]+) ]]; then
    die "$dir/settings.env sets ${BASH_REMATCH[1]}, which is no variable of the server; see docs/flags.md"
  fi
  sed -e '/^$/d' -e '/^this host has/d' -e 's/^/kvorum-deploy: warning: /' <<<"$warnings" >&2
}

# Copies the S3 keys and the contents of files/ to a bundle.
copy_shared_files() { # <directory of the bundle>
  local file
  if [[ -e $work/credentials ]]; then cp "$work/credentials" "$1/backup-credentials"; fi
  for file in "$dir"/files/*; do
    [[ -e $file || -L $file ]] || continue
    [[ ${file##*/} =~ ^$shared_file_name$ && -f $file && -s $file && $(stat -Lc %s -- "$file") -le 1048576 ]] ||
      die "${file@Q} must be a file of 1 byte to 1 MiB, with a name of letters, digits and _ . -"
    install -D -m 0600 -- "$file" "$1/files/${file##*/}"
  done
}

print_assignments() { # <NAME=value>...
  local assignment
  for assignment in "$@"; do print_environment_line "${assignment%%=*}" "${assignment#*=}"; done
}

print_derived_settings() { # <name>
  local address=${addresses[$1]} bind=${addresses[$1]} loopback=,https://127.0.0.1:2379 name list=''
  local tls=/etc/kvorum/tls
  # A listen URL cannot have a DNS name.
  if is_dns_name "$address"; then bind=0.0.0.0 loopback=''; fi
  for name in $(member_names); do list+=,$name=$(url_of https "${addresses[$name]}" 2380); done
  print_assignments "ETCD_NAME=$1" \
    "ETCD_LISTEN_CLIENT_URLS=$(url_of https "$bind" 2379)$loopback" \
    "ETCD_ADVERTISE_CLIENT_URLS=$(url_of https "$address" 2379)" \
    "ETCD_LISTEN_PEER_URLS=$(url_of https "$bind" 2380)" \
    "ETCD_INITIAL_ADVERTISE_PEER_URLS=$(url_of https "$address" 2380)" \
    "ETCD_LISTEN_METRICS_URLS=$(url_of http "$bind" 2381)" \
    "ETCD_INITIAL_CLUSTER=${list#,}" "ETCD_INITIAL_CLUSTER_TOKEN=${cluster[TOKEN]}" \
    ETCD_CLUSTER_EXISTS=true ETCD_AUTO_JOIN=true \
    ETCD_CERT_FILE=$tls/server.pem ETCD_KEY_FILE=$tls/server-key.pem \
    ETCD_TRUSTED_CA_FILE=$tls/ca.pem ETCD_CLIENT_CRL_FILE=$tls/crl.der \
    ETCD_PEER_CERT_FILE=$tls/peer.pem ETCD_PEER_KEY_FILE=$tls/peer-key.pem \
    ETCD_PEER_TRUSTED_CA_FILE=$tls/peer-ca.pem ETCD_PEER_CRL_FILE=$tls/peer-crl.der \
    "ETCD_MEMORY_LIMIT_BYTES=${cluster[MEMORY_LIMIT]}" ETCD_AUTO_MAINTENANCE=true \
    ETCD_AUDIT_LOG=/var/lib/kvorum/audit/audit.log
  if [[ ${cluster[KUBERNETES]} == true ]]; then
    print_assignments ETCD_AUDIT_LOG_EXCLUDE_PREFIXES=/registry/leases/ \
      ETCD_PREFIX_QUOTA_EACH=/registry/=40%
  else
    print_assignments ETCD_AUTO_COMPACTION_RETENTION=1h
  fi
  if [[ -n ${cluster[BACKUP_URL]} ]]; then
    print_assignments "ETCD_BACKUP_URL=${cluster[BACKUP_URL]}" ETCD_BACKUP_KEY_FILE=/etc/kvorum/backup-keys
  fi
  if [[ ${cluster[BACKUP_URL]} == s3://* ]]; then
    print_assignments AWS_SHARED_CREDENTIALS_FILE=/etc/kvorum/backup-credentials
  fi
}

print_member_settings() { # <name>
  local line name
  echo "# ---- From kvorum-deploy, which keeps the values that you change; see docs/production.md ----"
  print_derived_settings "$1" | while IFS= read -r line; do
    [[ -v shared[${line%%=*}] ]] || printf '%s\n' "$line"
  done
  for name in $(printf '%s\n' "${!shared[@]}" | sort); do print_environment_line "$name" "${shared[$name]}"; done
}

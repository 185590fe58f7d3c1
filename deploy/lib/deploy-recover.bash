# shellcheck shell=bash disable=SC2154,SC2034 # The variables are those of the other deploy-*.bash.
# Implements `kvorum-deploy recover`, which rebuilds the cluster's directory from a host's /etc/kvorum.
# Hosts have no CA's private key, so the result is a directory at the start of a CA rotation.
#
# `host` is the unpacked archive, and `installed` has the settings of its last bundle.

unpack_host() { # <file>
  local name
  open_archive "$1" "the output of \`tar -C /etc/kvorum -c .\` on a member's host" ./
  extract "$host" bundle/{kvorum.env,created} "${trust_files[@]}"
  extract_optional "$host" bundle/history backup-keys backup-credentials "${member_files[@]}"
  mv "$host"/bundle/* "$host/"
  [[ $(<"$host/created") =~ $creation_time ]] || die "$1 has no valid creation time"
  read_environment_file "$host/kvorum.env" settings installed || exit 1
  for name in ETCD_{NAME,INITIAL_CLUSTER,INITIAL_CLUSTER_TOKEN,MEMORY_LIMIT_BYTES}; do
    [[ -n ${installed[$name]:-} ]] || die "the host's last bundle lacks $name"
  done
  [[ -z ${installed[ETCD_BACKUP_URL]:-} || -e $host/backup-keys ]] || die "the host has no backup keys"
}

# Writes cluster.env, and into settings.env whatever does not follow from it.
recover_settings() {
  local name
  local -A derived=()
  cluster[TOKEN]=${installed[ETCD_INITIAL_CLUSTER_TOKEN]}
  cluster[MEMBERS]=$(sed -E 's#https://|:2380(,|$)|[][]#\1#g' <<<"${installed[ETCD_INITIAL_CLUSTER]}")
  cluster[MEMORY_LIMIT]=${installed[ETCD_MEMORY_LIMIT_BYTES]}
  cluster[BACKUP_URL]=${installed[ETCD_BACKUP_URL]:-}
  cluster[KUBERNETES]=true
  if [[ -v installed[ETCD_AUTO_COMPACTION_RETENTION] ]]; then cluster[KUBERNETES]=false; fi
  read_members "${cluster[MEMBERS]}"
  [[ -v addresses[${installed[ETCD_NAME]}] ]] || die "the host's last bundle does not list its own member"
  print_derived_settings "${installed[ETCD_NAME]}" >"$work/derived.env"
  read_environment_file "$work/derived.env" settings derived || exit 1
  for name in $(printf '%s\n' "${!installed[@]}" | sort); do
    if ! is_identity "$name" && [[ ${installed[$name]} != "${derived[$name]-(unset)}" ]]; then
      new_settings+=$(print_environment_line "$name" "${installed[$name]}")$'\n'
    fi
  done
  write_shared_settings
  if [[ -d $host/files ]]; then cp -- "$host"/files/* "$dir/files/"; fi
  if [[ -e $host/backup-credentials ]]; then cp -- "$host/backup-credentials" "$dir/credentials"; fi
  write_cluster
}

# Keeps the host's keys active, and those spare keys of the outdated copy that are still unused.
recover_keys() { # <file `keys` of an outdated copy, or /dev/null>
  [[ -e $host/backup-keys ]] || return 0
  bare_keys "$host/backup-keys" >"$work/host-keys"
  { awk 1 "$host/backup-keys" && active_keys "$1" | keys_not_in "$work/host-keys"; } >"$work/active"
  spare_keys "$1" | keys_not_in "$work/host-keys" >"$work/spare"
  print_key_file "$work/active" "$work/spare" >"$dir/keys"
}

# The directory appears only when it is complete.
rebuild_directory() { # <directory> <file of keys>
  local dir new_settings='' names=()
  local -A cluster=() addresses=()
  dir=$(mktemp -d -- "$1.unfinished.XXXXXX")
  temporary+=("$dir")
  recover_settings
  recover_keys "$2"
  kvorum-certs --dir "$dir/certs" adopt "$host"/tls/{ca.pem,crl.der} "${names[@]}"
  kvorum-certs --dir "$dir/peer-certs" adopt "$host"/tls/peer-{ca.pem,crl.der} "${names[@]}"
  { cat "$host/history" 2>/dev/null || echo "since $(<"$host/created")"; } | record_versions
  add_to_history "$host"
  sync -f -- "$dir"
  mv -T -- "$dir" "$1"
}

command_recover() {
  local target=cluster keys=/dev/null file='' host=$work/host words
  local -A installed=()
  split_options '--dir|--keys' "$@"
  set -- "${words[@]}"
  while (($# > 0)); do
    case $1 in
      --dir) target=${2%/} && shift ;;
      --keys) keys=$2 && shift ;;
      -?*) die "unknown option ${1%%=*} for recover; see --help" ;;
      *)
        [[ -z $file ]] || die "recover accepts only one archive"
        file=$1
        ;;
    esac
    shift
  done
  [[ -n $file ]] || die "recover requires an archive of a host's /etc/kvorum, or - for standard input"
  [[ ! -e $target ]] || die "$target exists. If it is outdated, rename it, and give its file keys with --keys"
  require_tools kvorum kvorum-certs openssl tar awk
  unpack_host "$file"
  if [[ $keys != /dev/null ]]; then
    bare_keys "$keys" >"$work/old-keys" || die "cannot read the file of --keys"
    [[ -e $host/backup-keys && $(keys_not_in "$work/old-keys" <"$host/backup-keys") != "$(bare_keys "$host/backup-keys")" ]] ||
      die "$keys has none of this host's backup keys, so it is not from this cluster"
  fi
  rebuild_directory "$target" "$keys"
  echo "Recovered $target from ${installed[ETCD_NAME]}. The hosts keep their certificates until you renew them."
  command_bundle --dir "$target"
}

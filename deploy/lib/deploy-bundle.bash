# shellcheck shell=bash disable=SC2154,SC2034 # The files deploy-*.bash share their variables.
# Implements `kvorum-deploy bundle`. All input is checked before the cluster's directory is written.
#
# The functions share the local variables of command_bundle: `recorded` has the contents of
# cluster.env, and `cluster` has the same after the options.
#
# Format 2 of the directory adds settings.env, files/, the spare keys and the history to format 1. An
# older program must refuse it, because that would drop the settings and give hosts the spare keys.

readonly lost_file_remedy="restore the whole directory from its newest copy, or see $recovery_page"
readonly cluster_variables=(TOKEN MEMBERS MEMORY_LIMIT BACKUP_URL KUBERNETES)

# Locks the directory and reads cluster.env. A lost secret is never regenerated, because the running
# members would not accept its replacement.
read_cluster() {
  local file name required=({,peer-}certs/ca/{authority.pem,index.txt})
  exec 8<"$dir"
  flock -n 8 || die "another kvorum-deploy process is using $dir; wait until it exits"
  if [[ ! -e $dir/cluster.env ]]; then
    [[ -e $dir/.unfinished || -z $(ls -A -I settings.env -I files -- "$dir") ]] ||
      die "$dir is not empty and has no cluster.env; restore that file, or choose another --dir"
    return
  fi
  read_environment_file "$dir/cluster.env" settings recorded || exit 1
  [[ ${recorded[FORMAT]:-1} == [12] ]] || die "$dir/cluster.env has a later format; use a newer kvorum-deploy"
  for name in "${!recorded[@]}"; do
    [[ " FORMAT ${cluster_variables[*]} " == *" $name "* ]] ||
      die "$dir/cluster.env has the unknown variable $name. It may have only ${cluster_variables[*]};" \
        "put the server's settings into $dir/settings.env"
  done
  [[ ${recorded[TOKEN]:-} =~ ^[A-Za-z0-9_.-]+$ ]] || die "$dir/cluster.env has no valid TOKEN"
  if [[ -n ${recorded[BACKUP_URL]:-} ]]; then required+=(keys); fi
  for file in "${required[@]}"; do
    [[ -s $dir/$file ]] || die "$dir/$file is missing; $lost_file_remedy"
  done
  [[ ${recorded[FORMAT]:-1} == 1 || -e $dir/settings.env ]] || die "$dir/settings.env is missing; $lost_file_remedy"
  read_members "${recorded[MEMBERS]:-}"
}

# Leaves the S3 keys, if the backup needs them, in $work/credentials. No message contains the URL,
# in case it has a password.
check_backup() {
  local url=${cluster[BACKUP_URL]}
  [[ $url != *[[:space:][:cntrl:]]* ]] || die "the backup URL contains a space or a control character"
  [[ -n $url || ! -v options[NEW_BACKUP_KEY] ]] || die "--new-backup-key requires a cluster with a backup"
  # The path also goes into the unit's ReadWritePaths.
  [[ $url != file://* || $url =~ ^file://(/[A-Za-z0-9_][A-Za-z0-9_.-]*)+/?$ ]] ||
    die "the path of a file:// URL may contain only letters, digits and _ . - /"
  if [[ $url != s3://* ]]; then
    [[ -z $credentials ]] || die "--backup-credentials requires an s3:// URL in --backup-url"
    return
  fi
  [[ -n $credentials || -e $dir/credentials ]] || die "an s3:// URL requires --backup-credentials"
  head -c 65536 -- "${credentials:-$dir/credentials}" >"$work/credentials" ||
    die "cannot read the backup's credentials"
}

check_options() {
  [[ ${cluster[KUBERNETES]} =~ ^(true|false)$ ]] || die "KUBERNETES in cluster.env must be true or false"
  [[ -n ${cluster[MEMORY_LIMIT]} ]] || die "MEMORY_LIMIT in cluster.env is empty"
  check_against_last_bundles
  check_backup
  read_shared_settings
  check_shared_settings
  plan_keys
  if $renew; then check_new_cas_are_bundled; fi
}

# After a recovery, the hosts keep their certificates from the lost CAs until the next renewal.
keeps_own_certificate() { # <directory of kvorum-certs> <name> <server or peer>
  [[ -e $dir/$1/ca/adopted.pem && -d $dir/$1/members/$2 && ! -e $dir/$1/members/$2/$3.pem ]]
}

# Updates the members' certificates of one CA. A name that returns gets a new private key.
update_certificates() { # <directory of kvorum-certs> <server or peer>
  local certs=(kvorum-certs --dir "$dir/$1") name members=()
  for name in "${revoked[@]}" "${moves[@]%%=*}"; do
    if keeps_own_certificate "$1" "$name" "$2"; then rm -r -- "${dir:?}/$1/members/$name"; fi
  done
  for name in "${revoked[@]}"; do
    if [[ -d $dir/$1/members/$name || ! -e $dir/$1/ca/adopted.pem ]]; then
      "${certs[@]}" revoke "members/$name/$2"
    fi
  done
  for name in "${added[@]}"; do
    if [[ -e $dir/$1/members/$name/$2.pem ]]; then
      "${certs[@]}" renew --new-key "members/$name/$2=${addresses[$name]}"
    fi
  done
  for name in "${moves[@]%%=*}"; do
    if [[ -e $dir/$1/members/$name/$2.pem ]]; then "${certs[@]}" renew "members/$name/$2=${addresses[$name]}"; fi
  done
  if $renew && compgen -G "$(printf %q "$dir/$1")/*/*/*-key.pem" >/dev/null; then "${certs[@]}" renew --all; fi
  for name in $(member_names); do
    if $renew || ! keeps_own_certificate "$1" "$name" "$2"; then members+=("$name=${addresses[$name]}"); fi
  done
  if ((${#members[@]} > 0)); then "${certs[@]}" init --only "$2" "${members[@]}"; fi
}

write_certificates() {
  {
    update_certificates certs server
    update_certificates peer-certs peer
    kvorum-certs --dir "$dir/certs" client root
  } >"$work/certs.log"
  if grep -E ' (is revoked|has expired):' "$work/certs.log" >&2; then
    die "no bundle was written. Use --renew for expired certificates, and kvorum-certs with" \
      "--dir $dir/certs or $dir/peer-certs for revoked ones"
  fi
  echo "Issued $(grep -c '^issued ' "$work/certs.log") certificates," \
    "and revoked $(grep -c '^revoked ' "$work/certs.log")."
}

write_cluster() {
  local name
  if [[ -e $work/credentials ]]; then put_file "$work/credentials" "$dir/credentials" -m 0600; fi
  {
    echo "# The input of \`kvorum-deploy bundle\`. Never change the token. Settings go into settings.env."
    print_environment_line FORMAT 2
    for name in "${cluster_variables[@]}"; do print_environment_line "$name" "${cluster[$name]}"; done
  } >"$work/cluster.env"
  put_file "$work/cluster.env" "$dir/cluster.env" -m 0600
  rm -f -- "$dir/.unfinished"
}

# Collects a member's files in $work/bundles.
stage_bundle() { # <name>
  local bundle=$work/bundles/$1 client=$dir/certs/members/$1 peer=$dir/peer-certs/members/$1 created last
  mkdir -p "$bundle/tls"
  print_member_settings "$1" >"$bundle/kvorum.env"
  # A host refuses an older bundle, so the times must increase even if the clock is set back.
  created=$(date +%s%N) last=$(tar -xOf "$dir/bundles/$1.tar" created 2>/dev/null) || true
  if [[ $last =~ $creation_time ]] && ((last >= created)); then created=$((last + 1)); fi
  echo "$created" >"$bundle/created"
  cp -- "$client"/{ca.pem,crl.der} "$bundle/tls/"
  cp -- "$peer/ca.pem" "$bundle/tls/peer-ca.pem"
  cp -- "$peer/crl.der" "$bundle/tls/peer-crl.der"
  if keeps_own_certificate peer-certs "$1" peer; then
    echo 2 >"$bundle/format"
  else
    echo 1 >"$bundle/format"
    cp -- "$client"/server{,-key}.pem "$peer"/peer{,-key}.pem "$bundle/tls/"
  fi
  if [[ -n ${cluster[BACKUP_URL]} ]]; then active_keys "$dir/keys" >"$bundle/backup-keys"; fi
  copy_shared_files "$bundle"
}

write_bundles() {
  local name
  for name in $(member_names); do
    stage_bundle "$name"
    add_to_history "$work/bundles/$name"
  done
  mkdir -p -- "$dir/bundles"
  for name in "${removals[@]}"; do rm -f -- "$dir/bundles/$name.tar"; done
  for name in $(member_names); do
    print_history >"$work/bundles/$name/history"
    (cd "$work/bundles/$name" && tar -c --owner=0 --group=0 --numeric-owner -- *) >"$work/bundle.tar"
    put_file "$work/bundle.tar" "$dir/bundles/$name.tar" -m 0600
    echo "Wrote $dir/bundles/$name.tar for ${addresses[$name]}."
  done
}

write_admin_settings() {
  local name endpoints='' client tools=${top:-$here}
  client=$(realpath -- "$dir")/certs/clients/root
  for name in $(member_names); do endpoints+=,$(url_of https "${addresses[$name]}" 2379); done
  print_assignments "ETCDCTL_ENDPOINTS=${endpoints#,}" "ETCDCTL_CACERT=$client/ca.pem" \
    "ETCDCTL_CERT=$client/client.pem" "ETCDCTL_KEY=$client/client-key.pem" \
    "KVORUM_MEMBERS=${cluster[MEMBERS]//,/ }" | sed 's/^/export /' >"$work/admin.env"
  # The manual's commands must work in a new shell, which lacks the folder of the unpacked tarball.
  # shellcheck disable=SC2016 # The reader's shell expands PATH.
  printf 'case :$PATH: in *:%q:*) ;; *) export PATH=%q:"$PATH" ;; esac\n' "$tools" "$tools" >>"$work/admin.env"
  put_file "$work/admin.env" "$dir/admin.env" -m 0600
  echo "Wrote $dir/admin.env for kvorumctl and etcdctl."
}

# Names what the removed hosts have that only the operator can replace.
report_removal() {
  local secrets=("$dir"/files/*)
  echo "A revocation takes effect when every host has its new bundle."
  ((${#addresses[@]} >= 3)) || warn "two members tolerate no failure; add a host"
  if [[ -e $work/credentials && -z $credentials ]]; then
    warn "a removed host can still delete the backup with its S3 keys. Unless you erase it, give new keys" \
      "with --backup-credentials, install the bundles, and delete the old keys"
  fi
  if [[ -e ${secrets[0]} ]]; then warn "a removed host has the files in $dir/files; replace any secret there"; fi
}

report_next_steps() {
  if [[ -z ${cluster[BACKUP_URL]} ]]; then warn "the cluster has no backup; add --backup-url"; fi
  if ((${#revoked[@]} > 0)); then report_removal; fi
  if [[ -e $dir/certs/ca/adopted.pem || -e $dir/peer-certs/ca/adopted.pem ]]; then
    warn "the lost CAs are still trusted, and their certificates cannot be revoked. Finish the steps in" \
      "$recovery_page"
  fi
  echo "Keep a secret copy of the directory $dir on a host that is not a member."
}

parse_bundle_arguments() {
  local words
  split_options '--dir|--backup-url|--backup-credentials|--memory-limit|--remove|--move' "$@"
  set -- "${words[@]}"
  while (($# > 0)); do
    case $1 in
      --kubernetes) options[KUBERNETES]=true ;;
      --renew) renew=true ;;
      --new-backup-key) options[NEW_BACKUP_KEY]='' ;;
      --new-backup-key=?*) options[NEW_BACKUP_KEY]=${1#*=} ;;
      --dir) dir=$2 && shift ;;
      --backup-url) options[BACKUP_URL]=$2 && shift ;;
      --backup-credentials) credentials=$2 && shift ;;
      --memory-limit) options[MEMORY_LIMIT]=$2 && shift ;;
      --remove) removals+=("$2") && shift ;;
      --move) moves+=("$2") && shift ;;
      -*) die "unknown option ${1%%=*} for bundle; see --help" ;;
      *) arguments+=("$1") ;;
    esac
    shift
  done
  [[ $dir != *[[:cntrl:]]* ]] || die "--dir contains a control character"
}

command_bundle() {
  local dir=cluster credentials='' renew=false new_settings='' has_new_spare_keys=false exists=false name
  local arguments=() removals=() moves=() revoked=() added=() names=()
  local -A options=() recorded=() addresses=() shared=()
  local -A cluster=([TOKEN]='' [MEMORY_LIMIT]=3GiB [BACKUP_URL]='' [KUBERNETES]=false)
  parse_bundle_arguments "$@"
  require_tools kvorum kvorum-certs openssl flock tar cmp find awk
  if [[ -e $dir ]]; then
    exists=true
    read_cluster
  fi
  for name in "${!recorded[@]}"; do cluster[$name]=${recorded[$name]}; done
  for name in "${!options[@]}"; do cluster[$name]=${options[$name]}; done
  if [[ -z ${cluster[TOKEN]} ]]; then cluster[TOKEN]=kvorum-$(openssl rand -hex 8); fi
  change_members
  check_options

  if ! $exists; then
    mkdir -- "$dir"
    read_cluster
  fi
  if ((${#recorded[@]} == 0)); then
    touch -- "$dir/.unfinished"
  elif [[ ${recorded[FORMAT]:-1} == 1 ]]; then
    start_history_from_bundles
  fi
  write_certificates
  write_keys
  write_shared_settings
  write_cluster
  write_bundles
  write_admin_settings
  report_next_steps
}

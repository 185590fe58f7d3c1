# shellcheck shell=bash disable=SC2154 # kvorum-deploy sets $top and $work.
# Implements `kvorum-deploy install` and `install-programs`. All checks precede the first write.
#
# The functions share the local variables of command_install. Four arrays hold settings: `offered` those
# of the bundle, `previous` those of the last installed one, `current` the host's, and `merged` its next.
#
# The settings always have --cluster-exists. For --new-cluster, a second environment file overrides
# it, and systemd deletes that file when the member reports readiness, which requires a quorum. An
# interrupted bootstrap can therefore continue, even after a reboot. A bootstrap needs the override
# on all listed members, so the first deletion protects the cluster. Both the override and the marker
# that prevents its return are in /etc, where they outlast the data and only root can write them.

readonly last_bundle=$config/bundle new_cluster_file=$config/new-cluster served_file=$config/has-served
# Exists from a change that needs a restart until the next start, so a repeated run still knows.
readonly restart_file=$config/needs-restart
readonly snapshot_file=$last_bundle/snapshot # Identifies the last restored snapshot.
readonly started_file=$config/has-started default_data_dir=/var/lib/kvorum/data

require_systemd_host() {
  ((EUID == 0)) || die "run this command as root"
  require_tools systemctl systemd-sysusers tar cmp
}

# Prints the path of the installed kvorum.service, if there is one.
find_unit() {
  local unit
  for unit in {/etc,/usr/local/lib,/usr/lib,/lib}/systemd/system/kvorum.service; do
    if [[ -e $unit ]]; then echo "$unit" && return; fi
  done
}

is_tarball() { [[ -n $top && -f $top/kvorum && -f $top/etcdctl ]]; }

# The member's unit comes last, because find_unit takes it as proof of a complete installation.
install_programs() (
  local file target
  umask 022
  cd "$top" || exit
  if [[ -d $last_bundle ]] && ! cmp -s kvorum /usr/local/bin/kvorum; then install -m 0600 /dev/null "$restart_file"; fi
  install -D -t /usr/local/bin kvorum kvorumctl kvorumutl etcdctl \
    deploy/*/kvorum-{backup,certs,deploy,migrate}
  install -D -m 0644 -t /usr/local/lib/kvorum deploy/lib/*.bash
  for file in man/man*/*; do
    if [[ -f $file ]]; then install -D -m 0644 "$file" "/usr/local/share/$file"; fi
  done
  install -D -m 0644 deploy/systemd/kvorum.sysusers /etc/sysusers.d/kvorum.conf
  systemd-sysusers /etc/sysusers.d/kvorum.conf
  for file in deploy/*/kvorum*.env; do
    target=/etc/default/$(basename "$file" .env)
    [[ -e $target ]] || install -D -m 0640 "$file" "$target"
  done
  sync -f /usr/local/bin
  for file in deploy/backup/*.{service,timer} deploy/systemd/kvorum.service; do
    sed 's|=/usr/bin/|=/usr/local/bin/|' "$file" >"$work/unit"
    put_file "$work/unit" "/etc/systemd/system/${file##*/}" -m 0644
  done
  systemctl daemon-reload
  echo "Installed the programs in /usr/local/bin, and the systemd units."
)

command_install_programs() {
  local unit
  (($# == 0)) || die "install-programs accepts no arguments"
  require_systemd_host
  is_tarball || die "run the kvorum-deploy of an unpacked tarball"
  unit=$(find_unit)
  [[ -z $unit || $unit == /etc/* ]] || die "a package or a build has installed $unit; upgrade that instead"
  install_programs
}

unpack_bundle() { # <file>
  local name format=1
  open_archive "$1" "a complete bundle" ''
  if archive_has format; then format=$(tar -xOf "$work/archive.tar" format | head -c 8); fi
  [[ $format == [12] ]] || die "$1 has a later format; use the kvorum-deploy that wrote it"
  extract "$bundle" kvorum.env created "${trust_files[@]}"
  if ((format == 1)); then extract "$bundle" "${member_files[@]}"; fi
  extract_optional "$bundle" history backup-keys backup-credentials
  echo "$format" >"$bundle/format"
  [[ $(<"$bundle/created") =~ $creation_time ]] || die "$1 has no valid creation time"
  read_environment_file "$bundle/kvorum.env" settings offered || exit 1
  for name in ETCD_{NAME,INITIAL_CLUSTER_TOKEN,INITIAL_ADVERTISE_PEER_URLS,MEMORY_LIMIT_BYTES}; do
    [[ -n ${offered[$name]:-} ]] || die "the bundle's settings lack $name"
  done
  [[ ${offered[ETCD_CLUSTER_EXISTS]:-} == true ]] || die "the bundle lacks ETCD_CLUSTER_EXISTS=true"
  if [[ $1 != - && -f $1 && $(stat -Lc %A -- "$1") == ???????r?? ]]; then
    warn "$1 contains private keys, and its mode lets every user read it; delete it"
  fi
}

check_bundle() { # <server>
  local name file warnings assignments=()
  for name in "${!offered[@]}"; do
    [[ $name == ETCD_* || $name == AWS_* ]] || die "the bundle has the unknown setting $name"
    assignments+=("$name=${offered[$name]}")
  done
  cp -r "$bundle" "$work/checked"
  for file in "${member_files[@]}"; do
    [[ -e $bundle/$file ]] || cp "$config/$file" "$work/checked/$file" 2>/dev/null ||
      die "the bundle comes from a recovered directory, and has no certificates for a new host. Finish" \
        "the steps in $recovery_page"
  done
  warnings=$(check_settings "the bundle" "$1" "$work/checked" "${assignments[@]}") || exit 1
  sed -e '/^$/d' -e 's/^/kvorum-deploy: warning: /' <<<"${warnings//"$work/checked"/"$config"}" >&2
}

# Debian maps a host's own name to 127.0.1.1, so a name that resolves to loopback is local too.
check_address() {
  local host=${offered[ETCD_INITIAL_ADVERTISE_PEER_URLS]#*://} address
  host=${host%:*} host=${host#[} host=${host%]}
  for address in "$host" $(getent ahosts "$host" | cut -d ' ' -f 1); do
    if [[ $address =~ ^127\.[0-9.]+$ || -n $(ip -o address show to "$address" 2>/dev/null) ]]; then return; fi
  done
  die "the bundle is for ${offered[ETCD_NAME]} at $host, which is not an address of this host"
}

has_wal() { # <name of an array of settings>
  local -n paths=$1
  local segments=("${paths[ETCD_WAL_DIR]:-${paths[ETCD_DATA_DIR]:-$default_data_dir}/member/wal}"/*.wal)
  [[ -e ${segments[0]} ]]
}

has_backend() { # <name of an array of settings>
  local -n paths=$1
  local member=${paths[ETCD_DATA_DIR]:-$default_data_dir}/member
  [[ -e $member/STORE || -e $member/snap/db ]]
}

has_data() { has_wal "${1:-current}" || has_backend "${1:-current}"; } # [<name of an array of settings>]

check_data_paths() {
  if { has_wal current && ! has_wal merged; } || { has_backend current && ! has_backend merged; }; then
    die "the bundle changes ETCD_DATA_DIR or ETCD_WAL_DIR, so the member would start without its data." \
      "Stop the member, move the data, and repeat this command. To keep a path, set it in $settings"
  fi
}

check_snapshot() {
  [[ -n $snapshot ]] || return 0
  [[ -f $snapshot ]] || die "--snapshot $snapshot is not a file"
  ! $new_cluster || die "--snapshot and --new-cluster exclude each other"
  snapshot_sum=$(sha256sum <"$snapshot" | head -c 16)
  if has_data merged && grep -qsx "$snapshot_sum" "$snapshot_file"; then return; fi
  ! has_data merged || die "--snapshot requires a host without data; see docs/restore.md#on-existing-hosts"
  [[ $(systemctl is-active kvorum) != activ* ]] || die "--snapshot requires that you stop the member first"
}

# The cluster's ID depends on the token. With the snapshot's checksum in it, the members do not mix
# with those of the original cluster, or with any that have restored another snapshot.
restore_snapshot() { # <kvorumutl>
  local data=${merged[ETCD_DATA_DIR]:-$default_data_dir} wal=${merged[ETCD_WAL_DIR]:-}
  if has_data merged; then
    echo "Kept the data, which was restored from the same snapshot."
  else
    rm -f "$served_file" "$started_file" "$new_cluster_file"
    echo "$snapshot_sum" >"$snapshot_file"
    "$1" snapshot restore --data-dir "$data" ${wal:+--wal-dir "$wal"} --bump-revision 1000000000 --mark-compacted \
      --name "${merged[ETCD_NAME]}" --initial-advertise-peer-urls "${merged[ETCD_INITIAL_ADVERTISE_PEER_URLS]}" \
      --initial-cluster "${merged[ETCD_INITIAL_CLUSTER]}" \
      --initial-cluster-token "${merged[ETCD_INITIAL_CLUSTER_TOKEN]}-$snapshot_sum" -- "$snapshot" \
      2>"$work/restore.log" || die "cannot restore $snapshot: $(tail -n 1 "$work/restore.log")"
    echo "Restored $snapshot to $data."
  fi
  if [[ ! -e $started_file ]]; then chown -R kvorum: -- "$data" ${wal:+"$wal"}; fi
}

check_identity() {
  local name file remedy="To reuse the host, stop its member, and move $config, $settings and its data away"
  if ((${#previous[@]} > 0)); then
    [[ ${previous[ETCD_INITIAL_CLUSTER_TOKEN]} == "${offered[ETCD_INITIAL_CLUSTER_TOKEN]}" ]] ||
      die "the bundle is for another cluster than this host's. $remedy"
    [[ ${previous[ETCD_NAME]} == "${offered[ETCD_NAME]}" ]] ||
      die "the bundle is for ${offered[ETCD_NAME]}, but this host is ${previous[ETCD_NAME]}. $remedy"
    return
  fi
  for name in "${!offered[@]}"; do
    ! is_identity "$name" || [[ ${current[$name]-${offered[$name]}} == "${offered[$name]}" ]] ||
      die "$settings already sets $name to another value, so the host may be in another cluster. $remedy"
  done
  [[ -z ${current[ETCD_CONFIG_FILE]:-} ]] || die "$settings sets ETCD_CONFIG_FILE, which overrides a bundle"
  for file in /etc/systemd/system/kvorum.service.d/*.conf; do
    if [[ -e $file && $file != */kvorum-deploy.conf ]] &&
      grep -qE '^ *(Environment.*ETCD_|EnvironmentFile=|ExecStart=)' "$file"; then
      die "$file configures the member by hand; move those settings to $settings"
    fi
  done
  if ! keeps_first_key; then
    die "$config/backup-keys has a key that the bundle lacks. If a backup still needs that key, add it" \
      "to the cluster's file \`keys\`, whose first line encrypts, and write new bundles." \
      "Otherwise, move the host's file away"
  fi
  if has_data && ! $keep_data; then
    die "this host has a member's data, but no installed bundle. If the data belongs to" \
      "${offered[ETCD_NAME]} of this cluster, add --keep-data. $remedy"
  fi
}

# Writes the host's next settings to $work/settings. A variable follows the bundle only while it has
# the previous bundle's value. The names of the others go to `edited`, and the changes to `changed`.
merge_settings() {
  local name old new text=$'\n' appended='' line=$'\n'
  if [[ -e $settings ]]; then text+=$(<"$settings")$line; fi
  for name in $({ cut -s -d = -f 1 "$bundle/kvorum.env" && printf '%s\n' "${!offered[@]}" "${!previous[@]}"; } |
    grep '^[A-Z]' | awk '!seen[$0]++'); do
    if [[ ${current[$name]-(unset)} == "${offered[$name]-(unset)}" ]]; then continue; fi
    old=$(print_environment_line "$name" "${previous[$name]:-}")$line new=''
    if [[ -v offered[$name] ]]; then new=$(print_environment_line "$name" "${offered[$name]}")$line; fi
    if [[ ${current[$name]-(unset)} != "${previous[$name]-(unset)}" ]]; then
      edited+=("$name")
    elif [[ ! -v current[$name] ]]; then
      changed+=("$name") appended+=$new
    elif [[ $text == *"$line$old"* ]]; then
      changed+=("$name") text=${text//"$line$old"/"$line$new"}
    else
      edited+=("$name")
    fi
  done
  if [[ -n $appended ]] && ((${#previous[@]} == 0)); then
    appended=$(head -n 1 "$bundle/kvorum.env" | sed -n '/^#/p')$line$appended
  fi
  printf '%s' "${text#"$line"}${appended:+$line}$appended" >"$work/settings"
  read_environment_file "$work/settings" systemd-254 merged 2>/dev/null || true
  for name in "${changed[@]}"; do
    [[ ${merged[$name]-(unset)} == "${offered[$name]-(unset)}" ]] ||
      die "cannot set $name in $settings; check that file for an unterminated quote"
  done
  for name in $(printf '%s\n' "${!current[@]}" | sort); do
    [[ -v offered[$name] || -v previous[$name] ]] || edited+=("$name")
  done
  backup_url=${merged[ETCD_BACKUP_URL]:-}
}

# Requires a file:// target at the first installation. Later, its outage must not delay a renewal.
check_backup_directory() {
  local path=${backup_url#file://}
  [[ $backup_url == file://* ]] || return 0
  [[ $path =~ ^[A-Za-z0-9_./-]+$ ]] ||
    die "the path in ETCD_BACKUP_URL may contain only letters, digits and _ . - /"
  [[ -d $path ]] || ((${#previous[@]} > 0)) ||
    die "$path is not a directory; mount the backup's shared volume there, writable for the user kvorum"
}

install_secrets() {
  local file source written=()
  install -d -o root -g kvorum -m 0750 "$config" "$config/tls" "$config/files"
  keep_host_keys
  for file in $(existing_files "$bundle" "${trust_files[@]}" "${member_files[@]}" backup-{keys,credentials}); do
    source=$bundle/$file
    if [[ $file == backup-keys && -e $work/all-keys ]]; then source=$work/all-keys; fi
    if cmp -s "$source" "$config/$file"; then continue; fi
    if [[ $file == backup-credentials && -e $config/$file ]] && ! cmp -s "$config/$file" "$last_bundle/$file"; then
      warn "kept $config/$file, which was edited and differs from the cluster's copy"
      continue
    fi
    # The member rereads the other files, but a server without restore points, such as 0.5.0, reads its keys once.
    if [[ $file == files/* || ($file == backup-keys && $("$server" --help 2>&1) != *backup-restore-points*) ]]; then
      touch "$restart_file"
    fi
    put_file "$source" "$config/$file" -g kvorum -m 0640
    written+=("${file#tls/}")
  done
  if ((${#written[@]} == 0)); then
    echo "The certificates are up to date."
  elif ((${#previous[@]} == 0)); then
    echo "Installed the certificates and keys in $config."
  else
    echo "Replaced in $config: ${written[*]}"
  fi
}

install_settings() {
  if ((${#changed[@]} > 0)); then
    # Only a member without data uses the list.
    if [[ ${changed[*]} != ETCD_INITIAL_CLUSTER ]] || ! has_data; then touch "$restart_file"; fi
    put_file "$work/settings" "$(realpath -m "$settings")" -m 0640
    if ((${#previous[@]} == 0)); then
      echo "Added the settings of ${offered[ETCD_NAME]} to $settings."
    else
      echo "Updated in $settings: ${changed[*]}"
    fi
  fi
  if ((${#edited[@]} > 0)); then
    echo "Kept your edits in $settings: ${edited[*]}"
    echo "They apply only to this host. The bundle's values are in $last_bundle/kvorum.env."
  fi
}

# kvorum.env comes last, because it marks the record as complete.
record_bundle() {
  local file
  install -d -m 0700 "$last_bundle"
  for file in created format history backup-{keys,credentials} kvorum.env; do
    if [[ -e $bundle/$file ]]; then put_file "$bundle/$file" "$last_bundle/$file" -m 0600; fi
  done
}

install_drop_in() {
  local directory=/etc/systemd/system/kvorum.service.d log=${merged[ETCD_AUDIT_LOG]:-} path
  cat >"$work/drop-in" <<END
# Written by kvorum-deploy, which replaces this file. Use \`systemctl edit kvorum\` for your changes.
[Service]
ExecStartPre=-+/bin/rm -f $restart_file
ExecStartPre=-+/bin/touch $started_file
# \`install --new-cluster\` lifts --cluster-exists only until the member first serves clients.
EnvironmentFile=-$new_cluster_file
ExecStartPost=-+/bin/touch $served_file
ExecStartPost=+/bin/rm -f $new_cluster_file
ExecStartPost=-+/bin/sync $config
END
  for path in "${backup_url#file://}" "${merged[ETCD_DATA_DIR]:-}" "${merged[ETCD_WAL_DIR]:-}" "${log%/*}"; do
    if [[ $path =~ ^/[A-Za-z0-9_./-]+$ && $path/ != /var/lib/kvorum/* ]]; then
      echo "ReadWritePaths=-$path" >>"$work/drop-in"
    fi
  done
  # The unit cannot create a directory outside /var/lib/kvorum.
  if [[ $log == /*/* && $log != /var/lib/kvorum/* && ! -e ${log%/*} ]]; then
    (umask 022 && install -d -o kvorum -g kvorum -m 0700 -- "${log%/*}")
  fi
  install -d -m 0755 "$directory"
  put_file "$work/drop-in" "$directory/kvorum-deploy.conf" -m 0644
  systemctl daemon-reload
}

allow_new_cluster() {
  if [[ -e $new_cluster_file ]]; then
    return
  elif has_data; then
    echo "Ignored --new-cluster, because this member has data."
  elif [[ -e $served_file ]]; then
    warn "ignored --new-cluster, because this member has had data. Check that its volume is mounted." \
      "If all members have lost their data, see docs/restore.md#recover-from-a-total-loss. To start" \
      "an empty cluster instead, delete $served_file on every host, and repeat this command"
  else
    echo ETCD_CLUSTER_EXISTS=false >"$work/new-cluster"
    touch "$restart_file"
    put_file "$work/new-cluster" "$new_cluster_file" -m 0600
  fi
}

start_member() {
  local name=${offered[ETCD_NAME]} state
  state=$(systemctl is-active kvorum) || true
  if [[ -n $backup_url ]]; then
    systemctl enable --quiet --now kvorum-drill.timer
    if ((${#previous[@]} == 0)); then echo "Enabled the daily restore drill."; fi
  fi
  # A recovery or a removal can require that a member stays stopped.
  if [[ $state != active && $state != activating ]] &&
    { [[ -e $served_file ]] || { [[ -e $started_file ]] && has_data; }; }; then
    echo "$name stays stopped until you run \`systemctl enable --now kvorum\`."
    return
  fi
  systemctl enable --quiet kvorum
  if [[ $state != active && $state != activating ]]; then
    systemctl start --no-block kvorum
    echo "Started $name."
  elif [[ ! -e $restart_file ]]; then
    echo "$name keeps running, and needs no restart."
  elif [[ $state == activating && ! -e $served_file ]] && ! has_data; then
    systemctl restart --no-block kvorum
    echo "Restarted $name, which has no data yet."
  else
    echo "$name keeps its old settings until you run \`systemctl restart kvorum\`, on one host at a time."
  fi
  if [[ $state == active ]]; then
    return
  elif [[ -e $new_cluster_file ]]; then
    echo "A new cluster forms when all its members have been installed with --new-cluster."
    echo "If that flag was a mistake, delete $new_cluster_file, and restart the member."
  elif ! has_data; then
    echo "It joins the running cluster, and waits if there is none."
  fi
}

parse_install_arguments() {
  local words
  split_options --snapshot "$@"
  set -- "${words[@]}"
  while (($# > 0)); do
    case $1 in
      --new-cluster) new_cluster=true ;;
      --keep-data) keep_data=true ;;
      --force) force=true ;;
      --snapshot) snapshot=$2 && shift ;;
      -?*) die "unknown option ${1%%=*} for install; see --help" ;;
      *)
        [[ -z $file ]] || die "install accepts only one bundle"
        file=$1
        ;;
    esac
    shift
  done
  [[ -n $file ]] || die "install requires a bundle, or - for standard input"
}

command_install() {
  local file='' snapshot='' snapshot_sum new_cluster=false keep_data=false force=false bundle=$work/bundle
  local unit server=$top/kvorum settings=/etc/default/kvorum backup_url changed=() edited=()
  local -A offered=() previous=() current=() merged=()
  parse_install_arguments "$@"
  require_systemd_host
  require_tools ip getent awk
  unit=$(find_unit)
  if [[ -n $unit ]]; then
    server=$(sed -n 's/^ExecStart=//p' "$unit") settings=$(sed -n 's/^EnvironmentFile=-\?//p' "$unit")
    [[ -x $server && $settings == /*/default/kvorum ]] || die "$unit is masked, or is not kvorum's own unit"
  else
    is_tarball || die "kvorum.service is not installed; install the package, or use the tarball's kvorum-deploy"
  fi

  unpack_bundle "$file"
  if [[ -e $settings ]]; then read_environment_file "$settings" systemd-254 current || exit 1; fi
  if [[ -e $last_bundle/kvorum.env ]]; then
    read_environment_file "$last_bundle/kvorum.env" settings previous || exit 1
  fi
  check_address
  check_identity
  if ! $force; then check_history; fi
  merge_settings
  check_data_paths
  check_snapshot
  check_backup_directory
  check_bundle "$server"

  if [[ -z $unit ]]; then
    install_programs
  elif is_tarball && ! cmp -s "$top/kvorum" "$server"; then
    echo "Kept $server, which differs from the tarball's; see docs/install.md#upgrade."
  fi
  install_secrets
  install_settings
  record_bundle
  install_drop_in
  if [[ -n $snapshot ]]; then restore_snapshot "${server%/*}/kvorumutl"; fi
  if $new_cluster; then allow_new_cluster; fi
  start_member
}

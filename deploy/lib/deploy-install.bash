# shellcheck shell=bash disable=SC2154 # kvorum-deploy sets $top and $work.
# Implements `kvorum-deploy install` and `install-programs`. All checks precede the first write.
#
# The functions share the local variables of command_install. Three arrays hold settings: `offered`
# those of the bundle, `previous` those of the last installed bundle, and `current` the host's.
#
# The settings always have --cluster-exists. For --new-cluster, a second environment file overrides
# it, and systemd deletes that file when the member reports readiness, which requires a quorum. An
# interrupted bootstrap can therefore continue, even after a reboot. A bootstrap needs the override
# on all listed members, so the first deletion protects the cluster. Both the override and the marker
# that prevents its return are in /etc, where they outlast the data and only root can write them.

readonly config=/etc/kvorum
readonly last_bundle=$config/bundle new_cluster_file=$config/new-cluster served_file=$config/has-served
# Exists from a change that needs a restart until the next start, so a repeated run still knows.
readonly restart_file=$config/needs-restart
readonly started_file=$config/has-started
readonly tls_files=(tls/{ca.pem,peer-ca.pem,crl.der,peer-crl.der} tls/{server,peer}{-key,}.pem)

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

# Copies only the known files to $bundle, so an archive cannot create links or other paths.
unpack_bundle() { # <file>
  local file name
  head -c 16M -- "$1" >"$work/bundle.tar" || die "cannot read the bundle"
  tar -tf "$work/bundle.tar" >"$work/files" 2>/dev/null || die "$1 is not a complete bundle"
  if grep -qx format "$work/files" && [[ $(tar -xOf "$work/bundle.tar" format | head -c 8) != 1 ]]; then
    die "$1 has a later format; use the kvorum-deploy that wrote it"
  fi
  mkdir -p "$bundle/tls"
  for file in kvorum.env created "${tls_files[@]}" backup-keys backup-credentials; do
    if [[ $file == backup-* ]] && ! grep -qxF "$file" "$work/files"; then continue; fi
    if ! tar -xOf "$work/bundle.tar" "$file" >"$bundle/$file" 2>/dev/null || [[ ! -s $bundle/$file ]]; then
      die "$1 is not a complete bundle: it lacks $file"
    fi
  done
  [[ $(<"$bundle/created") =~ ^[1-9][0-9]{18}$ ]] || die "$1 has no valid creation time"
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
  local name assignments=()
  for name in "${!offered[@]}"; do
    [[ $name == ETCD_* || $name == AWS_* ]] || die "the bundle has the unknown setting $name"
    assignments+=("$name=${offered[$name]/#"$config"/"$bundle"}")
  done
  check_config "the bundle" "$1" "${assignments[@]}"
}

# Debian maps a host's own name to 127.0.1.1, so a name that resolves to loopback is local too.
check_address() {
  local host=${offered[ETCD_INITIAL_ADVERTISE_PEER_URLS]#*://} address own
  host=${host%:*} host=${host#[} host=${host%]}
  own=" $(hostname -I) "
  for address in "$host" $(getent ahosts "$host" | cut -d ' ' -f 1); do
    if [[ $own == *" $address "* || $address =~ ^127\.[0-9.]+$ ]]; then return; fi
  done
  die "the bundle is for ${offered[ETCD_NAME]} at $host, which is not an address of this host"
}

has_data() {
  local data=${current[ETCD_DATA_DIR]:-/var/lib/kvorum/data} file
  for file in "${current[ETCD_WAL_DIR]:-$data/member/wal}"/*.wal "$data"/member/{STORE,snap/db}; do
    if [[ -e $file ]]; then return 0; fi
  done
  return 1
}

check_identity() {
  local name file remedy="To reuse the host, stop its member, and move $config, $settings and its data away"
  if ((${#previous[@]} > 0)); then
    [[ ${previous[ETCD_INITIAL_CLUSTER_TOKEN]} == "${offered[ETCD_INITIAL_CLUSTER_TOKEN]}" ]] ||
      die "the bundle is for another cluster than this host's. $remedy"
    [[ ${previous[ETCD_NAME]} == "${offered[ETCD_NAME]}" ]] ||
      die "the bundle is for ${offered[ETCD_NAME]}, but this host is ${previous[ETCD_NAME]}. $remedy"
    (($(<"$bundle/created") >= $(<"$last_bundle/created"))) ||
      die "the bundle is older than the installed one, and could undo a revocation; write a new one"
    return
  fi
  for name in "${!offered[@]}"; do
    [[ ${current[$name]-${offered[$name]}} == "${offered[$name]}" ]] ||
      die "$settings already sets $name to another value, so the host may be in another cluster. $remedy"
  done
  [[ -z ${current[ETCD_CONFIG_FILE]:-} ]] || die "$settings sets ETCD_CONFIG_FILE, which overrides a bundle"
  for file in /etc/systemd/system/kvorum.service.d/*.conf; do
    if [[ -e $file && $file != */kvorum-deploy.conf ]] &&
      grep -qE '^ *(Environment.*ETCD_|EnvironmentFile=|ExecStart=)' "$file"; then
      die "$file configures the member by hand; move those settings to $settings"
    fi
  done
  if [[ -e $bundle/backup-keys && -e $config/backup-keys ]] && ! may_replace backup-keys; then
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
  local -A merged=()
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

# The factor is that of docs/limits.md#sizing-rules. In a container, the cgroup's limit applies.
warn_of_small_memory() {
  local limit memory cgroup
  limit=$(mebibytes "${offered[ETCD_MEMORY_LIMIT_BYTES]}") || return 0
  memory=$(awk '/^MemTotal:/ {print int($2 / 1024)}' /proc/meminfo)
  cgroup=$(cat /sys/fs/cgroup/memory.max 2>/dev/null) || true
  if [[ $cgroup =~ ^[0-9]+$ ]] && ((cgroup >> 20 < memory)); then memory=$((cgroup >> 20)); fi
  if ((memory < limit * 5 / 4)); then
    warn "this host has $memory MiB of memory, but the limit of ${offered[ETCD_MEMORY_LIMIT_BYTES]}" \
      "requires $((limit * 5 / 4)) MiB. Use a larger host, or lower --memory-limit for all members"
  fi
}

# Returns true if the bundle may replace this file of the host. No encryption key is ever dropped.
may_replace() { # <path in the bundle>
  case $1 in
    backup-keys) ! grep -qvxFf "$bundle/$1" <(sed -E '/^[[:space:]]*(#|$)/d' "$config/$1") ;;
    backup-credentials) cmp -s "$config/$1" "$last_bundle/$1" ;;
  esac
}

install_secrets() {
  local file written=()
  install -d -o root -g kvorum -m 0750 "$config" "$config/tls"
  for file in "${tls_files[@]}" backup-keys backup-credentials; do
    if [[ ! -e $bundle/$file ]] || cmp -s "$bundle/$file" "$config/$file"; then continue; fi
    if [[ -e $config/$file ]] && ! may_replace "$file"; then
      warn "kept $config/$file, which was edited and differs from the cluster's copy"
      continue
    fi
    if [[ $file == backup-* ]]; then touch "$restart_file"; fi
    put_file "$bundle/$file" "$config/$file" -g kvorum -m 0640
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
    echo "The bundle's values are in $last_bundle/kvorum.env."
  fi
}

# kvorum.env comes last, because it marks the record as complete.
record_bundle() {
  local file
  install -d -m 0700 "$last_bundle"
  for file in created backup-credentials kvorum.env; do
    if [[ -e $bundle/$file ]]; then put_file "$bundle/$file" "$last_bundle/$file" -m 0600; fi
  done
}

install_drop_in() {
  local directory=/etc/systemd/system/kvorum.service.d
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
  if [[ $backup_url == file://* ]]; then echo "ReadWritePaths=-${backup_url#file://}" >>"$work/drop-in"; fi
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

command_install() {
  local file='' new_cluster=false keep_data=false bundle=$work/bundle argument
  local unit server=$top/kvorum settings=/etc/default/kvorum backup_url changed=() edited=()
  local -A offered=() previous=() current=()
  for argument in "$@"; do
    case $argument in
      --new-cluster) new_cluster=true ;;
      --keep-data) keep_data=true ;;
      -?*) die "unknown option ${argument%%=*} for install; see --help" ;;
      *)
        [[ -z $file ]] || die "install accepts only one bundle"
        file=$argument
        ;;
    esac
  done
  [[ -n $file ]] || die "install requires a bundle, or - for standard input"
  require_systemd_host
  require_tools hostname getent awk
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
  merge_settings
  check_backup_directory
  check_bundle "$server"
  warn_of_small_memory

  if [[ -z $unit ]]; then
    install_programs
  elif is_tarball && ! cmp -s "$top/kvorum" "$server"; then
    echo "Kept $server, which differs from the tarball's; see docs/install.md#upgrade."
  fi
  install_secrets
  install_settings
  record_bundle
  install_drop_in
  if $new_cluster; then allow_new_cluster; fi
  start_member
}

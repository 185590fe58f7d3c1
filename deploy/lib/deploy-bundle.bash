# shellcheck shell=bash disable=SC2154 # kvorum-deploy sets $work.
# Implements `kvorum-deploy bundle`. All input is checked before the cluster's directory is written.
#
# The functions share the local variables of command_bundle: `recorded` has the contents of
# cluster.env, `cluster` has the same after the options, and `addresses` maps names to addresses.

is_ipv4() { # <address>
  local byte='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
  [[ $1 =~ ^$byte\.$byte\.$byte\.$byte$ ]]
}

# Accepts only the canonical form of RFC 5952, so that equal addresses are equal strings.
is_ipv6() { # <address>
  local group='(0|[1-9a-f][0-9a-f]{0,3})' colons=${1//[^:]/}
  if [[ :$1: == *:0:0:* || :$1: == *:0::* || :$1: == *::0:* ]]; then return 1; fi
  [[ $1 =~ ^($group:){7}$group$ ]] ||
    [[ $1 =~ ^($group:)+(:$group)+$ && ${#colons} -le 6 ]]
}

is_dns_name() { # <address>
  local label='[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?'
  [[ $1 =~ ^($label\.)*$label$ && ${#1} -le 253 && ${1##*.} == *[a-z]* ]]
}

check_member() { # <name> <address>
  [[ $1 =~ ^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$ ]] ||
    die "invalid name ${1@Q}; use up to 63 letters, digits and _ . -, and start with a letter or digit"
  [[ $1 != root ]] || die "a member cannot be named root, because its certificate would name that user"
  is_ipv4 "$2" || is_ipv6 "$2" || is_dns_name "$2" ||
    die "invalid address ${2@Q} of $1; give one IP address or DNS name, without a port." \
      "Write IPv6 addresses in their shortest form"
  if [[ $2 == localhost || $2 =~ ^(fe[89ab]|ff.).: ]] ||
    { is_ipv4 "$2" && ((${2%%.*} == 0 || ${2%%.*} == 127 || ${2%%.*} >= 224)); }; then
    die "other hosts cannot reach $1 at $2; give the host's own address"
  fi
}

url_of() { # <scheme> <address> <port>
  if [[ $2 == *:* ]]; then echo "$1://[$2]:$3"; else echo "$1://$2:$3"; fi
}

member_names() { printf '%s\n' "${!addresses[@]}" | sort; }

# Locks the directory and reads cluster.env. A lost secret is never regenerated, because the running
# members would not accept its replacement.
read_cluster() {
  local file member members required=({,peer-}certs/ca/{authority.pem,index.txt})
  exec 8<"$dir"
  flock -n 8 || die "another kvorum-deploy process is using $dir; wait until it exits"
  if [[ ! -e $dir/cluster.env ]]; then
    [[ -e $dir/.unfinished || -z $(ls -A -- "$dir") ]] ||
      die "$dir is not empty and has no cluster.env; restore that file, or choose another --dir"
    return
  fi
  read_environment_file "$dir/cluster.env" settings recorded || exit 1
  [[ ${recorded[FORMAT]:-1} == 1 ]] || die "$dir/cluster.env has a later format; use a newer kvorum-deploy"
  [[ ${recorded[TOKEN]:-} =~ ^[A-Za-z0-9_.-]+$ ]] || die "$dir/cluster.env has no valid TOKEN"
  if [[ -n ${recorded[BACKUP_URL]:-} ]]; then required+=(keys); fi
  for file in "${required[@]}"; do
    [[ -s $dir/$file ]] || die "$dir/$file is missing; restore it from your copy of the directory"
  done
  IFS=, read -ra members <<<"${recorded[MEMBERS]:-}"
  for member in "${members[@]}"; do
    check_member "${member%%=*}" "${member#*=}"
    addresses[${member%%=*}]=${member#*=}
  done
}

# Applies --remove, --move and the NAME=ADDRESS arguments to `addresses`, and fills `revoked` and `added`.
change_members() {
  local member name address
  local -A given=() owners=()
  for member in "${arguments[@]}"; do
    [[ $member == *=* ]] || die "invalid member ${member@Q}; expected NAME=ADDRESS"
    name=${member%%=*} address=${member#*=}
    check_member "$name" "${address,,}"
    [[ -z ${given[$name]:-} ]] || die "the member $name is given twice"
    given[$name]=${address,,}
  done
  for name in "${removals[@]}"; do
    [[ $name =~ ^[A-Za-z0-9][A-Za-z0-9_.-]*$ && -d $dir/peer-certs/members/$name ]] ||
      die "cannot remove ${name@Q}, because $dir has no such member"
    if [[ -z ${addresses[$name]:-} ]]; then
      echo "Revoked nothing for $name, because it is already removed."
      continue
    fi
    # A repeated command must not revoke the certificates of the new host.
    [[ ${addresses[$name]} != "${given[$name]:-}" ]] ||
      die "$name already has that address. If you are repeating this command, omit --remove. To replace" \
        "the host at the same address, first run it with only --remove $name, and then with only the address"
    revoked+=("$name")
    unset 'addresses[$name]'
  done
  for member in "${moves[@]}"; do
    [[ $member == *=* ]] || die "invalid --move ${member@Q}; expected NAME=ADDRESS"
    name=${member%%=*} address=${member#*=}
    check_member "$name" "${address,,}"
    [[ -n ${addresses[$name]:-} ]] || die "cannot move $name, because $dir has no such member"
    [[ -z ${given[$name]:-} ]] || die "the member $name is given twice"
    addresses[$name]=${address,,} given[$name]=${address,,}
  done
  for name in "${!given[@]}"; do
    if [[ -z ${addresses[$name]:-} ]]; then
      added+=("$name")
      addresses[$name]=${given[$name]}
    elif [[ ${addresses[$name]} != "${given[$name]}" ]]; then
      die "$name has the address ${addresses[$name]}; to replace that host, add --remove $name." \
        "To keep the host and change its address, use --move $name=ADDRESS"
    fi
  done
  if ((${#recorded[@]} == 0 && ${#addresses[@]} < 3)); then
    die "$dir has no cluster yet, and a new one needs at least three members, such as" \
      "m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3. For an existing cluster, give its --dir"
  fi
  ((${#addresses[@]} > 1)) || die "at least two members must remain"
  cluster[MEMBERS]=''
  for name in $(member_names); do
    address=${addresses[$name]}
    [[ -z ${owners[$address]:-} ]] || die "${owners[$address]} and $name have the same address $address"
    owners[$address]=$name
    cluster[MEMBERS]+=${cluster[MEMBERS]:+,}$name=$address
  done
}

# Leaves the S3 keys, if the backup needs them, in $work/credentials. No message contains the URL,
# in case it has a password.
check_backup() {
  local url=${cluster[BACKUP_URL]} field s3='^s3://[][A-Za-z0-9._~/:=&?%+-]+$'
  if [[ $url != s3://* ]]; then
    [[ -z $url || $url =~ ^file://(/[A-Za-z0-9_][A-Za-z0-9_.-]*)+/?$ ]] ||
      die "invalid backup URL; expected s3://BUCKET/PREFIX, or file:///DIR with letters, digits and _ . -"
    [[ -z $credentials ]] || die "--backup-credentials requires an s3:// URL in --backup-url"
    return
  fi
  [[ $url =~ $s3 ]] || die "the backup URL contains a user, a space or another invalid character"
  if [[ -z $credentials ]]; then
    credentials=$dir/credentials
    [[ -e $credentials ]] || die "an s3:// URL requires --backup-credentials"
  fi
  head -c 65536 -- "$credentials" >"$work/credentials" || die "cannot read the backup's credentials"
  for field in aws_access_key_id aws_secret_access_key; do
    sed -n '/^\[default\]/,/^\[/p' "$work/credentials" | grep -Ei "^$field *= *[^[:space:]]" >/dev/null ||
      die "$credentials has no $field in its section [default]"
  done
  check_config "the backup's URL or credentials file" "$(command -v kvorum)" \
    "ETCD_BACKUP_URL=$url" "AWS_SHARED_CREDENTIALS_FILE=$work/credentials"
}

check_options() {
  local limit
  if ! limit=$(mebibytes "${cluster[MEMORY_LIMIT]}") || ((limit < 256)); then
    die "invalid memory limit ${cluster[MEMORY_LIMIT]@Q}; expected whole MiB or GiB, and at least 256MiB"
  fi
  [[ ${cluster[KUBERNETES]} =~ ^(true|false)$ ]] || die "KUBERNETES in cluster.env must be true or false"
  check_backup
}

# Updates the members' certificates of one CA. A name that returns gets a new private key.
update_certificates() { # <directory of kvorum-certs> <server or peer>
  local certs=(kvorum-certs --dir "$dir/$1") name members
  for name in "${revoked[@]}"; do "${certs[@]}" revoke "members/$name/$2"; done
  for name in "${added[@]}"; do
    if [[ -e $dir/$1/members/$name/$2.pem ]]; then
      "${certs[@]}" renew --new-key "members/$name/$2=${addresses[$name]}"
    fi
  done
  for name in "${moves[@]%%=*}"; do "${certs[@]}" renew "members/$name/$2=${addresses[$name]}"; done
  if $renew && ((${#recorded[@]} > 0)); then "${certs[@]}" renew --all; fi
  IFS=, read -ra members <<<"${cluster[MEMBERS]}"
  "${certs[@]}" init --only "$2" "${members[@]}"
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
  if [[ -n ${cluster[BACKUP_URL]} && ! -e $dir/keys ]]; then
    openssl rand -hex 32 >"$work/keys"
    put_file "$work/keys" "$dir/keys" -m 0600
  fi
  if [[ -e $work/credentials ]]; then put_file "$work/credentials" "$dir/credentials" -m 0600; fi
  if [[ -z ${cluster[TOKEN]} ]]; then cluster[TOKEN]=kvorum-$(openssl rand -hex 8); fi
  {
    echo "# The input of \`kvorum-deploy bundle\`. Never change the token."
    print_environment_line FORMAT 1
    for name in TOKEN MEMBERS MEMORY_LIMIT BACKUP_URL KUBERNETES; do
      print_environment_line "$name" "${cluster[$name]}"
    done
  } >"$work/cluster.env"
  put_file "$work/cluster.env" "$dir/cluster.env" -m 0600
  rm -f -- "$dir/.unfinished"
}

print_assignments() { # <NAME=value>...
  local assignment
  for assignment in "$@"; do print_environment_line "${assignment%%=*}" "${assignment#*=}"; done
}

print_member_settings() { # <name>
  local address=${addresses[$1]} bind=${addresses[$1]} loopback=,https://127.0.0.1:2379 name list=''
  local tls=/etc/kvorum/tls
  # A listen URL cannot have a DNS name.
  if is_dns_name "$address"; then bind=0.0.0.0 loopback=''; fi
  for name in $(member_names); do list+=,$name=$(url_of https "${addresses[$name]}" 2380); done
  echo "# ---- From kvorum-deploy, which keeps the values that you change; see docs/production.md ----"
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

write_bundle() { # <name>
  local bundle=$work/bundles/$1 peer=$dir/peer-certs/members/$1 created last
  mkdir -p "$bundle/tls"
  print_member_settings "$1" >"$bundle/kvorum.env"
  # A host refuses an older bundle, so the times must increase even if the clock is set back.
  created=$(date +%s%N) last=$(tar -xOf "$dir/bundles/$1.tar" created 2>/dev/null) || true
  if [[ $last =~ ^[1-9][0-9]{18}$ ]] && ((last >= created)); then created=$((last + 1)); fi
  echo "$created" >"$bundle/created"
  echo 1 >"$bundle/format"
  cp -- "$dir/certs/members/$1"/{ca.pem,crl.der,server.pem,server-key.pem} \
    "$peer"/{peer.pem,peer-key.pem} "$bundle/tls/"
  cp -- "$peer/ca.pem" "$bundle/tls/peer-ca.pem"
  cp -- "$peer/crl.der" "$bundle/tls/peer-crl.der"
  if [[ -n ${cluster[BACKUP_URL]} ]]; then cp -- "$dir/keys" "$bundle/backup-keys"; fi
  if [[ -e $work/credentials ]]; then cp "$work/credentials" "$bundle/backup-credentials"; fi
  (cd "$bundle" && tar -c --owner=0 --group=0 --numeric-owner -- *) >"$work/bundle.tar"
  put_file "$work/bundle.tar" "$dir/bundles/$1.tar" -m 0600
  echo "Wrote $dir/bundles/$1.tar for ${addresses[$1]}."
}

write_admin_settings() {
  local name endpoints='' client
  client=$(realpath -- "$dir")/certs/clients/root
  for name in $(member_names); do endpoints+=,$(url_of https "${addresses[$name]}" 2379); done
  print_assignments "ETCDCTL_ENDPOINTS=${endpoints#,}" "ETCDCTL_CACERT=$client/ca.pem" \
    "ETCDCTL_CERT=$client/client.pem" "ETCDCTL_KEY=$client/client-key.pem" |
    sed 's/^/export /' >"$work/admin.env"
  put_file "$work/admin.env" "$dir/admin.env" -m 0600
  echo "Wrote $dir/admin.env for kvorumctl and etcdctl."
}

parse_bundle_arguments() {
  while (($# > 0)); do
    case $1 in
      --kubernetes) options[KUBERNETES]=true ;;
      --renew) renew=true ;;
      --dir=* | --backup-url=* | --backup-credentials=* | --memory-limit=* | --remove=* | --move=*)
        set -- "${1%%=*}" "${1#*=}" "${@:2}"
        continue
        ;;
      --dir | --backup-url | --backup-credentials | --memory-limit | --remove | --move)
        [[ -n ${2:-} && $2 != --* ]] || die "$1 requires a value"
        case $1 in
          --dir) dir=$2 ;;
          --backup-url) options[BACKUP_URL]=$2 ;;
          --backup-credentials) credentials=$2 ;;
          --memory-limit) options[MEMORY_LIMIT]=$2 ;;
          --remove) removals+=("$2") ;;
          --move) moves+=("$2") ;;
        esac
        shift
        ;;
      -*) die "unknown option ${1%%=*} for bundle; see --help" ;;
      *) arguments+=("$1") ;;
    esac
    shift
  done
  [[ $dir != *[[:cntrl:]]* ]] || die "--dir contains a control character"
}

command_bundle() {
  local dir=cluster credentials='' renew=false name arguments=() removals=() moves=() revoked=() added=()
  local -A options=() recorded=() addresses=()
  local -A cluster=([TOKEN]='' [MEMORY_LIMIT]=3GiB [BACKUP_URL]='' [KUBERNETES]=false)
  parse_bundle_arguments "$@"
  require_tools kvorum kvorum-certs openssl flock tar cmp find awk
  local exists=false
  if [[ -e $dir ]]; then
    exists=true
    read_cluster
  fi
  for name in "${!recorded[@]}"; do cluster[$name]=${recorded[$name]}; done
  for name in "${!options[@]}"; do cluster[$name]=${options[$name]}; done
  change_members
  check_options

  if ! $exists; then
    mkdir -- "$dir"
    read_cluster
  fi
  if ((${#recorded[@]} == 0)); then touch -- "$dir/.unfinished"; fi
  write_certificates
  write_cluster
  mkdir -p -- "$dir/bundles"
  for name in "${removals[@]}"; do rm -f -- "$dir/bundles/$name.tar"; done
  for name in $(member_names); do write_bundle "$name"; done
  write_admin_settings
  if [[ -z ${cluster[BACKUP_URL]} ]]; then warn "the cluster has no backup; add --backup-url"; fi
  if ((${#revoked[@]} > 0)); then
    echo "A revocation takes effect when every host has its new bundle."
    [[ -z ${cluster[BACKUP_URL]} ]] ||
      warn "a removed host still has the backup's keys. Erase it, or see docs/backup.md#encryption"
  fi
  echo "Keep a secret copy of the directory $dir on a host that is not a member."
}

# shellcheck shell=bash disable=SC2154,SC2153,SC2004 # The associative arrays are those of command_bundle.
# The members of `kvorum-deploy bundle`. `addresses` maps their names to their addresses, and `names`
# lists them in the order of their addition.

url_of() { # <scheme> <address> <port>
  if [[ $2 == *:* ]]; then echo "$1://[$2]:$3"; else echo "$1://$2:$3"; fi
}

# Returns true if the server accepts a listen URL for each address. It accepts only IP addresses, and
# none of them twice in any spelling.
can_listen_on() { # <address>...
  local address urls=''
  for address in "$@"; do urls+=,$(url_of http "$address" 2380); done
  ask_server "$(command -v kvorum)" "ETCD_LISTEN_PEER_URLS=${urls#,}" >/dev/null
}

is_dns_name() { [[ $1 != *:* && ${1##*.} == *[a-z]* ]]; } # <address that check_member has accepted>

# Only IPv6 addresses have several spellings.
is_same_address() { [[ $1 == "$2" ]] || { [[ $1 == *:* && $2 == *:* ]] && ! can_listen_on "$1" "$2"; }; }

# The characters of an address must be safe in a certificate, a URL and a shell's word.
check_member() { # <name> <address>
  [[ $1 =~ ^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$ ]] ||
    die "invalid name ${1@Q}; use up to 63 letters, digits and _ . -, and start with a letter or digit"
  [[ $1 != root ]] || die "a member cannot be named root, because its certificate would name that user"
  if [[ ! $2 =~ ^[a-z0-9:]([a-z0-9.:-]{0,251}[a-z0-9:])?$ || $2 == *..* ]] ||
    ! { is_dns_name "$2" || can_listen_on "$2"; }; then
    die "invalid address ${2@Q} of $1; give one IP address or DNS name, without a port or brackets"
  fi
  if [[ $2 == localhost || $2 =~ ^(fe[89ab]|ff.).: ]] || is_same_address "$2" ::1 ||
    { ! is_dns_name "$2" && [[ $2 =~ ^(0|127|22[4-9]|2[3-5].)\. ]]; }; then
    die "other hosts cannot reach $1 at $2; give the host's own address"
  fi
}

member_names() { printf '%s\n' "${!addresses[@]}" | sort; }

read_members() { # <NAME=ADDRESS,...>
  local member members
  IFS=, read -ra members <<<"$1"
  for member in "${members[@]}"; do
    check_member "${member%%=*}" "${member#*=}"
    names+=("${member%%=*}")
    addresses[${member%%=*}]=${member#*=}
  done
}

# Sets MEMBERS. New members come last, so that a loop reaches them only after the running hosts have
# accepted their bundles. A new host cannot tell whether its bundle is outdated.
record_members() {
  local name other listed=()
  cluster[MEMBERS]=''
  for name in "${names[@]}" "${added[@]}"; do
    if [[ -z ${addresses[$name]:-} ]]; then continue; fi
    for other in "${listed[@]}"; do
      ! is_same_address "${addresses[$other]}" "${addresses[$name]}" ||
        die "$other and $name have the same address ${addresses[$name]}"
    done
    listed+=("$name")
    cluster[MEMBERS]+=${cluster[MEMBERS]:+,}$name=${addresses[$name]}
  done
}

# Applies --remove, --move and the NAME=ADDRESS arguments to `addresses`, and fills `revoked` and `added`.
change_members() {
  local member name address index
  local -A given=()
  for member in "${arguments[@]}"; do
    [[ $member == *=* ]] || die "invalid member ${member@Q}; expected NAME=ADDRESS"
    name=${member%%=*} address=${member#*=}
    check_member "$name" "${address,,}"
    [[ -z ${given[$name]:-} ]] || die "the member $name is given twice"
    given[$name]=${address,,}
  done
  for name in "${removals[@]}"; do
    [[ $name =~ ^[A-Za-z0-9][A-Za-z0-9_.-]*$ && (-v addresses[$name] || -d $dir/peer-certs/members/$name) ]] ||
      die "cannot remove ${name@Q}, because $dir has no such member"
    if [[ -z ${addresses[$name]:-} ]]; then
      echo "Revoked nothing for $name, because it is already removed."
      continue
    fi
    # A repeated command must not revoke the certificates of the new host.
    ! is_same_address "${addresses[$name]}" "${given[$name]:-}" ||
      die "$name already has that address. If you are repeating this command, omit --remove. To replace" \
        "the host at the same address, first run it with only --remove $name, and then with only the address"
    revoked+=("$name")
    unset 'addresses[$name]'
    for index in "${!names[@]}"; do
      if [[ ${names[index]} == "$name" ]]; then unset 'names[index]'; fi
    done
  done
  for member in "${moves[@]}"; do
    [[ $member == *=* ]] || die "invalid --move ${member@Q}; expected NAME=ADDRESS"
    name=${member%%=*} address=${member#*=}
    check_member "$name" "${address,,}"
    [[ -n ${addresses[$name]:-} ]] || die "cannot move $name, because $dir has no such member"
    [[ -z ${given[$name]:-} ]] || die "the member $name is given twice"
    addresses[$name]=${address,,} given[$name]=${address,,}
  done
  for name in "${arguments[@]%%=*}"; do
    if [[ -z ${addresses[$name]:-} ]]; then
      added+=("$name")
      addresses[$name]=${given[$name]}
    elif ! is_same_address "${addresses[$name]}" "${given[$name]}"; then
      die "$name has the address ${addresses[$name]}; to replace that host, add --remove $name." \
        "To keep the host and change its address, use --move $name=ADDRESS"
    fi
  done
  if ((${#recorded[@]} == 0 && ${#addresses[@]} < 3)); then
    die "$dir has no cluster yet, and a new one needs at least three members, such as" \
      "m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3. For an existing cluster, give its --dir"
  fi
  ((${#addresses[@]} > 1)) || die "at least two members must remain"
  record_members
}

# shellcheck shell=bash disable=SC2154,SC2034 # The variables are those of command_bundle and command_install.
# The backup's encryption keys.
#
# The cluster's file `keys` is an ordinary key file. Hosts get only its active keys, of which the first
# encrypts. The spare keys after the marker become active one at a time. A removed host therefore
# cannot read later backups, while an old copy of the file still can.

readonly spare_marker='# Spare keys'
readonly spare_key_count=1000

# Prints the keys of a file or of standard input, without comments, whitespace or a byte order mark.
bare_keys() { sed -E -e '1s/^\xef\xbb\xbf//' -e 's/#.*|[[:space:]]//g' -e '/^$/d' -- "$@"; }

active_keys() { sed "/^$spare_marker/,\$d" -- "$1"; } # <file>

spare_keys() { sed -n "/^$spare_marker/,\$p" -- "$1" | bare_keys; } # <file>

# Prints the keys of standard input that a file does not have.
keys_not_in() { # <file>
  bare_keys | awk -v known="$1" 'BEGIN { while ((getline key <known) > 0) seen[key] } !($0 in seen)'
}

print_key_file() { # <file of active keys> <file of spare keys>
  awk 1 <"$1"
  echo "$spare_marker for later rotations. Never copy the rest of this file to a member's host."
  cat -- "$2"
}

# Prints how many spare keys must become active, so that the key with this ID is.
spare_keys_up_to() { # <ID>
  local position active
  position=$(kvorumutl backup key-ids --key-file "$dir/keys" | grep -nxF -- "$1" | sed -n '1s/:.*//p') ||
    die "$dir/keys has no key with the ID ${1@Q}"
  active=$(bare_keys "$work/active" | wc -l)
  echo $((position > active ? position - active : 0))
}

# Writes the next version of the file `keys` to $work/keys, if it changes.
plan_keys() {
  local count=0 warnings
  [[ -n ${cluster[BACKUP_URL]} ]] || return 0
  touch "$work/active" "$work/spare"
  if [[ -e $dir/keys ]]; then
    warnings=$(ask_server "$(command -v kvorum)" ETCD_BACKUP_URL=file:///backup "ETCD_BACKUP_KEY_FILE=$dir/keys") ||
      die "$warnings"
    [[ ${recorded[FORMAT]:-1} == 1 || -z ${recorded[BACKUP_URL]:-} ]] || grep -q "^$spare_marker" "$dir/keys" ||
      die "$dir/keys lacks the line '$spare_marker', so the hosts would get all keys. Put that line after" \
        "the keys that the hosts have in $config/backup-keys"
    active_keys "$dir/keys" >"$work/active"
    spare_keys "$dir/keys" >"$work/spare"
  fi
  if [[ -n ${options[NEW_BACKUP_KEY]:-} ]]; then count=$(spare_keys_up_to "${options[NEW_BACKUP_KEY]}"); fi
  if [[ -v options[NEW_BACKUP_KEY] || ${#revoked[@]} -gt 0 || -z $(bare_keys "$work/active") ]]; then
    count=$((count + 1))
  fi
  if (($(wc -l <"$work/spare") <= count)); then
    openssl rand -hex $((32 * spare_key_count)) | fold -w 64 >>"$work/spare"
    has_new_spare_keys=true
  elif ((count == 0)); then
    return
  fi
  {
    # The time tells the history apart from that of another copy, which has activated the same key.
    head -n "$count" "$work/spare" | tac | sed "s/\$/ # activated at $(date -u +%FT%T.%NZ)/"
    sed '1s/^\xef\xbb\xbf//' "$work/active"
  } >"$work/next-active"
  tail -n "+$((count + 1))" "$work/spare" >"$work/next-spare"
  print_key_file "$work/next-active" "$work/next-spare" >"$work/keys"
}

write_keys() {
  [[ -e $work/keys ]] || return 0
  if $has_new_spare_keys && ((${#recorded[@]} > 0)); then
    warn "$dir/keys gets new keys, without which older copies of the directory cannot restore later" \
      "backups. Make a new copy now"
  fi
  put_file "$work/keys" "$dir/keys" -m 0600
}

# ---- On a host ----

# Returns false if the host encrypts with a key that the bundle lacks.
keeps_first_key() {
  [[ -e $bundle/backup-keys && -e $config/backup-keys ]] || return 0
  bare_keys "$bundle/backup-keys" >"$work/offered-keys"
  [[ -z $(bare_keys "$config/backup-keys" | sed -n 1p | keys_not_in "$work/offered-keys") ]]
}

# Writes the bundle's keys and the host's other keys to $work/all-keys, if there are any, because an
# object may still need them.
keep_host_keys() {
  [[ -e $bundle/backup-keys && -e $config/backup-keys ]] || return 0
  bare_keys "$bundle/backup-keys" >"$work/offered-keys"
  keys_not_in "$work/offered-keys" <"$config/backup-keys" >"$work/host-keys"
  [[ -s $work/host-keys ]] || return 0
  warn "kept the keys in $config/backup-keys that the cluster's file \`keys\` lacks; add them there," \
    "above the spare keys"
  awk 1 "$bundle/backup-keys" | cat - "$work/host-keys" >"$work/all-keys"
}

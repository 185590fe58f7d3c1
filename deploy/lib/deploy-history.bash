# shellcheck shell=bash disable=SC2154,SC2034,SC2004,SC2030,SC2031 # The variables are those of command_bundle and command_install.
# Keeps an outdated copy of the cluster's directory from undoing a change.
#
# The directory records each version of each file that it has put into a bundle, as a line of
# sha256sum, and every bundle carries that history. A host replaces a file only if the history has
# the installed version. Otherwise another copy of the directory has changed the file, for example by
# a revocation, and this copy does not know it. A creation time cannot show that, because an old copy
# writes new bundles.
#
# Each CA's directory has the lines of its own files, so restoring only that one is detected too.
# The line `since TIME` covers the bundles up to that creation time, which format 1 did not record.

readonly history_files=({,certs/ca/,peer-certs/ca/}history)

print_versions() { # <directory of a bundle> <path>...
  (cd -- "$1" && sha256sum -- "${@:2}")
}

print_history() {
  local file
  for file in "${history_files[@]}"; do
    if [[ -e $dir/$file ]]; then cat -- "$dir/$file"; fi
  done
}

# Adds the lines on standard input to the directory's history, unless it has them.
record_versions() {
  local file
  awk -v to="$work/new-" '{ print >(to ($2 ~ /^tls\/peer/ ? "peer-certsca" : $2 ~ /^tls\// ? "certsca" : "") "history") }'
  for file in "${history_files[@]}"; do
    [[ -e $work/new-${file//\//} ]] || continue
    { cat -- "$dir/$file" 2>/dev/null || true; cat "$work/new-${file//\//}"; } | awk '!seen[$0]++' >"$work/history"
    rm "$work/new-${file//\//}"
    cmp -s "$work/history" "$dir/$file" || put_file "$work/history" "$dir/$file" -m 0600
  done
}

add_to_history() { # <directory of a bundle>
  local files
  mapfile -t files < <(existing_files "$1" kvorum.env backup-{keys,credentials} "${trust_files[@]}" "${member_files[@]}")
  print_versions "$1" "${files[@]}" | record_versions
}

# Records the bundles that the directory would give without this run's options.
add_recorded_state_to_history() (
  local name names=()
  local -A addresses=() shared=()
  for name in "${!recorded[@]}"; do cluster[$name]=${recorded[$name]}; done
  read_members "${recorded[MEMBERS]}"
  work=$(mktemp -d -p "$work")
  if [[ -e $dir/credentials ]]; then cp -- "$dir/credentials" "$work/credentials"; fi
  for name in "${names[@]}"; do
    [[ -e $dir/certs/members/$name/server.pem && -e $dir/peer-certs/members/$name/peer.pem ]] || continue
    stage_bundle "$name"
    add_to_history "$work/bundles/$name"
  done
)

# A directory of format 1 knows only its last bundles. If those were deleted, its own files stand in.
start_history_from_bundles() {
  local file
  compgen -G "$(printf %q "$dir")/bundles/*.tar" >/dev/null || add_recorded_state_to_history
  for file in "$dir"/bundles/*.tar; do
    [[ -e $file ]] || continue
    rm -rf "$work/last"
    open_archive "$file" "a complete bundle; delete it" ''
    extract_optional "$work/last" created kvorum.env backup-{keys,credentials} "${trust_files[@]}" "${member_files[@]}"
    add_to_history "$work/last"
    echo "since $(<"$work/last/created")" | record_versions
  done
}

revoked_serials() { openssl crl -inform DER -noout -text | sed -n 's/^ *Serial Number: //p' | sort; }

# Detects a single file that was restored from an older copy, and so is older than the history.
check_against_last_bundles() {
  local last port crl
  for last in "$dir"/bundles/*.tar; do
    [[ -e $last ]] || continue
    for port in '' peer-; do
      crl=$(tar -xOf "$last" "tls/${port}crl.der" | revoked_serials) || die "$last is damaged; delete it"
      [[ -z $({
        comm -23 - <(revoked_serials <"$dir/${port}certs/ca/crl.der") <<<"$crl"
        comm -23 - <(awk -F '\t' '$1 == "R" {print $4}' "$dir/${port}certs/ca/index.txt" | sort) <<<"$crl"
      }) ]] || die "$dir/${port}certs/ca lacks a revocation that the last bundles have; $lost_file_remedy"
    done
    if tar -xOf "$last" backup-keys >"$work/last-keys" 2>/dev/null && [[ -e $dir/keys ]]; then
      active_keys "$dir/keys" | bare_keys >"$work/known-keys"
      [[ -z $(bare_keys "$work/last-keys" | sed -n 1p | keys_not_in "$work/known-keys") ]] ||
        die "the active keys in $dir/keys lack the one that the last bundles encrypt with; $lost_file_remedy"
    fi
  done
}

# Members and clients would reject certificates from a CA that they have not received.
check_new_cas_are_bundled() {
  local port
  [[ ${recorded[FORMAT]:-} == 2 ]] || return 0
  for port in certs peer-certs; do
    if (($(grep -c 'BEGIN CERTIFICATE' "$dir/$port/ca/trusted.pem") > 1)) &&
      ! grep -qs "^$(sha256sum <"$dir/$port/ca/trusted.pem" | cut -d ' ' -f 1) " "$dir/$port/ca/history"; then
      die "no host has the new CA in $dir/$port yet. First write and install the bundles without --renew," \
        "and give the clients their ca.pem"
    fi
  done
}

# ---- On a host ----

is_in_history() { # <directory> <path>
  grep -qsxF -- "$(print_versions "$1" "$2")" "$bundle/history"
}

# Prints the files that the bundle would replace although it does not know their installed versions.
# Those that the host's owner may edit are compared as the last bundle had them.
replaced_unknown_files() { # <path>...
  local file installed
  for file in "$@"; do
    installed=$config
    if [[ $file == kvorum.env || $file == backup-* ]]; then installed=$last_bundle; fi
    if [[ -e $installed/$file && -e $bundle/$file ]] && ! cmp -s "$installed/$file" "$bundle/$file" &&
      ! is_in_history "$installed" "$file"; then
      echo "$file"
    fi
  done
}

# Returns true if only the creation times can judge the bundle, because the host has no history yet.
predates_history() {
  local since
  if [[ -e $last_bundle/history ]]; then return 1; fi
  if [[ ! -e $bundle/history ]]; then return 0; fi
  since=$(sed -n 's/^since //p' "$bundle/history" | sort | tail -n 1)
  [[ $since =~ $creation_time ]] && (($(<"$last_bundle/created") <= since))
}

describe_undone() { # <path>
  case $1 in
    *crl.der) echo "a revocation" ;;
    *ca.pem) echo "a CA rotation" ;;
    *-key.pem | backup-*) echo "a key change" ;;
    tls/*) echo "a renewal" ;;
    kvorum.env) echo "a change of the members or settings" ;;
    *) echo "a change" ;;
  esac
}

# Refuses a bundle from a copy of the directory that has missed a change on this host.
check_history() {
  local file files undone=''
  if ((${#previous[@]} == 0)); then return; fi
  (($(<"$bundle/created") >= $(<"$last_bundle/created"))) ||
    die "the bundle is older than the installed one, and could undo a revocation; write a new one"
  if ! predates_history; then
    mapfile -t files < <(existing_files "$bundle" "${trust_files[@]}" backup-{keys,credentials} kvorum.env)
    # A copy cannot revoke the certificates of a renewal that it has missed. A recovered directory has
    # not seen those that the host has kept either, but it retires their CAs.
    grep -qsx 2 "$last_bundle/format" || files+=("${member_files[@]}")
    for file in $(replaced_unknown_files "${files[@]}"); do undone+=", $(describe_undone "$file") ($file)"; done
  fi
  keeps_first_key || [[ $undone == *backup-keys* ]] || undone+=", a key change (backup-keys)"
  [[ -z $undone ]] ||
    die "the bundle would undo ${undone#, }. It comes from an outdated copy of the cluster's directory, so" \
      "use the newest copy, or see $recovery_page. If you have instead changed these files by hand, and the" \
      "directory has the same changes, add --force"
}

# shellcheck shell=bash
# Lets kvorum.service use the files of an etcd member that stay where they are: directories on other
# volumes, certificates, keys and log files. Sourced by take-over-etcd, which defines `say` and
# `$retry`. The plan_ functions change nothing.

declare -A paths_to_own=()   # Owned by the user etcd, whose place kvorum takes.
declare -A groups_to_join=() # Groups through which etcd's user has access.

is_at_or_under() { # <path> <directory>
  [[ $1/ == "$2"/* ]]
}

# Prints a value that is equal for two directories if a rename between them is possible.
mount_of() { # <directory>
  stat --dereference --format=%d -- "$1"
  findmnt --noheadings --first-only --output TARGET --target "$1" || true
}

# Plans one permission on one file or directory, or exits if it cannot be passed on from etcd.
plan_permission() { # <etcd's user> <r, w or x> <path>
  local owner group mode
  [[ -f $3 || -d $3 ]] || return 0
  # The descriptor bypasses the parent directories, which may not be accessible yet.
  if setpriv --reuid=kvorum --regid=kvorum --init-groups test "-$2" /proc/self/fd/3 3<"$3"; then
    return
  fi
  read -r owner group mode < <(stat --dereference --format='%U %G %A' -- "$3")
  mode=${mode//s/x}
  # Other users than etcd may run other services too, so they keep their files.
  if [[ $owner == etcd && ${mode:1:3} == *$2* ]]; then
    paths_to_own[$(realpath -- "$3")]=1
  elif [[ $group != root && ${mode:4:3} == *$2* &&
    " $(id --groups --name -- "$1" 2>/dev/null) " == *" $group "* ]]; then
    groups_to_join[$group]=1
  else
    say "The etcd member was not migrated, because the user kvorum lacks the permission '$2' on $3.
Grant it, then run:
  ${retry:?}" >&2
    exit 3
  fi
}

# Plans the permission to search every directory above the path, and above the target of a link.
plan_parents() { # <etcd's user> <absolute path>
  local path
  for path in "$2" "$(realpath -m -- "$2")"; do
    while path=${path%/*} && [[ -n $path ]]; do plan_permission "$1" x "$path"; done
  done
}

grant_permissions() {
  local path group
  for path in "${!paths_to_own[@]}"; do
    chown --no-dereference --from=etcd kvorum -- "$path"
    say "the user kvorum now owns $path in place of the user etcd"
  done
  for group in "${!groups_to_join[@]}"; do
    usermod --append --groups "$group" kvorum
    say "added the user kvorum to the group $group"
  done
}

# Debian's etcd-server deletes /var/lib/etcd when it is purged, which `apt purge ~c` may do years
# later. dpkg has no way to prevent a purge, so this removes the command from the package's script.
protect_from_purge() { # <path>...
  local path script
  script=$(dpkg-query --control-path etcd-server postrm 2>/dev/null) || return 0
  [[ -n $script ]] || return 0
  for path in "$@"; do
    is_at_or_under "$path" /var/lib/etcd || continue
    sed -i -E 's,^([[:space:]]*)rm -rf /var/lib/etcd/?( \|\| true)?$,\1: # kvorum uses that directory.,' \
      "$script"
    if grep -q '^[^#]*/var/lib/etcd' "$script"; then
      say "WARNING: do not purge the package etcd-server, because that may delete $path" >&2
    fi
    return
  done
}

# Prints the settings that kvorum.service needs for the paths, if any.
print_drop_in() { # <array of writable directories> <array of all paths> <working directory or ''>
  local -n writable_paths=$1 all_paths=$2
  local path quote='s/[\\"]/\\&/g; s/%/%%/g'
  if ((${#writable_paths[@]} > 0)); then
    echo '[Unit]'
    printf '%s\n' "${writable_paths[@]}" | sed "$quote"'; s/.*/RequiresMountsFor="&"/'
    echo '[Service]'
    printf '%s\n' "${writable_paths[@]}" | sed "$quote"'; s/.*/ReadWritePaths="&"/'
  fi
  for path in "${all_paths[@]}"; do
    if is_at_or_under "$path" /home || is_at_or_under "$path" /root; then
      printf '[Service]\nProtectHome=read-only\n'
      break
    fi
  done
  if [[ -n $3 ]]; then printf '[Service]\nWorkingDirectory=%s\n' "${3//%/%%}"; fi
}

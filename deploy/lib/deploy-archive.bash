# shellcheck shell=bash disable=SC2154,SC2034 # kvorum-deploy sets $work, and other files use the constants.
# The files of a bundle, which a host has under the same names in /etc/kvorum.
#
# A bundle of format 1 has all TLS files. Its history and files/ are optional, so an older program on a
# host can install it. Format 2 lacks the member's certificates and keys, and the host keeps its own.

readonly config=/etc/kvorum
readonly trust_files=(tls/{ca.pem,peer-ca.pem,crl.der,peer-crl.der})
readonly member_files=(tls/{server,peer}{-key,}.pem)
readonly shared_file_name='[A-Za-z0-9_][A-Za-z0-9_.-]*' creation_time='^[1-9][0-9]{18}$'
readonly recovery_page=docs/production.md#replace-a-lost-or-outdated-directory

# Reads a tar file, or standard input for "-". The functions below copy only known files from it, so
# an archive cannot create links or other paths.
open_archive() { # <file> <description for errors> <prefix of its paths>
  archive_error="$1 is not $2" archive_prefix=$3
  head -c 16M -- "$1" >"$work/archive.tar" || die "cannot read $1"
  tar -tf "$work/archive.tar" >"$work/listing" 2>/dev/null || die "$archive_error"
}

archive_has() { grep -qxF -- "$archive_prefix$1" "$work/listing"; } # <path>

extract() { # <directory> <path>...
  local file
  for file in "${@:2}"; do
    mkdir -p "$(dirname "$1/$file")"
    if ! tar -xOf "$work/archive.tar" "$archive_prefix$file" >"$1/$file" 2>/dev/null || [[ ! -s $1/$file ]]; then
      die "$archive_error: it lacks $file"
    fi
  done
}

# Extracts those of the paths that the archive has, and the contents of files/.
extract_optional() { # <directory> <path>...
  local file
  for file in "${@:2}" $(sed -En "s,^${archive_prefix//./\\.}(files/$shared_file_name)\$,\\1,p" "$work/listing"); do
    if archive_has "$file"; then extract "$1" "$file"; fi
  done
}

# Prints the paths of the given files, and of those in files/, that exist in a bundle's directory.
existing_files() { # <directory> <path>...
  local file
  for file in "${@:2}"; do
    if [[ -e $1/$file ]]; then echo "$file"; fi
  done
  for file in "$1"/files/*; do
    if [[ -f $file ]]; then echo "files/${file##*/}"; fi
  done
}

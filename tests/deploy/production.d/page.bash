# shellcheck shell=bash disable=SC2154 # tests/deploy/production sets $work and $page.
# Runs the commands of the manual's pages, which $page holds. Only the S3 endpoint is replaced.

# Prints a code block of the page, counted from 1 in its section, without samples of output.
block() { # <heading> <number>
  awk -v heading="## $1" -v wanted="$2" '
    /^```/ { inside = !inside; keep = inside && section && $0 != "```text" && ++count == wanted; next }
    /^## / && !inside { section = $0 == heading }
    keep { print; found = 1 }
    END { exit !found }' "$page" | sed 's|https://s3.example.com|http://10.0.0.9:9000|'
}

# Runs a block in this shell, and sets $block_status. A sed script makes the changes that the page
# tells its reader to make. Never call this as a condition, where Bash ignores the block's `set -e`.
try_block() { # <heading> <number> [<sed script>]
  local commands edited
  commands=$(block "$1" "$2") || die "$page has no block $2 under '$1'"
  edited=$(sed "${3:-}" <<<"$commands")
  [[ -z ${3:-} || $edited != "$commands" ]] || die "'$3' does not change block $2 of '$1'"
  set +e
  eval "$edited"
  block_status=$?
  set -e
}

run_block() { # <heading> <number> [<sed script>]
  try_block "$@"
  ((block_status == 0)) || die "block $2 of '$1' failed"
}

expect_block_fails() { # <heading> <number> <text of the error>
  try_block "$1" "$2" >"$work/block.log" 2>&1
  cat "$work/block.log"
  ((block_status != 0)) || die "block $2 of '$1' succeeded"
  grep -qF -- "$3" "$work/block.log" || die "block $2 of '$1' did not fail with '$3'"
}

# Puts a tarball into the current directory in place of the former one, and unpacks it.
unpack_release() { # <tarball>
  rm -rf kvorum kvorum-v*.tar.gz
  cp "$1" .
  sha256sum kvorum-v*.tar.gz >SHA256SUMS
  run_block '1. Write the bundles' 1
  hash -r
}

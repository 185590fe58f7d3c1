# Says once more, in short, what each failed test of a log had to say: ctest with --output-on-failure,
# and go test -v. A test that began and has no end counts as one, too: the process ended, or hung.

BEGIN { first = 16; last = 16 } # lines shown of a test that said more

function begin(test) { name = test; lines[name] = 0 }

function fail(test) { if (!(test in failed)) order[++count] = test; failed[test] = 1 }

function ended_early() { if (open != "") fail(open); open = "" }

/^=== (RUN|CONT|NAME|PAUSE) / { name = $3; next }
/^ *--- FAIL: / { fail($3); next }
/^ *--- (PASS|SKIP): / { next }
/^panic: / { name = "panic"; fail(name) }

/^\[ RUN      \] / { begin($4); open = name; next }
/^\[       OK \] |^\[  SKIPPED \] / { open = name = ""; next }
/^\[  FAILED  \] .* ms\)$/ { fail(open); open = name = ""; next }
/Test +#[0-9]+: / { ended_early(); name = ""; next }

name != "" { said[name, ++lines[name]] = substr($0, 1, 300) }

END {
  ended_early()
  for (i = 1; i <= count; i++) {
    test = order[i]
    n = lines[test]
    if (n == 0) continue # one that only has parts, of which one failed
    print "---- failed: " test
    for (line = 1; line <= n; line++) {
      if (n <= first + last || line <= first || line > n - last) print said[test, line]
      else if (line == first + 1) print "[" n - first - last " lines left out]"
    }
  }
  # The names come last, so that they survive when only the end of the output is kept.
  for (i = 1; i <= count; i++) print "--- FAIL: " order[i]
}

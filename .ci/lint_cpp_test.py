"""Tests lint_cpp.py, in part with the real clang-tidy on a small repository."""

import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import lint_cpp

SCRIPT = Path(lint_cpp.__file__).resolve()
CONFIG = (SCRIPT.parent.parent / ".clang-tidy").read_text()


def fingerprint(text: str) -> str:
    return lint_cpp.fingerprint(text, CONFIG)


class FingerprintTest(unittest.TestCase):
    def test_ignores_layout_comments_includes_and_strings(self) -> None:
        before = '#include "a.h"\nint Sum(int a, int b) { Log("it\'s // a"); return a + b; }'
        after = """#include <b/c.h>  // It's moved.
            /* "Adds" two
               numbers. */
            int Sum(int a,
                    int b) {
              Log("one \\" " R"x(two )"
                    three)x");
              return a+b;
            }"""
        self.assertEqual(fingerprint(before), fingerprint(after))

    def test_detects_changes_of_code(self) -> None:
        for template, before, after in [
            ("f(a, b) { return a %s b; }", "+", "-"),
            ("f(a, b) { return %s; }", "a - b", "b - a"),
            ("absl::%s lock(&mutex_);", "MutexLock", "ReaderMutexLock"),
            ("f(%smove(a));", "std::", "absl::"),
            ("f(%smove(a));", "std::", ""),
            ("int BadName;  // %s", "NOLINT(readability-identifier-naming)", "A name."),
            ("%s (a) f();", "if", "while"),
            ("a = %s;", "1'000", "1'001"),
            ("a = '%s';", "x", "y"),
            ('f("http://", %s);', "1", "2"),
            ("f('\"', %s, '\"');", "1", "2"),
            ('f(R"(")", %s, R"(")");', "1", "2"),
            ("a = 1'000 + %s; // it's", "1", "2"),
            ("#%s A\n#endif", "ifdef", "ifndef"),
        ]:
            with self.subTest(template):
                self.assertNotEqual(fingerprint(template % before), fingerprint(template % after))


class ClangFlagsTest(unittest.TestCase):
    def test_drops_the_precompiled_header_of_both_compilers(self) -> None:
        kept = "-O2 -Xclang -fno-pch-timestamp -DA"
        for dropped in ["-Winvalid-pch -include pch.hxx",
                        "-Winvalid-pch -fpch-instantiate-templates -fclang-abi-compat=17 -Xclang "
                        "-include-pch -Xclang 'a b/pch.pch' -Xclang -include -Xclang pch.hxx"]:
            flags = lint_cpp.clang_flags(f"c++ {dropped} {kept} -Werror -o a.o -c a.cc")
            self.assertEqual(flags, kept.split() + lint_cpp.clang_flags("c++"))


@unittest.skipUnless(shutil.which("clang-tidy-22"), "clang-tidy-22 is not installed")
class LintTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name).resolve()
        subprocess.run(["git", "init", "-q", self.root], check=True)
        unit = self.root / "build/release/unity/batch.cc"
        self.write(".gitignore", "/build/\n")
        self.write(".clang-tidy", CONFIG)
        self.write(".ci/lint-cache", "")
        self.write("wal/a.h", "#pragma once\nint One();\n")
        self.write("wal/a.cc", '#include "wal/a.h"\nint One() { return 1; }\n')
        self.write("wal/b.cc", "int Two() { return 2; }\n")
        self.write(str(unit), '#include "wal/a.cc"\n#include "wal/b.cc"\n')
        command = f"c++ -I{self.root} -Werror -include missing_pch.h -o batch.o -c {unit}"
        self.write("build/release/compile_commands.json",
                   json.dumps([{"file": str(unit), "command": command}]))

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def lint(self, *arguments: str, exit_code: int = 0) -> str:
        result = subprocess.run([sys.executable, SCRIPT, *arguments], cwd=self.root,
                                capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, exit_code, result.stdout + result.stderr)
        return result.stdout

    def pending(self) -> list[str]:
        return self.lint("--list").split()

    def test_caches_files_that_pass_and_prunes_old_entries(self) -> None:
        self.write(".ci/lint-cache", "passed 0123456789abcdef\n")
        self.assertIn("batch 1 of 1", self.lint())
        (self.root / "wal/b.cc").rename(self.root / "wal/moved.cc")
        self.assertEqual(self.pending(), [])
        self.assertNotIn("0123456789abcdef", (self.root / ".ci/lint-cache").read_text())

    def test_a_changed_configuration_invalidates_every_entry(self) -> None:
        self.lint()
        self.write(".clang-tidy", CONFIG.replace("  -bugprone-narrowing-conversions,\n", ""))
        self.assertEqual(self.pending(), ["wal/a.cc", "wal/a.h", "wal/b.cc"])

    def test_an_entry_of_the_old_format_is_not_accepted(self) -> None:
        key = fingerprint((self.root / "wal/b.cc").read_text())
        self.write(".ci/lint-cache", f"{key} passed\n")
        self.assertIn("wal/b.cc", self.pending())
        self.write(".ci/lint-cache", f"passed {key}\n")
        self.assertNotIn("wal/b.cc", self.pending())

    def test_a_finding_keeps_only_its_file_out_of_the_cache(self) -> None:
        self.write("wal/a.h", "#pragma once\nint One(int BadParameter = 0);\n")
        self.write("wal/a.cc", '#include "wal/a.h"\nint three = 3;\n')
        self.write("wal/b.cc", "int bad_function() { return 2; }\n")
        self.write("wal/not_built.cc", "int BadVariable = 4;\n")
        self.write("wal/not_included.h", "struct bad_struct {};\n")
        self.assertIn("bad_function", self.lint(exit_code=1))
        self.assertEqual(self.pending(),
                         ["wal/a.h", "wal/b.cc", "wal/not_built.cc", "wal/not_included.h"])

    def test_a_compile_error_fails_the_whole_batch(self) -> None:
        self.write("wal/b.cc", "int Two() { return undeclared; }\n")
        self.assertIn("undeclared", self.lint(exit_code=1))
        self.assertEqual(self.pending(), ["wal/a.cc", "wal/a.h", "wal/b.cc"])

    def test_a_header_is_checked_together_with_its_own_source(self) -> None:
        own = '#include "wal/a.h"\nint One() { return undeclared; }\n'
        self.write("wal/a.cc", own)
        self.write("wal/b.cc", '#include "wal/a.h"\n')
        self.write(".ci/lint-cache", f"passed {fingerprint(own)}\n")
        self.assertIn("undeclared", self.lint(exit_code=1))

    def test_an_unbuilt_source_gets_the_flags_of_one_with_the_same_include(self) -> None:
        self.write("raft/user.cc", '#include "wal/a.h"\nint Three() { return One() + TWO; }\n')
        self.write("raft/other.cc", "int Four() { return 4; }\n")
        commands = [{"file": str(self.root / path), "command": f"c++ -I{self.root} {flags}"}
                    for path, flags in [("wal/a.cc", "-DTWO=2"), ("raft/other.cc", "")]]
        self.write("build/release/compile_commands.json", json.dumps(commands))
        self.lint()
        self.assertEqual(self.pending(), [])

    def test_cached_files_are_linted_only_on_request(self) -> None:
        header = "#pragma once\nint One();\nstruct bad_struct {};\n"
        self.write("wal/a.h", header)
        self.write(".ci/lint-cache", f"passed {fingerprint(header)}\n")
        self.lint()
        self.assertIn("bad_struct", self.lint("--all", exit_code=1))


if __name__ == "__main__":
    unittest.main()

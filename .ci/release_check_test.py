"""Tests release_check.py with small steps in a temporary repository."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import release_steps

CI_DIRECTORY = Path(__file__).resolve().parent
DRIVER = """
import sys
from pathlib import Path
from release_check import main
from release_steps import EXCEPT_READMES, Step
subjects = {{"a": ("**", "!.ci"), "b": ("**", "!.ci", "!docs", "docs/b")}}
steps = [Step(name, run, subjects.get(name, ("**",))) for name, run in {steps!r}.items()]
long_subject = ("src", "tests", EXCEPT_READMES)
steps.append(Step("long", "echo L >>build/ran; test ! -e build/broken", long_subject, True))
sys.exit(main(Path.cwd(), steps, sys.argv[1:], is_root=True))
"""
INHERITED = ["COMPAT_SHORT", "KVORUM_BIN", "KVORUMUTL_BIN", "KUBE_APISERVER_BIN", "ETCD_3_4",
             "GOFLAGS", "TSAN_OPTIONS", "GIT_DIR"]


class ReleaseCheckTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        (self.root / ".gitignore").write_text("build\n")
        (self.root / ".ci").mkdir()
        (self.root / "src").mkdir()
        (self.root / "src/code").write_text("1")
        self.git("init")
        self.first = self.commit()
        self.steps = {"a": "echo a >>build/ran", "b": "echo b >>build/ran; test ! -e build/broken"}
        (self.root / "build").mkdir()

    def git(self, *arguments: str) -> str:
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments]
        return subprocess.check_output(command, cwd=self.root, text=True, stderr=subprocess.PIPE)

    def commit(self, *options: str) -> str:
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "change", *options)
        return self.git("rev-parse", "HEAD")[:8]

    def start(self, *arguments: str) -> "subprocess.Popen[str]":
        return subprocess.Popen(
            [sys.executable, "-B", "-c", DRIVER.format(steps=self.steps), *arguments],
            cwd=self.root,
            env={**os.environ, "PYTHONPATH": str(CI_DIRECTORY), **dict.fromkeys(INHERITED, "1")},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def check(self, *arguments: str) -> tuple[int, str]:
        """Returns the exit code and the steps that ran, and saves the output."""
        ran = self.root / "build/ran"
        ran.write_text("")
        process = self.start(*arguments)
        self.output = process.communicate()[0]
        return process.returncode, "".join(ran.read_text().split())

    def test_repeats_only_what_has_not_passed(self) -> None:
        self.steps["c"] = "echo c >>build/ran; echo '7 passed, 0 failed, 1 retried'"
        (self.root / "build/broken").touch()
        self.assertEqual(self.check(), (1, "abc"))
        self.assertRegex(self.output, rf"\| b +\| FAILED \| {self.first} ")
        self.assertRegex(self.output, r"\| c +\| passed .* 7 passed, 0 failed, 1 retried \|")
        (self.root / "build/broken").unlink()
        self.assertEqual(self.check("--table"), (1, ""))
        self.assertEqual(self.check(), (0, "b"))
        self.assertEqual(self.check(), (0, ""))
        self.assertEqual(self.check("a"), (0, "a"))

    def test_a_commit_repeats_only_the_steps_whose_subject_it_touches(self) -> None:
        self.assertEqual(self.check(), (0, "ab"))
        (self.root / "docs").mkdir()
        for file, due in ("docs/a", "a"), ("docs/b", "ab"), ("new é", "ab"), (".ci/x", ""):
            (self.root / file).write_text(file)
            commit = self.commit()
            self.assertEqual(self.check("--table"), (1 if due else 0, ""))
            self.assertIn(f"{len(due)} of 2 steps are due on {commit}", self.output)
            self.assertEqual(self.check(), (0, due))

    def test_moving_a_file_out_of_a_subject_changes_it(self) -> None:
        self.check()
        self.git("mv", "src", "docs")
        self.commit()
        self.assertEqual(self.check(), (0, "ab"))

    def test_a_long_suite_keeps_its_commit_until_its_subject_changes(self) -> None:
        self.assertEqual(self.check(), (0, "ab"))
        self.assertIn("1 of 1 long suites are due", self.output)
        self.assertEqual(self.check("--long"), (0, "L"))
        (self.root / "other").touch()
        self.commit()
        self.assertEqual(self.check("--long"), (0, ""))
        self.assertRegex(self.output, rf"\| long +\| passed \| {self.first} \| unchanged ")
        (self.root / "src/code").write_text("2")
        third = self.commit()
        self.assertEqual(self.check("--long", "--table"), (1, ""))
        self.assertRegex(self.output, rf"\| long +\| passed \| {self.first} \| changed ")
        (self.root / "build/broken").touch()
        self.assertEqual(self.check("--long"), (1, "L"))
        self.assertRegex(self.output, rf"\| long +\| FAILED \| {third} \| unchanged ")
        self.assertIn("1 of 1 long suites are due", self.output)

    def test_the_readme_of_a_suite_does_not_make_it_due(self) -> None:
        self.assertEqual(self.check("--long"), (0, "L"))
        (self.root / "tests/suite").mkdir(parents=True)
        for name, ran in ("README.md", ""), ("needs.txt", "L"):
            (self.root / "tests/suite" / name).touch()
            self.commit()
            self.assertEqual(self.check("--long"), (0, ran))

    def test_saved_results_reach_another_clone(self) -> None:
        self.check("a", "long")
        self.assertEqual(self.check("--save"), (0, ""))
        saved = self.root / ".ci/release-results.json"
        self.assertEqual(list(json.loads(saved.read_text())), ["a", "long"])
        self.commit()
        (self.root / "build/release-check/records.json").unlink()
        self.assertEqual(self.check("--long"), (0, ""))
        self.assertRegex(self.output, rf"\| long +\| passed \| {self.first} \| unchanged ")
        saved.write_text(saved.read_text().replace(self.first, "0" * 8))
        self.commit()
        self.assertEqual(self.check("--long", "--table"), (1, ""))
        self.assertIn("| 00000000 | unknown commit ", self.output)
        self.assertEqual(self.check("--long"), (0, "L"))

    def test_the_committed_record_of_a_check_keeps_it_passed(self) -> None:
        self.check()
        self.check("--save")
        self.commit()
        (self.root / "build/release-check/records.json").unlink()
        self.assertEqual(self.check(), (0, ""))
        self.assertRegex(self.output, rf"\| b +\| passed \| {self.first} \| unchanged ")

    def test_results_of_another_command_do_not_count(self) -> None:
        self.check()
        self.steps["b"] += " && true"
        self.assertEqual(self.check(), (0, "b"))

    def test_records_nothing_if_a_step_saw_other_files(self) -> None:
        (self.root / "src/code").write_text("2")
        second = self.commit()
        for command in [
            "echo 3 >src/code && git checkout src/code",
            f"git checkout {self.first} && git checkout {second}",
            f"git checkout {self.first}",
        ]:
            with self.subTest(command):
                self.steps["a"] = command
                self.assertEqual(self.check()[0], 2)
                self.assertEqual(list(self.root.glob("build/release-check/*.json")), [])
                self.assertEqual(list(self.root.glob("build/release-check/a-*.log")), [])

    def test_a_passed_commit_does_not_cover_uncommitted_changes(self) -> None:
        self.assertEqual(self.check(), (0, "ab"))
        (self.root / "src/code").write_text("2")
        self.assertEqual(self.check(), (2, ""))
        self.git("update-index", "--assume-unchanged", "src/code")
        self.assertEqual(self.check(), (2, ""))
        self.assertIn("src/code", self.output)
        self.assertEqual(self.check("--table"), (1, ""))
        self.assertIn("uncommitted changes", self.output)

    def test_a_former_release_is_rebuilt_unless_its_build_is_intact(self) -> None:
        (self.root / "dev").write_text(
            '#!/bin/sh\n[ "$CXX" = /usr/bin/g++ ] && echo B >>build/ran\n'
            'cd "$(dirname "$0")"; mkdir -p build/release\n'
            "cp /bin/true build/release/kvorum\n"
        )
        (self.root / "dev").chmod(0o755)
        (self.root / ".ci").mkdir(exist_ok=True)
        shutil.copy(Path(__file__).with_name("former-dev"), self.root / ".ci")
        (self.root / "CMakeLists.txt").write_text("set(CMAKE_CXX_STANDARD 20)\n")
        commit = self.commit()
        self.steps = {"a": release_steps.with_former_release(commit, "$KVORUM_FORMER_BIN")}
        self.assertEqual(self.check("a"), (0, "B"))
        self.assertEqual(self.check("a"), (0, ""))
        (self.root / f"build/former/{commit}/build/release/kvorum").write_text("#!/bin/sh\n")
        self.assertEqual(self.check("a"), (0, "B"))
        (self.root / f"build/former/{commit}/built").unlink()
        self.assertEqual(self.check("a"), (0, "B"))

    def test_a_suite_resumes_only_an_unfinished_run_of_its_commit(self) -> None:
        suite = (
            "{ test -e build/s/result || echo T >>build/ran; } && touch build/s/result && "
            "test ! -e build/broken"
        )
        self.steps = {"a": release_steps.resumable("build/s", "result", suite)}
        (self.root / "build/broken").touch()
        self.assertEqual(self.check("a"), (1, "T"))
        self.assertEqual(self.check("a"), (1, ""))
        self.commit()
        self.assertEqual(self.check("a"), (1, "T"))
        (self.root / "build/broken").unlink()
        self.assertEqual(self.check("a"), (0, ""))
        self.assertEqual(self.check("a"), (0, "T"))

    def test_records_nothing_for_a_changed_tree(self) -> None:
        self.steps["a"] += "; touch new"
        self.assertEqual(self.check(), (2, "a"))
        self.assertEqual(self.check(), (2, ""))
        self.assertIn("the tree has changes", self.output)
        self.check("--table")
        self.assertRegex(self.output, r"\| a +\| not run ")

    def test_steps_inherit_no_variable_that_changes_them(self) -> None:
        inherited = "".join(f"${name}" for name in INHERITED)
        self.steps = {"a": f'test -z "{inherited}" && test "$CI" = true', "b": "false | true"}
        self.assertEqual(self.check("a")[0], 0)
        self.assertEqual(self.check("b")[0], 1)

    def test_a_stop_ends_the_step_and_keeps_earlier_results(self) -> None:
        pipe = self.root / "build/pipe"
        os.mkfifo(pipe)
        self.steps["b"] = "echo b >>build/ran; if [ -e build/pipe ]; then sleep 600 >build/pipe; fi"
        process = self.start()
        with open(pipe) as held_by_the_step:
            process.send_signal(signal.SIGTERM)
            self.assertEqual(held_by_the_step.read(), "")
        self.assertRegex(process.communicate()[0], r"\| a +\| passed .*\n\| b +\| not run ")
        self.assertEqual(process.returncode, 1)
        pipe.unlink()
        self.assertEqual(self.check(), (0, "b"))

    def test_two_runs_share_the_steps(self) -> None:
        pipe = self.root / "build/pipe"
        os.mkfifo(pipe)
        self.steps["a"] = "cat build/pipe"
        first = self.start()
        with open(pipe, "w"):
            self.assertEqual(self.check(), (1, "b"))
            self.assertIn("a is left to another release check", self.output)
        self.assertIn("0 of 2 steps are due", first.communicate()[0])
        self.assertEqual(first.returncode, 0)
        self.assertEqual((self.root / "build/ran").read_text(), "b\n")

    def test_reports_bad_input(self) -> None:
        self.assertEqual(self.check("c"), (2, ""))
        self.assertIn("the names are: a, b, long", self.output)
        self.assertEqual(self.check("--long", "a"), (2, ""))
        self.assertEqual(self.check("--save", "long"), (2, ""))
        self.check()
        (self.root / "build/release-check/records.json").write_text("{")
        self.assertEqual(self.check(), (2, ""))
        self.assertIn("is damaged", self.output)


class StepsTest(unittest.TestCase):
    def test_covers_every_package_and_builds_only_the_last_release(self) -> None:
        root = CI_DIRECTORY.parent
        steps = release_steps.release_steps(root) + release_steps.long_suites(root)
        names = [step.name for step in steps]
        self.assertCountEqual(names, set(names))
        self.assertLessEqual({"compat", "compat-accidents-volumes", "upgrade"}, {*names})
        self.assertIn("compat-accidents", names)  # It also runs the procedure suite.
        last = (root / ".ci/released-commits").read_text().splitlines()[-1][:8]
        built = {c for step in steps for c in re.findall(r"git archive (\w+)", step.command)}
        self.assertEqual(built, {last})
        self.assertIn(" wal |", steps[names.index("fuzz")].command)
        for step in steps:
            subprocess.run(["bash", "-n", "-c", step.command], check=True)

    def test_every_pattern_of_a_subject_matches_a_file(self) -> None:
        root = CI_DIRECTORY.parent
        steps = release_steps.release_steps(root) + release_steps.long_suites(root)
        # Pages are left out, because tests also name Markdown files that they write.
        patterns = {pattern.removeprefix("!") for step in steps for pattern in step.subject}
        named = {pattern for step in steps if step.is_long for pattern in step.subject}
        for pattern in patterns:
            if pattern in named or not pattern.startswith("docs/"):
                self.assertTrue(any(root.glob(pattern)), pattern)

    def test_the_steps_that_a_file_makes_due(self) -> None:
        steps = release_steps.release_steps(CI_DIRECTORY.parent)

        def due(file: str) -> set[str]:
            return {step.name for step in steps if step.covers(file)}

        everything, of_text = {step.name for step in steps}, {"tests", "console", "packages"}
        for file in "raft/raft.cc", "CMakeLists.txt", "dev", "new-folder/file":
            self.assertEqual(due(file), everything, file)
        self.assertEqual(due(".ci/release-results.json"), set())
        for file in ".ci/former-dev", ".ci/released-commits":
            self.assertIn("packages", due(file), file)
        self.assertEqual(due("CHANGELOG.md"), of_text)
        self.assertEqual(due("docs/glossary.md"), of_text | {"compat-runbooks", "upgrade"})
        self.assertIn("compat-kubeadm", due("docs/kubeadm.md"))
        self.assertEqual(
            due("tests/compat/auth/new_test.go"), {"lint", "tests", "compat-auth", "packages"}
        )
        self.assertLessEqual({"compat", "robustness"}, due("tests/compat/peers/wait.go"))


if __name__ == "__main__":
    unittest.main()

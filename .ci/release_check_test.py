"""Tests release_check.py with small steps in a temporary repository."""

import os
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from release_steps import RELEASED_COMMITS, compat_packages, release_steps

CI_DIRECTORY = Path(__file__).resolve().parent
DRIVER = """
import sys
from pathlib import Path
from release_check import main
from release_steps import Step
sys.exit(main(Path.cwd(), [Step(*item) for item in {steps!r}.items()], sys.argv[1:]))
"""


class ReleaseCheckTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        (self.root / ".gitignore").write_text("build\n")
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
            env={**os.environ, "PYTHONPATH": str(CI_DIRECTORY), "COMPAT_SHORT": "1"},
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

    def test_results_belong_to_their_commit(self) -> None:
        self.assertEqual(self.check("a"), (0, "a"))
        second = self.commit()
        self.assertEqual(self.check("--table"), (1, ""))
        self.assertRegex(self.output, rf"\| a +\| outdated \| {self.first} ")
        self.assertEqual(self.check("--accept-earlier"), (0, "b"))
        self.assertRegex(self.output, rf"\| a .* {self.first} .*\n\| b .* {second} ")
        self.assertEqual(self.check(), (0, "a"))

    def test_new_steps_run_before_outdated_ones(self) -> None:
        self.check("a")
        self.commit()
        self.assertEqual(self.check(), (0, "ba"))

    def test_results_of_another_branch_or_command_do_not_count(self) -> None:
        self.check()
        self.steps["b"] += " && true"
        self.assertEqual(self.check("--accept-earlier"), (0, "b"))
        (self.root / "file").touch()
        self.commit("--amend")
        self.assertEqual(self.check("--accept-earlier"), (0, "ab"))

    def test_records_nothing_for_a_changed_tree(self) -> None:
        self.steps["a"] += "; touch new"
        self.assertEqual(self.check(), (2, "a"))
        self.assertEqual(self.check(), (2, ""))
        self.assertIn("the tree has changes", self.output)
        self.check("--table")
        self.assertRegex(self.output, r"\| a +\| not run ")

    def test_steps_run_in_their_full_form(self) -> None:
        self.steps = {"a": 'test -z "$COMPAT_SHORT" && test "$CI" = true', "b": "false | true"}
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
        self.assertIn("2 of 2 steps have passed", first.communicate()[0])
        self.assertEqual(first.returncode, 0)
        self.assertEqual((self.root / "build/ran").read_text(), "b\n")

    def test_reports_bad_input(self) -> None:
        self.assertEqual(self.check("c"), (2, ""))
        self.assertIn("the steps are: a, b", self.output)
        self.check()
        (self.root / "build/release-check/results.json").write_text("{")
        self.assertEqual(self.check(), (2, ""))
        self.assertIn("is damaged", self.output)


class StepsTest(unittest.TestCase):
    def test_covers_every_package_and_release(self) -> None:
        root = CI_DIRECTORY.parent
        steps = release_steps(root)
        names = [step.name for step in steps]
        self.assertCountEqual(names, set(names))
        self.assertLessEqual({".", "cluster", "accidents/volumes"}, set(compat_packages(root)))
        self.assertLessEqual({f"upgrade-{commit}" for commit in RELEASED_COMMITS}, set(names))
        for step in steps:
            subprocess.run(["bash", "-n", "-c", step.command], check=True)


if __name__ == "__main__":
    unittest.main()

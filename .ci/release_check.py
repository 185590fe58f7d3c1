"""Runs the steps of release_steps.py, and records each result with its commit.

A result is saved as soon as its step ends, so a stopped run loses only the step in progress.
Several runs can share the steps: each skips those that another one is running or has run.
"""

import argparse
import contextlib
import fcntl
import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

from release_steps import Step, release_steps

# `./dev lint` rewrites this file, which has no effect on any result.
LINT_CACHE = ".ci/lint-cache"
# How long a stopped step may take to end its servers and remove its mounts.
STOP_TIMEOUT_SECONDS = 60
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
# The closing lines of ctest, and of ./dev compat and ./dev console test.
COUNTS = re.compile(
    r"^(?:\d+% tests passed, \d+ tests failed out of \d+|\d+ passed, \d+ failed, \d+ retried)$",
    re.MULTILINE,
)


class CheckError(Exception):
    """The check cannot run. The message says why."""


@dataclass(frozen=True)
class Result:
    passed: bool
    commit: str
    # A result does not count for a step whose command has changed since.
    command: str
    seconds: int
    counts: str


class Repository:
    def __init__(self, root: Path) -> None:
        self.root = root

    def git(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        command = ["git", "-C", str(self.root), *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    def head(self) -> str:
        head = self.git("rev-parse", "HEAD")
        if head.returncode != 0:
            raise CheckError(head.stderr.strip())
        return head.stdout.strip()

    def has_changes(self) -> bool:
        return self.git("status", "--porcelain", "--", ".", f":!{LINT_CACHE}").stdout != ""

    def is_ancestor(self, commit: str) -> bool:
        return self.git("merge-base", "--is-ancestor", commit, "HEAD").returncode == 0


@contextlib.contextmanager
def file_lock(path: Path, wait: bool) -> Iterator[bool]:
    """Yields whether this process holds the lock."""
    with open(path, "w") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
            is_held = True
        except BlockingIOError:
            is_held = False
        yield is_held


class Results:
    """The latest result of each step, in a JSON file."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.load()

    def load(self) -> None:
        path = self.path
        try:
            stored = json.loads(path.read_text()) if path.exists() else {}
            self.by_name = {name: Result(**fields) for name, fields in stored.items()}
        except (ValueError, TypeError, AttributeError) as error:
            raise CheckError(f"{path} is damaged; delete it to start again: {error}") from error

    def of(self, step: Step) -> Result | None:
        result = self.by_name.get(step.name)
        return result if result is not None and result.command == step.command else None

    def record(self, step: Step, result: Result) -> None:
        with file_lock(self.path.with_suffix(".lock"), wait=True):
            self.load()
            self.by_name[step.name] = result
            temporary = self.path.with_suffix(".tmp")
            stored = {name: asdict(each) for name, each in self.by_name.items()}
            temporary.write_text(json.dumps(stored, indent=2) + "\n")
            temporary.replace(self.path)


@contextlib.contextmanager
def stops_deferred() -> Iterator[None]:
    """Delays a stop until the block ends. A signal mask would be inherited by new processes."""
    received: list[int] = []
    handled = [n for n in STOP_SIGNALS if signal.getsignal(n) == signal.default_int_handler]
    for number in handled:
        signal.signal(number, lambda n, _: received.append(n))
    try:
        yield
    finally:
        for number in handled:
            signal.signal(number, signal.default_int_handler)
    if received:
        raise KeyboardInterrupt


def stop_process_group(process: "subprocess.Popen[bytes]") -> None:
    """Ends the process and all that it has started, first with SIGTERM."""
    deadline = time.monotonic() + STOP_TIMEOUT_SECONDS
    try:
        os.killpg(process.pid, signal.SIGTERM)
        while time.monotonic() < deadline:
            process.poll()
            os.killpg(process.pid, 0)
            time.sleep(0.05)
    except ProcessLookupError:
        return
    except KeyboardInterrupt:
        pass
    os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def step_environment() -> dict[str, str]:
    """Returns the environment without the variables that shorten a suite or replace its server."""
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("KVORUM_", "COMPAT_", "DIFFERENTIAL_", "GTEST_"))
    }
    # With CI set, a test whose tools are missing fails.
    return {**inherited, "CI": "true", "KVORUM_WERROR": "ON"}


class ReleaseCheck:
    def __init__(self, root: Path, steps: list[Step], accept_earlier: bool) -> None:
        self.repository = Repository(root)
        self.steps = steps
        self.accept_earlier = accept_earlier
        self.directory = root / "build/release-check"
        self.directory.mkdir(parents=True, exist_ok=True)
        self.results = Results(self.directory / "results.json")
        self.commit = self.repository.head()

    def is_done(self, step: Step) -> bool:
        result = self.results.of(step)
        if result is None or not result.passed:
            return False
        if result.commit == self.commit:
            return True
        return self.accept_earlier and self.repository.is_ancestor(result.commit)

    def pending(self) -> list[Step]:
        """Returns the steps that are not done. Those that passed on another commit come last."""

        def has_passed(step: Step) -> bool:
            result = self.results.of(step)
            return result is not None and result.passed

        return sorted((step for step in self.steps if not self.is_done(step)), key=has_passed)

    def run(self, steps: list[Step]) -> None:
        """Runs the steps, also after one has failed."""
        at_start = {step: self.results.of(step) for step in steps}
        for number, step in enumerate(steps, 1):
            label = f"[{number}/{len(steps)}] {step.name}"
            with file_lock(self.directory / f"{step.name}.lock", wait=False) as is_held:
                self.results.load()
                if is_held and self.results.of(step) == at_start[step]:
                    self.run_and_record(step, label)
                else:
                    print(f"{label} is left to another release check", flush=True)
        self.results.load()

    def run_and_record(self, step: Step, label: str) -> None:
        log = self.directory / f"{step.name}.log"
        print(f"{label}, logging to {log.relative_to(self.repository.root)}", flush=True)
        self.require_unchanged_tree()
        result = self.run_step(step, log)
        self.require_unchanged_tree()
        self.results.record(step, result)
        print("      passed" if result.passed else "      FAILED", flush=True)

    def require_unchanged_tree(self) -> None:
        if self.repository.head() != self.commit:
            raise CheckError("the commit has changed during the check; run it again")
        if self.repository.has_changes():
            raise CheckError("a result must belong to a commit, but the tree has changes")

    def run_step(self, step: Step, log: Path) -> Result:
        start = time.monotonic()
        with open(log, "wb") as output, contextlib.ExitStack() as cleanup:
            with stops_deferred():
                process = subprocess.Popen(
                    ["bash", "-o", "pipefail", "-c", step.command],
                    cwd=self.repository.root,
                    env=step_environment(),
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=subprocess.STDOUT,
                    start_new_session=True,
                )
                cleanup.callback(stop_process_group, process)
            passed = process.wait() == 0
        counts = "; ".join(COUNTS.findall(log.read_text(errors="replace")))
        return Result(passed, self.commit, step.command, round(time.monotonic() - start), counts)

    def row(self, step: Step) -> list[str]:
        result = self.results.of(step)
        if result is None:
            return [step.name, "not run", "", "", ""]
        outcome = "passed" if result.passed else "FAILED"
        if result.passed and not self.is_done(step):
            outcome = "outdated"
        minutes = str(round(result.seconds / 60))
        return [step.name, outcome, result.commit[:8], minutes, result.counts]

    def table(self) -> str:
        """Returns the results as a Markdown table, with a closing line."""
        rows = [["step", "result", "commit", "minutes", "tests"], *map(self.row, self.steps)]
        widths = [max(map(len, column)) for column in zip(*rows)]
        rows.insert(1, ["-" * width for width in widths])
        lines = ["| " + " | ".join(map(str.ljust, row, widths)) + " |" for row in rows]
        done = sum(map(self.is_done, self.steps))
        closing = f"{done} of {len(self.steps)} steps have passed for {self.commit[:8]}."
        return "\n".join([*lines, "", closing])


def parse_arguments(arguments: list[str], names: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./dev release-check", description="Run the full form of every suite."
    )
    parser.add_argument("steps", nargs="*", metavar="STEP", help="run only these steps, again")
    parser.add_argument("--table", action="store_true", help="print the results and run nothing")
    parser.add_argument(
        "--accept-earlier", action="store_true", help="count steps that passed on an ancestor"
    )
    options = parser.parse_args(arguments)
    for name in options.steps:
        if name not in names:
            parser.error(f"unknown step {name!r}; the steps are: {', '.join(names)}")
    return options


def main(root: Path, steps: list[Step], arguments: list[str]) -> int:
    """Returns 0 if the chosen steps have passed, 1 if not, and 2 if the check cannot run."""
    options = parse_arguments(arguments, [step.name for step in steps])
    chosen = [step for step in steps if step.name in options.steps]
    for number in STOP_SIGNALS:
        # Under nohup, SIGHUP stays ignored.
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    stopped = False
    try:
        check = ReleaseCheck(root, steps, options.accept_earlier)
        if not options.table:
            try:
                check.run(chosen or check.pending())
            except KeyboardInterrupt:
                stopped = True
                print("Stopped. Run the command again to resume.")
    except CheckError as error:
        print(f"release-check: {error}", file=sys.stderr)
        return 2
    print(check.table())
    return 0 if not stopped and all(map(check.is_done, chosen or steps)) else 1


if __name__ == "__main__":
    ROOT = Path(__file__).resolve().parent.parent
    if os.geteuid() != 0 and not {"--table", "--help", "-h"} & set(sys.argv):
        print("release-check: run it as root, or many tests would be skipped", file=sys.stderr)
        sys.exit(2)
    sys.exit(main(ROOT, release_steps(ROOT), sys.argv[1:]))

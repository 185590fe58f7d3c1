"""Runs the steps and the long suites of release_steps.py, and records each result with its commit.

A result also counts on other commits until the subject of its step changes, and is always shown
with its own commit.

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

from release_steps import Step, long_suites, release_steps

# The results that --save has published.
SAVED_RESULTS = ".ci/release-results.json"
# These variables could shorten a suite, or substitute a program or the repository.
UNWANTED_VARIABLE = re.compile(
    r"(KVORUM|ETCD|COMPAT_|DIFFERENTIAL_|GTEST_|GOFAIL_).*|.*_BIN|.*SAN_OPTIONS|GOFLAGS|RC_PARAMS"
    r"|NODE_OPTIONS|LD_PRELOAD|BASH_ENV|GIT_(DIR|WORK_TREE|INDEX_FILE)"
)
# How long a stopped step may take to end its servers and remove its mounts.
STOP_TIMEOUT_SECONDS = 60
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
# The closing lines of ctest, and of ./dev compat and ./dev console test.
COUNTS = re.compile(
    r"^(?:\d+% tests passed(?:, \d+ tests failed)? out of \d+"
    r"|\d+ passed, \d+ failed, \d+ retried)$",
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
    # The time in UTC, in a format that sorts.
    finished: str
    seconds: int
    counts: str


class Repository:
    def __init__(self, root: Path) -> None:
        self.root = root

    def git(self, *arguments: str) -> str:
        command = ["git", "-C", str(self.root), *arguments]
        git = subprocess.run(command, env=step_environment(), capture_output=True, text=True)
        if git.returncode != 0:
            raise CheckError(git.stderr.strip())
        return git.stdout

    def head(self) -> str:
        return self.git("rev-parse", "HEAD").strip()

    def changes(self) -> list[str]:
        """Returns the files that differ from HEAD, and those that git was told not to compare."""
        status = self.git("status", "--porcelain", "--untracked-files=normal").splitlines()
        hidden = [line for line in self.git("ls-files", "-v").splitlines() if line[0] in "hsS"]
        return [line[2:].strip() for line in status + hidden]

    def modification_times(self) -> list[int]:
        """Returns a value that also changes if a tracked file is edited and then restored."""
        paths = (self.root / name for name in self.git("ls-files", "-z").split("\0") if name)
        return [path.lstat().st_mtime_ns for path in paths if os.path.lexists(path)]

    def differences(self, first: str, second: str) -> list[str]:
        """Returns the files that differ between two commits, a renamed one under both names."""
        return self.git("diff-tree", "-r", "-z", "--name-only", first, second).split("\0")[:-1]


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


def read_results(path: Path) -> dict[str, Result]:
    try:
        stored = json.loads(path.read_text()) if path.exists() else {}
        return {name: Result(**fields) for name, fields in stored.items()}
    except (ValueError, TypeError, AttributeError) as error:
        raise CheckError(f"{path} is damaged; delete it to start again: {error}") from error


def write_results(path: Path, results: dict[str, Result]) -> None:
    stored = {name: asdict(result) for name, result in sorted(results.items())}
    temporary = path.with_suffix(".tmp")
    temporary.write_text(json.dumps(stored, indent=2) + "\n")
    temporary.replace(path)


class Results:
    """The latest result of each step, from this host's records and from the saved ones."""

    def __init__(self, local: Path, saved: Path) -> None:
        self.local = local
        self.saved = saved
        self.load()

    def load(self) -> None:
        both = [*read_results(self.saved).items(), *read_results(self.local).items()]
        self.by_name = dict(sorted(both, key=lambda item: item[1].finished))

    def of(self, step: Step) -> Result | None:
        result = self.by_name.get(step.name)
        return result if result is not None and result.command == step.command else None

    def record(self, step: Step, result: Result) -> None:
        with file_lock(self.local.with_suffix(".lock"), wait=True):
            write_results(self.local, {**read_results(self.local), step.name: result})
        self.load()

    def save(self, steps: list[Step]) -> None:
        write_results(self.saved, {s.name: result for s in steps if (result := self.of(s))})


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
    inherited = {
        name: value for name, value in os.environ.items() if not UNWANTED_VARIABLE.fullmatch(name)
    }
    # With CI set, a test whose tools are missing fails.
    return {**inherited, "CI": "true", "KVORUM_WERROR": "ON"}


def markdown_table(rows: list[list[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*rows)]
    rows = [rows[0], ["-" * width for width in widths], *rows[1:]]
    return "".join("| " + " | ".join(map(str.ljust, row, widths)) + " |\n" for row in rows)


class ReleaseCheck:
    def __init__(self, root: Path, steps: list[Step]) -> None:
        self.repository = Repository(root)
        self.steps = [step for step in steps if not step.is_long]
        self.long_suites = [step for step in steps if step.is_long]
        self.directory = root / "build/release-check"
        self.directory.mkdir(parents=True, exist_ok=True)
        self.results = Results(self.directory / "records.json", root / SAVED_RESULTS)
        self.commit = self.repository.head()

    def subject_since(self, step: Step, result: Result) -> str:
        """Returns whether the subject has changed since the result, in the words of the table."""
        try:
            files = self.repository.differences(result.commit, self.commit)
        except CheckError:
            return "unknown commit"
        return "changed" if any(map(step.covers, files)) else "unchanged"

    def is_done(self, step: Step) -> bool:
        result = self.results.of(step)
        if result is None or not result.passed:
            return False
        return self.subject_since(step, result) == "unchanged"

    def pending(self, steps: list[Step]) -> list[Step]:
        """Returns the steps that are not done. Those that passed on another commit come last."""

        def has_passed(step: Step) -> bool:
            result = self.results.of(step)
            return result is not None and result.passed

        return sorted((step for step in steps if not self.is_done(step)), key=has_passed)

    def run(self, steps: list[Step]) -> None:
        """Runs the steps, also after one has failed."""
        self.require_clean_commit()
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
        times = self.repository.modification_times()
        self.require_clean_commit()
        result = self.run_step(step, log)
        self.require_clean_commit()
        if self.repository.modification_times() != times:
            raise CheckError(f"files were modified during {step.name}; run it again")
        # Only the log of a recorded result bears the commit's name.
        log = log.replace(log.with_name(f"{step.name}-{self.commit[:8]}.log"))
        self.results.record(step, result)
        print(f"      {'passed' if result.passed else 'FAILED'}; see {log.name}", flush=True)

    def require_clean_commit(self) -> None:
        if self.repository.head() != self.commit:
            raise CheckError("the commit has changed during the check; run it again")
        if changes := self.repository.changes():
            files = ", ".join(changes[:5])
            raise CheckError(f"a result must belong to a commit, but the tree has changes: {files}")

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
        finished = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        seconds = round(time.monotonic() - start)
        return Result(passed, self.commit, step.command, finished, seconds, counts)

    def row(self, step: Step) -> list[str]:
        result = self.results.of(step)
        if result is None:
            return [step.name, "not run", "", "", "", ""]
        verdict = "passed" if result.passed else "FAILED"
        since, minutes = self.subject_since(step, result), str(round(result.seconds / 60))
        return [step.name, verdict, result.commit[:8], since, minutes, result.counts]

    def table(self, kind: str, steps: list[Step]) -> str:
        """Returns the results as a Markdown table with a closing line."""
        header = [kind, "result", "commit", "subject since", "minutes", "tests"]
        return (
            f"{markdown_table([header, *map(self.row, steps)])}\n"
            f"{len(self.pending(steps))} of {len(steps)} {kind}s are due on {self.commit[:8]}."
        )

    def report(self) -> str:
        return f"{self.table('long suite', self.long_suites)}\n\n{self.table('step', self.steps)}"


def parse_arguments(arguments: list[str], names: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./dev release-check",
        description="Run the short form of every suite whose subject has changed.",
    )
    add = parser.add_argument
    add("steps", nargs="*", metavar="NAME", help="run only these steps or long suites, again")
    add("--long", action="store_true", help="run the long suites that are due, and no steps")
    add("--table", action="store_true", help="print the results and run nothing")
    add("--save", action="store_true", help=f"write all results to {SAVED_RESULTS}")
    options = parser.parse_args(arguments)
    if options.steps and options.long:
        parser.error("give either --long or names")
    if options.save and len(arguments) > 1:
        parser.error("--save runs nothing, and accepts no other arguments")
    for name in options.steps:
        if name not in names:
            parser.error(f"unknown name {name!r}; the names are: {', '.join(names)}")
    return options


def main(root: Path, steps: list[Step], arguments: list[str], is_root: bool) -> int:
    """Returns 0 if the chosen steps have passed, 1 if not, and 2 if the check cannot run."""
    options = parse_arguments(arguments, [step.name for step in steps])
    named = [step for step in steps if step.name in options.steps]
    for number in STOP_SIGNALS:
        # Under nohup, SIGHUP stays ignored.
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    complete = True
    try:
        check = ReleaseCheck(root, steps)
        chosen = named or (check.long_suites if options.long else check.steps)
        if options.save:
            check.results.save(steps)
            print(f"Wrote {SAVED_RESULTS}. Commit it before the next check.")
            return 0
        if not options.table:
            if not is_root:
                raise CheckError("run it as root, or many tests would be skipped")
            try:
                check.run(named or check.pending(chosen))
            except KeyboardInterrupt:
                complete = False
                print("Stopped. Run the command again to resume.")
        print(check.report())
        if check.repository.changes():
            complete = False
            print("The tree has uncommitted changes, which these results do not cover.")
    except CheckError as error:
        print(f"release-check: {error}", file=sys.stderr)
        return 2
    return 0 if complete and not check.pending(chosen) else 1


if __name__ == "__main__":
    ROOT = Path(__file__).resolve().parent.parent
    sys.exit(main(ROOT, release_steps(ROOT) + long_suites(ROOT), sys.argv[1:], os.geteuid() == 0))

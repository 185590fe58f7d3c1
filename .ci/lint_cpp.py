#!/usr/bin/env python3
"""Runs clang-tidy on the C++ files that are new or whose code has changed.

Run it through `./dev lint`, from the root of the repository. A file is skipped if the fingerprint
of its code and of .clang-tidy is in .ci/lint-cache. Files that pass are added to that cache, and
entries that match no file are removed. The exit code is 1 if any file has a finding or does not
compile.

clang-tidy spends most of its time in library headers. Sources that the build compiles as one unity
batch are therefore linted as one translation unit.
"""

import argparse
import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass, field
from pathlib import Path

CONFIG = ".clang-tidy"
CACHE = Path(".ci/lint-cache")
CACHE_HEADER = """\
# Fingerprints of the C++ files that have passed clang-tidy. `./dev lint` maintains this file;
# commit it with your change. To resolve a merge conflict, keep both sides and run it again.
"""

TOKEN = re.compile(r"""
      (?P<ignored> //[^\n]* | /\*.*?\*/ | \#[ \t]*include\b[^\n]* | \\\n )
    | (?P<string> (?:u8|[uUL])? (?: R"(?P<tag>[^(\s]*)\(.*?\)(?P=tag)" | "(?:\\.|[^"\\])*" ) )
    | [A-Za-z_]\w*          # A keyword or an identifier.
    | \d(?:'?\w|\.)*        # A number, which may have digit separators.
    | '(?:\\.|[^'\\])*'     # A character literal.
    | \S
    """, re.VERBOSE | re.DOTALL)
SUPPRESSION = re.compile(r"NOLINT\w*(?:\(.*?\))?")
PROJECT_INCLUDE = re.compile(r'^#include "([^"]+)"', re.MULTILINE)
DROPPED_FLAG = re.compile(
    r"-Werror|-Winvalid-pch|-munroll-only-small-loops|"
    r"-fpch-instantiate-templates|-fclang-abi-compat=.*")
DIAGNOSTIC = re.compile(r"^(?:(\S+):\d+:\d+: )?(?:warning|error): .*\[([\w.,-]+)\]$", re.MULTILINE)


def fingerprint(text: str, config: str) -> str:
    """Returns a hash of a C++ file and of clang-tidy's configuration.

    It ignores the file's layout, includes and string contents, and comments except for NOLINT.
    """
    tokens = [config]
    for match in TOKEN.finditer(text):
        token = match[0]
        if match["ignored"]:
            tokens += SUPPRESSION.findall(token)
            continue
        if match["string"]:
            token = '""'
            if tokens[-1] == token:
                continue
        tokens.append(token)
    return hashlib.sha256(" ".join(tokens).encode()).hexdigest()[:16]


def read(path: str) -> str:
    return Path(path).read_text(encoding="utf-8", errors="surrogateescape")


def list_cpp_files() -> list[str]:
    """Returns the tracked and the new C++ files of the working tree."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.cc", "*.h"]
    listed = subprocess.check_output(command, text=True).split("\0")
    return sorted({path for path in listed if os.path.isfile(path)})


def load_cache() -> set[str]:
    text = CACHE.read_text() if CACHE.exists() else ""
    return set(re.findall(r"^passed ([0-9a-f]{16})$", text, re.MULTILINE))


def save_cache(cache: set[str]) -> None:
    text = CACHE_HEADER + "".join(f"passed {key}\n" for key in sorted(cache))
    if not CACHE.exists() or CACHE.read_text() != text:
        temporary = CACHE.with_suffix(".tmp")
        temporary.write_text(text)
        temporary.replace(CACHE)


@dataclass
class Batch:
    """One translation unit of the build, and the part of it that has to be linted."""

    flags: list[str]
    sources: list[str]
    # The files that this batch must check, which may be sources or headers.
    pending: list[str] = field(default_factory=list)
    # The sources that have to be parsed for that.
    needed: set[str] = field(default_factory=set)


@functools.cache
def gcc_directory(compiler: str) -> Path:
    """Returns the directory through which clang finds the C++ library of that compiler."""
    library = subprocess.check_output([compiler, "-print-libgcc-file-name"], text=True)
    return Path(library.strip()).parent


def clang_flags(command: str) -> list[str]:
    """Returns the flags of a g++ or clang++ command that clang-tidy can use.

    It omits the input, the output and the precompiled header.
    """
    flags = []
    words = iter(shlex.split(command))
    compiler = next(words)
    for word in words:
        if word in ("-c", "-o", "-include"):
            next(words)
        elif word == "-Xclang":
            option = next(words)
            if option in ("-include", "-include-pch"):  # "-Xclang FILE" follows.
                next(words)
                next(words)
            else:
                flags += [word, option]
        elif not DROPPED_FLAG.fullmatch(word):
            flags.append(word)
    # -Wreserved-identifier replaces the much slower check bugprone-reserved-identifier.
    return flags + ["-Wno-unknown-warning-option", "-Qunused-arguments", "-Wthread-safety",
                    "-Wreserved-identifier", f"--gcc-install-dir={gcc_directory(compiler)}"]


def nearest(path: str, candidates: Iterable[str]) -> str:
    """Returns the candidate that shares the most folders with `path`."""
    return max(sorted(candidates), key=lambda other: len(os.path.commonpath([path, other])))


def find_includers(header: str, includes: dict[str, list[str]]) -> set[str]:
    """Returns the sources that include `header`, directly or through other headers."""
    found = frontier = {header}
    while frontier:
        frontier = {path for path in includes if not frontier.isdisjoint(includes[path])} - found
        found = found | frontier
    return {path for path in found if path.endswith(".cc")}


def plan_batches(build_dir: Path, files: list[str], pending: set[str]) -> list[Batch]:
    """Assigns each pending file to one batch, and returns the batches that have work."""
    includes = {path: PROJECT_INCLUDE.findall(read(path)) for path in files}
    batch_of: dict[str, Batch] = {}
    for entry in json.loads((build_dir / "compile_commands.json").read_text()):
        unit = os.path.relpath(entry["file"])
        sources = PROJECT_INCLUDE.findall(read(unit)) if "/unity/" in unit else [unit]
        batch = Batch(clang_flags(entry["command"]), [path for path in sources if path in includes])
        for source in batch.sources:
            batch_of.setdefault(source, batch)
    built = list(batch_of)
    for path in sorted(pending):
        source = path
        if path.endswith(".h"):
            includers = find_includers(path, includes)
            # Without the header's own source, clang reports its private fields as unused.
            own = includers & {path.removesuffix(".h") + ".cc"}
            source = nearest(path, own or (includers & pending) or includers or [path])
        if source not in batch_of:  # Only another configuration builds it.
            similar = [other for other in built if set(includes[other]) & set(includes[source])]
            batch_of[source] = Batch(batch_of[nearest(source, similar or built)].flags, [source])
        batch_of[source].pending.append(path)
        batch_of[source].needed.add(source)
    return list({id(batch): batch for batch in batch_of.values() if batch.pending}.values())


def run_clang_tidy(batch: Batch) -> subprocess.CompletedProcess[str]:
    paths = [path for path in batch.sources if path in batch.needed]
    paths += [path for path in batch.pending if path not in paths]
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as unit:
        unit.write("#include <cstdint>\n")  # The containers of Debian's Abseil omit it.
        unit.writelines(f'#include "{path}"  // NOLINT\n' for path in paths)
        unit.flush()
        command = ["clang-tidy-22", "--quiet", f"--config-file={CONFIG}", unit.name, "--"]
        return subprocess.run(command + batch.flags, capture_output=True, text=True,
                              errors="replace", check=False)


def report_failures(batch: Batch, result: subprocess.CompletedProcess[str],
                    pending: set[str]) -> set[str]:
    """Prints the findings in pending files, and returns the files that failed."""
    matches = list(DIAGNOSTIC.finditer(result.stdout))
    compiled = all(match[1] and match[2] != "clang-diagnostic-error" for match in matches)
    if not compiled or result.returncode not in ((0, 1) if matches else (0,)):
        print(result.stdout + result.stderr, end="")
        print(f"lint: clang-tidy could not check {' '.join(batch.pending)}")
        return set(batch.pending)
    failed = set()
    ends = [match.start() for match in matches[1:]] + [len(result.stdout)]
    for match, end in zip(matches, ends):
        path = os.path.relpath(match[1])
        if path in pending:
            failed.add(path)
            print(result.stdout[match.start():end], end="")
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", action="store_true", help="also lint the files in the cache")
    parser.add_argument("--list", action="store_true", help="only print the files to be linted")
    parser.add_argument("--build-dir", type=Path, default=Path("build/release"),
                        help="a configured build with its generated headers (%(default)s)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)),
                        help="the number of clang-tidy processes (%(default)s)")
    options = parser.parse_args()

    files = list_cpp_files()
    config = read(CONFIG)
    keys = {path: fingerprint(read(path), config) for path in files}
    cache = load_cache() & set(keys.values())
    pending = {path for path in files if options.all or keys[path] not in cache}
    if options.list:
        sys.stdout.writelines(f"{path}\n" for path in sorted(pending))
        return 0

    save_cache(cache)
    batches = plan_batches(options.build_dir, files, pending) if pending else []
    failed: set[str] = set()
    pool = ThreadPoolExecutor(options.jobs)
    try:
        runs = {pool.submit(run_clang_tidy, batch): batch for batch in batches}
        for number, run in enumerate(as_completed(runs), 1):
            batch = runs[run]
            failed |= report_failures(batch, run.result(), pending)
            for path in batch.pending:
                # If either file was edited meanwhile, it is unknown which version was checked.
                if os.path.isfile(path) and fingerprint(read(path), read(CONFIG)) == keys[path]:
                    cache.add(keys[path])
            for path in failed:
                cache.discard(keys[path])
            save_cache(cache)  # An interrupted run keeps its progress.
            print(f"lint: finished batch {number} of {len(batches)}", flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
    print(f"lint: checked {len(pending)} of {len(files)} C++ files; {len(failed)} did not pass")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

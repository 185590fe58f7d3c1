"""The steps and the long suites of ./dev release-check. See docs/release.md."""

import re
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

# The Go tests of this package are compiled only by `./dev compat robustness`.
ROBUSTNESS_PACKAGE = "suite/robustness"

# The tests in which members of the last release take part, by package.
FORMER_RELEASE_TESTS = {
    "cluster": "TestRollingUpgradeAndBack",
    "differential": "TestMixed",
    "runbooks": "TestProductionUpgradeAndRollback",
}

# A step's subject starts with every file and names what cannot affect the step, so that a new
# folder is covered.
EXCEPT_RECORD = "!.ci/release-results.json"
# The server contains the manual, but only the console's tests and the packages' depend on that.
CODE = ("**", "!docs", "!**/*.md", "!.ci")
CPP_TESTS = (*CODE, "!tests/compat", "!tests/console")
# The README of a suite describes it, and is no part of its subject.
EXCEPT_READMES = "!tests/**/README.md"


@dataclass(frozen=True)
class Step:
    name: str
    # A bash command, which runs in the root of the repository.
    command: str
    # The files whose change makes the step due, as patterns of files and folders. The last pattern
    # that matches a file decides, and one that starts with "!" excludes it.
    subject: tuple[str, ...]
    is_long: bool = False

    def covers(self, file: str) -> bool:
        path = PurePosixPath(file)
        for pattern in reversed(self.subject):
            glob = pattern.removeprefix("!")
            if path.full_match(glob) or path.full_match(f"{glob}/**"):
                return glob == pattern
        return False


def last_release(root: Path) -> str:
    """Returns the commit of the last release."""
    return (root / ".ci/released-commits").read_text().splitlines()[-1].split()[0]


def compat_packages(root: Path) -> list[str]:
    """Returns the folders of tests/compat that have Go tests and belong to its module."""
    compat = root / "tests/compat"
    modules = {file.parent for file in compat.rglob("go.mod")} - {compat}
    folders = {file.parent for file in compat.rglob("*_test.go")}
    own = (folder for folder in folders if not modules & {folder, *folder.parents})
    return sorted({str(folder.relative_to(compat)) for folder in own} - {ROBUSTNESS_PACKAGE})


def with_former_release(commit: str, command: str) -> str:
    """Returns a command that builds the server of `commit` and then runs `command` with it.

    An earlier build is reused only if it was completed, is unmodified and still starts.
    """
    tree = f"build/former/{commit}"
    server = f"{tree}/build/release/kvorum"
    is_usable = f"sha256sum --check --status {tree}/built && {server} --version"
    build = (
        f"rm -rf {tree} && mkdir {tree} && git archive {commit} | tar -x -C {tree} && "
        f".ci/former-dev {tree} build --target kvorum && sha256sum {server} >{tree}/built"
    )
    return (
        f"mkdir -p build/former && "
        f"flock {tree}.lock bash -o pipefail -c '{is_usable} || {{ {build}; }}' && "
        f"export KVORUM_FORMER_BIN=$PWD/{server} && {command}"
    )


def resumable(directory: str, results: str, command: str) -> str:
    """Returns a command that runs `command`, which skips the tests that have `results`.

    That pattern is relative to `directory`. The results are deleted first, unless the last run was
    of the same commit and did not pass.
    """
    unfinished = f"{directory}/unfinished"
    return (
        f"mkdir -p {directory} && "
        f"{{ git rev-parse HEAD | cmp -s - {unfinished} || rm -rf {directory}/{results}; }} && "
        f"git rev-parse HEAD >{unfinished} && {command} && rm {unfinished}"
    )


def compat_subject(root: Path, *packages: str) -> tuple[str, ...]:
    """Returns the code with the Go tests of only these packages, and the pages that they name.

    It has the C++ tests too, because the Go tests run some of their programs.
    """
    folders = [root / "tests/compat" / package for package in packages]
    source = "".join(file.read_text() for folder in folders for file in folder.glob("*.go"))
    # A name in a string, as in "cluster.md", "docs/helm.md" or "*.md".
    pages = sorted({f"docs/{name}" for name in re.findall(r'["/]([\w*-]+\.md)"', source)})
    tests = [f"{folder.relative_to(root)}/*_test.go" for folder in folders]
    others = ("!tests/console", "!tests/compat/**/*_test.go")
    return (*CODE, ".ci/former-dev", *others, *tests, *pages)


def compat_step(root: Path, package: str, former: str) -> Step:
    name = "compat" if package == "." else "compat-" + package.replace("/", "-")
    command = f"COMPAT_SHORT=1 ./dev compat -package {package}"
    return Step(name, with_former_release(former, command), compat_subject(root, package))


def upgrade_step(root: Path, former: str) -> Step:
    command = " && ".join(
        f"./dev compat -package {package} -run {pattern}"
        for package, pattern in FORMER_RELEASE_TESTS.items()
    )
    subject = compat_subject(root, *FORMER_RELEASE_TESTS)
    return Step("upgrade", with_former_release(former, command), subject)


def release_steps(root: Path) -> list[Step]:
    """Returns the steps in the order in which they run."""
    former = last_release(root)
    return [
        Step("lint", "./dev check --no-test && ./dev lint locks", (*CODE, ".ci", EXCEPT_RECORD)),
        # These tests also check the manual, and the names of its pages in all other files.
        Step("tests", "KVORUM_ALL_STEPS=1 ./dev test --all", ("**", EXCEPT_RECORD)),
        Step(
            "failpoint-crashes",
            "./dev build --preset failpoints --target kvorum && "
            "KVORUM_ALL_STEPS=1 ./dev test --preset failpoints -R failpoint_crash_test",
            CPP_TESTS,
        ),
        Step("console", "./dev console test", ("**", "!.ci", "!tests/**/*_test.go")),
        Step("asan", "./dev test --preset asan --all", CPP_TESTS),
        Step("tsan", "./dev test --preset tsan --all", CPP_TESTS),
        Step(
            "sim",
            "./dev sim 1 --seeds 500 --keep-going && tests/sim/planted/run fsync-skipped",
            CPP_TESTS,
        ),
        *(compat_step(root, package, former) for package in compat_packages(root)),
        upgrade_step(root, former),
        Step(
            "etcd-suites",
            "./dev build --preset failpoints --target kvorum && "
            "KVORUM_FAILPOINT_BIN=build/failpoints/kvorum ./dev compat suite",
            compat_subject(root, "suite"),
        ),
        Step("robustness", "./dev compat robustness", compat_subject(root, ROBUSTNESS_PACKAGE)),
        Step("kubernetes", "./dev compat kubernetes", compat_subject(root, "kubernetes")),
        Step("debian-13", "./dev test-on trixie", CPP_TESTS),
        Step("conda", "./dev test-on conda", CPP_TESTS),
        # This includes the production page on systemd, also from the last release's tarball.
        # The files that it builds contain the manual, and are the ones to publish.
        Step("packages", "./dev release", ("**", "!.ci", ".ci/former-dev", ".ci/released-commits")),
    ]


def long_suites(root: Path) -> list[Step]:
    """Returns the long suites. A subject has the suite's own files and the code that it is for."""

    def suite(name: str, command: str, *paths: str) -> Step:
        return Step(name, command, (*" ".join(paths).split(), EXCEPT_READMES), is_long=True)

    def compat_suite(name: str, packages: list[str], *paths: str) -> Step:
        command = f"KVORUM_ALL_STEPS=1 ./dev compat -package {','.join(packages)} -timeout 3h"
        own = [f"tests/compat/{p}" if p != "." else "tests/compat/*.go" for p in packages]
        return suite(name, with_former_release(last_release(root), command), *own, harness, *paths)

    harness = "tests/compat/peers tests/compat/go.mod"
    consensus = "raft server/etcdserver server/membership server/peer server/snapshot server/stages"
    requests = "api/services proto mvcc/store mvcc/watch server/apply server/calls server/lease"
    startup = "server/bootstrap server/datadir server/state server/takeover"
    storage = f"wal mvcc {startup}"
    on_node = f"deploy/image deploy/lib {startup} tests/compat/node tests/compat/helm"
    # The suites on nodes also upgrade from the last release.
    on_node += f" {harness} .ci/released-commits .ci/former-dev tests/deploy/build-previous-release"

    cluster_packages = ["cluster", "healing"]
    storage_packages = ["damage", "utl"]
    named_packages = {*cluster_packages, *storage_packages, "failover", "runbooks"}
    other_packages = sorted({*compat_packages(root)} - named_packages)
    served = f"{requests} api net cmd server features"
    migration = "deploy/migrate docs/migrate.md"
    fuzz_targets = [f.name.removesuffix("_fuzz.cc") for f in root.glob("tests/fuzz/*_fuzz.cc")]
    side_by_side = "build/release-check/side-by-side"
    run_side_by_side = f"./dev compat kubernetes side-by-side -dir {side_by_side}"
    return [
        compat_suite("compat-cluster-full", cluster_packages, "raft server features"),
        compat_suite("compat-storage-full", storage_packages, storage, "cmd/kvorumutl"),
        compat_suite("compat-failover-full", ["failover"], served, "raft"),
        compat_suite("compat-runbooks-full", ["runbooks"], served, migration),
        compat_suite("compat-other-full", other_packages, served),
        suite("console-scale", "./dev console test scale", "features/console tests/console"),
        suite(
            "robustness-full",
            "./dev compat robustness -full",
            consensus, storage, requests, harness, "tests/compat/suite",
        ),
        suite(
            "accidents",
            "./dev compat accidents",
            f"wal {startup} server/health features/health features/join features/recovery",
            harness, "tests/compat/accidents",
        ),
        suite(
            "backup-accidents",
            with_former_release(last_release(root), "./dev compat backup-accidents"),
            "features/backup cmd/kvorumutl", harness, "tests/compat/accidents",
        ),
        suite(
            "helm",
            "./dev compat helm",
            on_node, "deploy/helm deploy/monitoring/alerts.yaml features/join",
            "docs/helm*.md docs/restore.md",
        ),
        suite(
            "kubeadm",
            "./dev compat kubeadm",
            on_node, "docs/kubeadm.md docs/restore.md tests/compat/kubeadm",
        ),
        suite(
            "control-plane",
            "./dev compat control-plane",
            consensus, requests, "tests/compat/controlplane",
        ),
        suite(
            "planted-bugs", "./dev build --target kvorum_sim && tests/sim/planted/run", "tests/sim"
        ),
        suite(
            "sim-10000",
            "./dev sim 1 --seeds 10000 --keep-going",
            "tests/sim raft wal mvcc server features",
        ),
        # The first round finds a target that does not build, before the long round starts.
        suite(
            "fuzz",
            f"for seconds in 1 600; do printf '%s\\n' {' '.join(sorted(fuzz_targets))} | "
            "xargs -P $(nproc) -I TARGET ./dev fuzz TARGET $seconds || exit; done",
            "tests/fuzz api cmd/kvorum/flags features mvcc net server wal",
        ),
        # The integration tests mostly sleep, so more of them than cores run at a time. The
        # second command runs the other tests, and gives the verdict on all.
        suite(
            "kubernetes-side-by-side",
            resumable(
                side_by_side,
                "*/{results,runs}",
                f"{{ {run_side_by_side} -suite '^(integration|apiextensions)' "
                f"-parallel $((2 * $(nproc) + 1)); {run_side_by_side}; }}",
            ),
            requests, "tests/compat/kubernetes/sidebyside tests/compat/kubernetes/upstream",
        ),
        # The write rate is that of the default, 100 GB in two hours. /tmp may be a tmpfs.
        suite(
            "soak",
            "./dev soak -duration 45m -gigabytes 37.5 -dir $PWD/build/soak-data",
            "api base features mvcc net raft server wal tests/compat/soak",
        ),
    ]

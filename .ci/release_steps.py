"""The steps of ./dev release-check: the full form of every suite. See docs/release.md."""

from dataclasses import dataclass
from pathlib import Path

# The commit of every release. A rolling upgrade from each, and back, must work.
RELEASED_COMMITS = ("d624023", "a226f61", "8b0bdf9b")

SIMULATION_SEEDS = 10_000
SEEDS_PER_STEP = 2_000

# These packages need more than `go test`, and have steps of their own.
SEPARATE_PACKAGES = ("controlplane", "helm", "kubeadm", "suite/robustness")

# The tests in which members of a former release take part, by package.
FORMER_RELEASE_TESTS = {
    "cluster": "TestRollingUpgradeAndBack",
    "differential": "TestMixed",
}


@dataclass(frozen=True)
class Step:
    name: str
    # A bash command, which runs in the root of the repository.
    command: str


def compat_packages(root: Path) -> list[str]:
    """Returns the folders of tests/compat that have Go tests and belong to its module."""
    compat = root / "tests/compat"
    modules = {file.parent for file in compat.rglob("go.mod")} - {compat}
    folders = {file.parent for file in compat.rglob("*_test.go")}
    own = (folder for folder in folders if not modules & {folder, *folder.parents})
    return sorted(str(folder.relative_to(compat)) for folder in own)


def with_former_release(commit: str, command: str) -> str:
    """Returns a command that builds the server of `commit` and then runs `command` with it."""
    tree = f"build/former/{commit}"
    server = f"{tree}/build/release/kvorum"
    build = (
        f"git archive {commit} | tar -x -C {tree} && "
        f"cd {tree} && KVORUM_WERROR= ./dev build --target kvorum"
    )
    return (
        f"mkdir -p {tree} && flock {tree}.lock sh -c 'test -x {server} || {{ {build}; }}' && "
        f"export KVORUM_FORMER_BIN=$PWD/{server} && {command}"
    )


def compat_step(package: str) -> Step:
    name = "compat" if package == "." else "compat-" + package.replace("/", "-")
    command = f"KVORUM_ALL_STEPS=1 ./dev compat -package {package} -timeout 3h"
    return Step(name, with_former_release(RELEASED_COMMITS[-1], command))


def upgrade_step(commit: str) -> Step:
    command = " && ".join(
        f"./dev compat -package {package} -run {pattern}"
        for package, pattern in FORMER_RELEASE_TESTS.items()
    )
    return Step(f"upgrade-{commit}", with_former_release(commit, command))


def simulation_step(first_seed: int) -> Step:
    command = f"./dev sim {first_seed} --seeds {SEEDS_PER_STEP} --keep-going"
    return Step(f"sim-{first_seed}", command)


def release_steps(root: Path) -> list[Step]:
    """Returns the steps in the order in which they run. The slowest come last."""
    packages = [name for name in compat_packages(root) if name not in SEPARATE_PACKAGES]
    return [
        Step("lint", "./dev check --no-test && ./dev lint locks"),
        Step("tests", "KVORUM_ALL_STEPS=1 ./dev test"),
        Step(
            "failpoint-crashes",
            "./dev build --preset failpoints --target kvorum failpoint_crash_test && "
            "KVORUM_ALL_STEPS=1 ctest --preset failpoints -R failpoint_crash_test",
        ),
        Step("console", "./dev console test unit browser kubernetes scale"),
        Step("asan", "./dev test --preset asan"),
        Step("tsan", "./dev test --preset tsan"),
        Step("debian-13", "./dev test-on trixie"),
        Step("packages", "./dev release"),
        *map(upgrade_step, RELEASED_COMMITS),
        *map(compat_step, packages),
        Step(
            "etcd-suites",
            "./dev build --preset failpoints --target kvorum && "
            "KVORUM_FAILPOINT_BIN=build/failpoints/kvorum ./dev compat suite",
        ),
        Step("robustness", "./dev compat robustness -full"),
        Step("kubernetes", "./dev compat kubernetes"),
        Step("helm", "./dev compat helm"),
        Step("kubeadm", "./dev compat kubeadm"),
        Step("control-plane", "./dev compat control-plane"),
        Step("accidents", "./dev compat accidents"),
        Step(
            "backup-accidents",
            with_former_release(RELEASED_COMMITS[-1], "./dev compat backup-accidents"),
        ),
        Step("planted-bugs", "./dev build --target kvorum_sim && tests/sim/planted/run"),
        *map(simulation_step, range(1, SIMULATION_SEEDS, SEEDS_PER_STEP)),
        Step("kubernetes-side-by-side", "./dev compat kubernetes side-by-side"),
        Step("soak", "./dev soak"),
    ]

// Runs `cmake --install` into a temporary prefix and tests the installed files.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/e2e/process.h"
#include "tests/e2e/units.h"
#include "tests/testing/missing_tool.h"
#include "tests/tidy/links.h"
#include "tests/tidy/pages.h"

namespace kvorum::e2e {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class InstallTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    prefix_ = new ScratchDir;
    Install();
  }
  static void TearDownTestSuite() { delete prefix_; }

  static void Install() {
    const CommandResult result =
        RunCommand({"cmake", "--install", KVORUM_BINARY_DIR, "--prefix", prefix_->path()});
    ASSERT_EQ(result.exit_code, 0) << result.err;
  }
  static std::string Path(const std::string& name) { return prefix_->path() + "/" + name; }
  static std::string Read(const std::string& name) {
    std::ostringstream text;
    text << std::ifstream(Path(name)).rdbuf();
    EXPECT_FALSE(text.str().empty()) << name;
    return text.str();
  }
  // Runs `script` in bash, with the installed programs first in PATH.
  static CommandResult Run(const std::string& script) {
    return RunCommand({"bash", "-c", "PATH=" + Path("bin") + ":$PATH; " + script});
  }
  static bool Has(const std::string& program) {
    return Run("command -v " + program).exit_code == 0;
  }

  static ScratchDir* prefix_;
};

ScratchDir* InstallTest::prefix_ = nullptr;

TEST_F(InstallTest, TheServiceStartsWithItsSettings) {
  const std::string client = "http://127.0.0.1:" + std::to_string(FreePort());
  const std::string peer = "http://127.0.0.1:" + std::to_string(FreePort());
  std::ofstream(Path("etc/default/kvorum"), std::ios::app)
      << "ETCD_NAME=m1\nETCD_DATA_DIR=" << Path("data") << "\nETCD_LISTEN_CLIENT_URLS=" << client
      << "\nETCD_ADVERTISE_CLIENT_URLS=" << client << "\nETCD_LISTEN_PEER_URLS=" << peer
      << "\nETCD_INITIAL_ADVERTISE_PEER_URLS=" << peer << "\nETCD_INITIAL_CLUSTER=m1=" << peer
      << "\n";
  const Unit unit = ReadUnit(Read("lib/systemd/system/kvorum.service"));
  std::vector<std::string> environment = EnvironmentOf(unit);
  const std::vector<std::string> command = CommandOf(unit, environment);
  EXPECT_THAT(command, ElementsAre(Path("bin/kvorum")));
  NotifySocket notify;
  environment.push_back("NOTIFY_SOCKET=" + notify.path());
  Process server(command, environment);
  EXPECT_EQ(notify.Wait(), "READY=1") << server.output();
  EXPECT_EQ(Run("ETCDCTL_API=3 etcdctl --endpoints=" + client + " put a 1").out, "OK\n");
}

TEST_F(InstallTest, SettingsSurviveAReinstall) {
  std::ofstream(Path("etc/default/kvorum"), std::ios::app) << "# mine\n";
  Install();
  EXPECT_THAT(Read("etc/default/kvorum"), HasSubstr("# mine\n"));
}

TEST_F(InstallTest, TheBackupScriptFindsItsParserAndItsSettings) {
  std::ofstream(Path("etc/default/kvorum-backup")) << "BACKUP_KEEP_DAYS = week\r\n";
  // The host's own settings take precedence over those of the prefix.
  const std::string file =
      fs::exists("/etc/default/kvorum-backup") ? Path("etc/default/kvorum-backup") : "";
  EXPECT_THAT(
      Run("BACKUP_DIR=" + Path("backups") + " BACKUP_KEEP_AT_LEAST=0 kvorum-backup " + file).err,
      HasSubstr("BACKUP_KEEP_DAYS is 'week'"));
}

TEST_F(InstallTest, SystemdAcceptsTheUnits) {
  if (!Has("systemd-analyze")) KVORUM_MISSING_TOOL("systemd-analyze");
  for (const std::string unit : {"kvorum.service", "kvorum-backup.service", "kvorum-backup.timer",
                                 "kvorum-drill.service", "kvorum-drill.timer"}) {
    const CommandResult result =
        Run("systemd-analyze verify --man=no " + Path("lib/systemd/system/" + unit));
    EXPECT_EQ(result.exit_code, 0);
    EXPECT_THAT(result.err, Not(HasSubstr(unit))) << "a complaint names its file";
  }
}

// tests/deploy/packages runs these units with the list of an older systemd.
TEST_F(InstallTest, FilteredSystemCallsFailWithEnosys) {
  int filters = 0;
  for (const auto& file : fs::directory_iterator(Path("lib/systemd/system"))) {
    const std::string unit = Read("lib/systemd/system/" + file.path().filename().string());
    if (unit.find("\nSystemCallFilter=") == std::string::npos) continue;
    ++filters;
    EXPECT_THAT(unit, HasSubstr("\nSystemCallErrorNumber=ENOSYS\n")) << file.path();
  }
  EXPECT_GT(filters, 0);
}

TEST_F(InstallTest, ManualPagesListTheProgramOptions) {
  const std::string server = Run("kvorum --help").out;
  const std::string page = Read("share/man/man8/kvorum.8");
  std::istringstream lines(server);
  int flags = 0;
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("  --")) continue;
    std::string flag = line.substr(2, line.find(' ', 2) - 2);
    for (size_t at = 0; (at = flag.find('-', at)) != std::string::npos; at += 2) {
      flag.insert(at, "\\");
    }
    EXPECT_THAT(page, HasSubstr("\n.B " + flag + " "));
    ++flags;
  }
  EXPECT_GT(flags, 50);
  EXPECT_THAT(Read("share/man/man1/kvorumutl.1"),
              AllOf(HasSubstr("\n.SH snapshot restore\n"), HasSubstr("\n.B \\-\\-data\\-dir ")));
  EXPECT_THAT(Read("share/man/man1/kvorumctl.1"),
              AllOf(HasSubstr("\n.SH status\n"), HasSubstr("\n.B \\-\\-endpoints "),
                    HasSubstr("\n.SH EXIT STATUS\n")));
  if (!Has("groff")) return;
  for (const std::string name :
       {"man8/kvorum.8", "man1/kvorumctl.1", "man1/kvorumutl.1", "man8/kvorum-backup.8",
        "man8/kvorum-certs.8", "man8/kvorum-deploy.8", "man8/kvorum-migrate.8"}) {
    EXPECT_THAT(Run("groff -man -Tutf8 -ww -z " + Path("share/man/" + name)).err, IsEmpty());
  }
}

TEST_F(InstallTest, ScriptsHaveManualPages) {
  EXPECT_THAT(Read("share/man/man8/kvorum-backup.8"), HasSubstr("BACKUP_KEEP_DAYS"));
  EXPECT_THAT(Read("share/man/man8/kvorum-certs.8"), HasSubstr("retire\\-ca"));
  EXPECT_THAT(Read("share/man/man8/kvorum-deploy.8"), HasSubstr("\\-\\-new\\-cluster"));
  EXPECT_THAT(Read("share/man/man8/kvorum-migrate.8"), HasSubstr("\\-\\-dry\\-run"));
}

TEST_F(InstallTest, LinksInTheInstalledDocumentationResolve) {
  const fs::path root = Path("share/doc/kvorum");
  std::vector<tidy::SourceFile> pages;
  for (const fs::path& path : tidy::FilesUnder(root)) {
    if (path.extension() == ".md") pages.push_back(tidy::ReadSourceFile(root, path));
  }
  ASSERT_THAT(pages, ::testing::Contains(::testing::Field(&tidy::SourceFile::path, "README.md")));
  const tidy::Findings findings =
      tidy::CheckLinks(pages, [&](const std::string& path) { return fs::exists(root / path); });
  EXPECT_TRUE(findings.empty()) << "\n" << tidy::ToString(findings);
}

// tests/tidy checks the anchors in the sources, because the compiler may split a program's strings.
TEST_F(InstallTest, PagesNamedInMessagesAndAlertsAreInstalled) {
  const CommandResult named =
      Run("cd " + Path("") +
          " && grep -rahoE 'docs/[A-Za-z0-9-]+\\.md' bin etc lib share/kvorum share/man");
  EXPECT_THAT(named.out, AllOf(HasSubstr("docs/corruption.md"), HasSubstr("docs/slow-cluster.md")));
  std::istringstream pages(named.out);
  for (std::string page; std::getline(pages, page);) {
    EXPECT_TRUE(fs::exists(Path("share/doc/kvorum/" + page))) << page;
  }
  EXPECT_TRUE(fs::exists(Path("share/kvorum/monitoring/dashboard.json")));
}

TEST_F(InstallTest, BashCompletesTheFlagsOfAllPrograms) {
  const std::string completions = Path("share/bash-completion/completions/");
  EXPECT_EQ(Run("source " + completions +
                "kvorum; COMP_WORDS=(kvorum --snapshot-cou); "
                "COMP_CWORD=1; _kvorum; echo \"${COMPREPLY[@]}\"")
                .out,
            "--snapshot-count\n");
  EXPECT_EQ(Run("source " + completions +
                "kvorumutl; COMP_WORDS=(kvorumutl snap); COMP_CWORD=1; "
                "_kvorumutl_complete; echo \"${COMPREPLY[@]}\"")
                .out,
            "snapshot\n");
  EXPECT_EQ(Run("source " + completions +
                "kvorumctl; COMP_WORDS=(kvorumctl status --endp); COMP_CWORD=2; "
                "_kvorumctl_complete; echo \"${COMPREPLY[@]}\"")
                .out,
            "--endpoints\n");
}

// The packages get their version from CMake, which defines it separately from the program.
TEST_F(InstallTest, BuildAndProgramAgreeOnTheVersion) {
  EXPECT_THAT(Run("kvorum --version").out, HasSubstr("\nkvorum Version: " KVORUM_PROJECT_VERSION));
}

}  // namespace
}  // namespace kvorum::e2e

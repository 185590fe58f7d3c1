// Runs the command blocks in docs/ as an operator would paste them. Only host addresses and
// directories are replaced.

#include <signal.h>

#include <filesystem>
#include <fstream>

#include "tests/e2e/runbook.h"

namespace kvorum::e2e {
namespace {

using ::testing::Gt;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

std::vector<std::string> LinesOfPage(const std::string& page) {
  std::ifstream in(std::string(KVORUM_SOURCE_DIR "/docs/") + page);
  EXPECT_TRUE(in) << page;
  std::vector<std::string> lines;
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

// Returns the command blocks between `heading` and the next heading.
std::vector<std::string> Blocks(const std::string& page, const std::string& heading) {
  std::vector<std::string> blocks;
  bool below = false;
  bool inside = false;
  for (const std::string& line : LinesOfPage(page)) {
    if (line.starts_with("```")) {
      inside = !inside;
      if (inside && below) blocks.emplace_back();
    } else if (inside && below) {
      blocks.back() += line + "\n";
    } else if (!inside && line.starts_with("#")) {
      below = line.ends_with("# " + heading);
    }
  }
  EXPECT_FALSE(blocks.empty()) << page << " has no commands below '" << heading << "'";
  return blocks;
}

void ReplaceAll(std::string* text, const std::string& from, const std::string& to) {
  for (size_t at = text->find(from); at != std::string::npos; at = text->find(from, at + to.size()))
    text->replace(at, from.size(), to);
}

class PagesRunbook : public Runbook {
 protected:
  // Adapts commands to the test cluster. The docs' members m1 to m3, at 10.0.0.1 to 10.0.0.3, are
  // m0 to m2 here. The line "name=m1 address=10.0.0.1" and the service's directory are replaced
  // with those of member `i`.
  std::string Here(std::string commands, size_t i = 0) const {
    const auto machine = [](size_t member) { return "10.0.0." + std::to_string(member + 1); };
    ReplaceAll(&commands, "name=m1 address=" + machine(0), "name=m" + std::to_string(i + 1));
    ReplaceAll(&commands, "http://$address:2380", cluster_.peer_url(i));
    for (size_t member = 0; member < cluster_.size(); ++member) {
      ReplaceAll(&commands, machine(member) + ":2379", cluster_.endpoint(member));
      ReplaceAll(&commands, "http://" + machine(member) + ":2380", cluster_.peer_url(member));
      ReplaceAll(&commands, "m" + std::to_string(member + 1), Cluster::name(member));
    }
    ReplaceAll(&commands, "127.0.0.1:2379", cluster_.endpoint(i));
    ReplaceAll(&commands, "/var/lib/kvorum/data", cluster_.data_dir(i));
    ReplaceAll(&commands, "/var/lib/kvorum/", dir() + "/machine" + std::to_string(i) + "-");
    return commands;
  }

  Cluster cluster_{{.dir = dir(), .extra_args = {"--quota-backend-bytes=16777216"}}};
};

TEST_F(PagesRunbook, QuotaAndSpace) {
  cluster_.Start();
  Set("ETCDCTL_ENDPOINTS", cluster_.endpoints());
  const CommandResult full = Run(
      "for n in {1..60}; do head -c 1048576 /dev/urandom > value; etcdctl put key < value; done");
  ASSERT_THAT(full.err, HasSubstr("database space exceeded"));
  Ok(Here(Blocks("space.md", "The quota is exceeded").at(0)));
  EXPECT_THAT(Ok("etcdctl alarm list"), IsEmpty());
  EXPECT_EQ(Ok("etcdctl put small 1"), "OK\n");
}

TEST_F(PagesRunbook, BackupAndRestore) {
  cluster_.Start();
  const std::string etcdctl = EtcdctlAt(cluster_.endpoint(0));
  Ok(etcdctl + " put kept 1");
  EXPECT_THAT(Ok(Here(Blocks("backup.md", "Back up").at(0))), HasSubstr("TOTAL KEYS"));
  Ok(etcdctl + " put lost 1");
  cluster_.Stop();
  const std::vector<std::string> steps = Blocks("backup.md", "Restore");
  ASSERT_EQ(steps.size(), 3u) << "stop, restore, start";
  for (size_t i = 0; i < cluster_.size(); ++i) Ok("chown() { :; }\n" + Here(steps[1], i));
  cluster_.Start();
  EXPECT_EQ(Ok(etcdctl + " get '' --prefix --keys-only | grep ."), "kept\n");
}

TEST_F(PagesRunbook, ReplaceADeadMember) {
  cluster_.Start();
  cluster_.member(2).Signal(SIGKILL);
  cluster_.member(2).Wait();
  Ok(Here(Blocks("replace-member.md", "The cluster still has a quorum").at(0)));
  std::filesystem::remove_all(cluster_.data_dir(2));
  cluster_.StartMember(2, "existing");
  EXPECT_TRUE(cluster_.member(2).WaitForOutput("ready to serve client requests", kWaitTimeout))
      << cluster_.member(2).output();
}

TEST_F(PagesRunbook, HttpAndJson) {
  cluster_.Start();
  EXPECT_THAT(Ok(Here(Blocks("http.md", "HTTP and JSON").at(0))),
              HasSubstr("\"key\":\"Z3JlZXRpbmc=\""));
}

// Passwords are passed as in scripts, because there is no terminal to prompt on.
TEST_F(PagesRunbook, Authentication) {
  cluster_.Start();
  Set("ETCDCTL_ENDPOINTS", cluster_.endpoint(0));
  const auto block = [this](const std::string& heading) {
    std::string commands = Here(Blocks("authentication.md", heading).at(0));
    for (const std::string user : {"user add root", "user add anna", "ETCDCTL_USER=root"}) {
      ReplaceAll(&commands, user, user + ":PASSWORD");
    }
    return commands;
  };
  Ok(block("Users and roles"));
  EXPECT_THAT(Ok(block("Enable authentication")),
              HasSubstr("Authentication Enabled\nanna\nroot\n"));
  Refused("etcdctl get /config", "etcdserver: user name is empty");
  EXPECT_THAT(Ok(block("JSON")), HasSubstr("\"raft_term\""));
  Set("ETCDCTL_USER", "anna:PASSWORD");
  EXPECT_EQ(Ok("etcdctl put /app/a 1"), "OK\n");
  Refused("etcdctl put /config 1", "etcdserver: permission denied");
}

// The table's last column holds the replacement command.
TEST_F(PagesRunbook, OldCommands) {
  cluster_.Start();
  Set("ETCDCTL_ENDPOINTS", cluster_.endpoint(0));
  int commands = 0;
  for (std::string line : LinesOfPage("compatibility.md")) {
    if (!line.starts_with("| `etcdctl ") || !line.ends_with("` |")) continue;
    line.resize(line.size() - 3);
    std::string command = line.substr(line.rfind("| `") + 3);
    ReplaceAll(&command, "\\|", "|");
    ++commands;
    if (command.find(" watch ") == std::string::npos) {
      Ok(command);
      continue;
    }
    // A watch never exits, so only its first line of output is checked.
    ReplaceAll(&command, " watch ", " watch --rev=1 ");
    EXPECT_THAT(Ok("exec 3< <(exec " + command + "); read -r line <&3; kill $!; echo \"$line\""),
                SizeIs(Gt(1u)))
        << command;
  }
  EXPECT_GE(commands, 10);
}

}  // namespace
}  // namespace kvorum::e2e

// Runs the command blocks in docs/ as an operator would paste them. Only host addresses and
// directories are replaced.

#include <signal.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "tests/e2e/runbooks/runbook.h"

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
  const std::vector<std::string> steps = Blocks("space.md", "The quota is exceeded");
  ASSERT_EQ(steps.size(), 2u) << "compact, then defragment and disarm";
  Ok(Here(steps[0]));
  // A repeated compaction fails with the error that the page explains, and step 3 still works.
  EXPECT_THAT(Run(Here(steps[0])).err, HasSubstr("required revision has been compacted"));
  Ok(Here(steps[1]));
  Ok(Here(steps[1]));
  EXPECT_THAT(Ok("etcdctl alarm list"), IsEmpty());
  EXPECT_EQ(Ok("etcdctl put small 1"), "OK\n");
}

TEST_F(PagesRunbook, BackupAndRestore) {
  cluster_.Start();
  const std::string etcdctl = EtcdctlAt(cluster_.endpoint(0));
  Ok(etcdctl + " put kept 1");
  EXPECT_THAT(Ok(Here(Blocks("backup.md", "Snapshots").at(0))), HasSubstr("TOTAL KEYS"));
  Ok(etcdctl + " put lost 1");
  cluster_.Stop();
  const std::vector<std::string> steps = Blocks("restore.md", "On existing hosts");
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

// Five members of which three are lost. The survivors have restarted, so they serve no client. One
// of them has the longest Raft log, but only the other has the last acknowledged write.
TEST_F(PagesRunbook, RecoverFromQuorumLoss) {
  std::vector<std::string> flags;
  Cluster cluster(
      {.members = 5, .dir = dir(), .extra_args = {"--auto-join"}, .member_args = [&flags](size_t) {
         return flags;
       }});
  const auto kill = [&cluster](size_t i) {
    cluster.member(i).Signal(SIGKILL);
    cluster.member(i).Wait();
  };
  const auto await = [&cluster](size_t i, const std::string& text) {
    EXPECT_TRUE(cluster.member(i).WaitForOutput(text, kWaitTimeout)) << cluster.member(i).output();
  };
  const std::string ready = "ready to serve client requests";
  cluster.Start();
  const size_t longest = cluster.WaitForLeader();
  const size_t newest = (longest + 1) % 5;
  const std::vector<size_t> lost = {(longest + 2) % 5, (longest + 3) % 5, (longest + 4) % 5};
  const std::vector<size_t> followers = {newest, lost[0], lost[1], lost[2]};
  // The leader appends these writes, but cannot commit them.
  const std::string writes = "for n in {1..40}; do curl -sm 5 http://" + cluster.endpoint(longest) +
                             R"(/v3/kv/put -d '{"key":"eA=="}' & done; wait)";
  std::string pids;
  for (const size_t i : followers) pids += " " + std::to_string(cluster.member(i).pid());
  Ok("kill -KILL" + pids + "; " + writes);
  kill(longest);
  for (const size_t i : followers) cluster.StartMember(i, "new");
  await(newest, ready);
  Ok(EtcdctlAt(cluster.endpoint(newest)) + " --command-timeout=60s put acknowledged 1");
  for (const size_t i : followers) kill(i);
  for (const size_t i : lost) std::filesystem::remove_all(cluster.data_dir(i));
  for (size_t i = 0; i < 5; ++i) cluster.StartMember(i, "new");
  await(lost[0], "quorum_lost");

  const std::vector<std::string> steps = Blocks("quorum-loss.md", "Recover by hand");
  ASSERT_EQ(steps.size(), 4u) << "compare, its output, move aside, force";
  const auto on_host = [&](size_t i, std::string commands) {
    ReplaceAll(&commands, "/var/lib/kvorum/data", cluster.data_dir(i));
    ReplaceAll(&commands, "/var/lib/kvorum/", cluster.data_dir(i) + "-");
    ReplaceAll(&commands, "/etc/default/kvorum", "settings");
    return commands;
  };
  std::map<size_t, std::pair<uint64_t, uint64_t>> last_entry;  // The term and the index.
  for (const size_t i : {longest, newest}) {
    cluster.member(i).Signal(SIGTERM);
    cluster.member(i).Wait();
    const std::string out = Ok("systemctl() { :; }\n" + on_host(i, steps[0]));
    const size_t line = out.find("Last entry: term ");
    ASSERT_NE(line, std::string::npos) << out;
    std::istringstream words(out.substr(line));
    std::string word;
    words >> word >> word >> word >> last_entry[i].first >> word >> word >> last_entry[i].second;
  }
  // On a loaded host, the old leader may have stepped down before its log was the longest.
  RecordProperty("longest_log_is_older",
                 last_entry[longest].second > last_entry[newest].second ? 1 : 0);
  ASSERT_GT(last_entry[newest].first, last_entry[longest].first);

  Ok(on_host(longest, steps[2]));
  // The test starts the member in place of systemd, once the script has written the setting.
  Set("ETCDCTL_ENDPOINTS", cluster.endpoint(newest));
  Process script({"env", "--chdir=" + dir(), "bash", "-c",
                  "systemctl() { cat settings; until etcdctl get key; do sleep 1; done; }\n" +
                      on_host(newest, steps[3])},
                 environment());
  ASSERT_TRUE(script.WaitForOutput("ETCD_FORCE_NEW_CLUSTER=true", kWaitTimeout)) << script.output();
  EXPECT_THAT(script.output(), HasSubstr("ETCD_FORCE_NEW_CLUSTER_BUMP_REVISION=1000000000\n"));
  flags = {"--force-new-cluster", "--force-new-cluster-bump-revision=1000000000"};
  cluster.StartMember(newest, "new");
  await(newest, ready);
  ASSERT_FALSE(HasFailure());
  EXPECT_EQ(script.Wait(), 0) << script.output();
  EXPECT_EQ(Ok("cat settings"), "");
  flags.clear();
  cluster.StartMember(longest, "new");
  for (size_t i = 0; i < 5; ++i) await(i, ready);
  EXPECT_EQ(Ok(EtcdctlAt(cluster.endpoint(longest)) + " get acknowledged --consistency=s"),
            "acknowledged\n1\n");
  for (const size_t i : {longest, newest})
    Ok("kvorumutl check " + cluster.data_dir(i) + "-before-recovery-*");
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

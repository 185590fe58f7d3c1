// Tests the container manifests by starting members with their command lines and environment
// variables, mapped to local ports and directories.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include "cmd/kvorum/flags/syntax/yaml.h"
#include "tests/e2e/cluster.h"

namespace kvorum::e2e {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using Json = nlohmann::json;

void ReplaceText(std::string* text, const std::string& from, const std::string& to) {
  for (size_t at = text->find(from); at != std::string::npos; at = text->find(from, at + to.size()))
    text->replace(at, from.size(), to);
}

// Returns the YAML documents of a file in the source tree.
std::vector<Json> ReadManifest(const std::string& name) {
  std::ostringstream all;
  all << std::ifstream(KVORUM_SOURCE_DIR "/" + name).rdbuf();
  std::vector<Json> documents;
  std::string text = all.str();
  while (!text.empty()) {
    const size_t end = text.find("\n---\n");
    const auto yaml = flags::ParseYaml(text.substr(0, end));
    if (!yaml.ok()) Die(name + ": " + std::string(yaml.status().message()));
    documents.push_back(yaml->json);
    text = end == std::string::npos ? "" : text.substr(end + 5);
  }
  return documents;
}

struct Container {
  std::vector<std::string> command;  // Excludes the program name, which is etcd.
  std::map<std::string, std::string> variables;
  std::string script;  // If not empty, a shell runs this, which ends with "exec etcd".
};

// Certificates of 0.5.0 and earlier have a single CA.
enum class Cas { kTwo, kSingle };

class ManifestsTest : public ::testing::Test {
 protected:
  // Creates certificates as the docs describe, except that all members share one address.
  void MakeCertificates(const std::vector<std::string>& members, Cas cas) {
    std::vector<std::string> argv = {KVORUM_SOURCE_DIR "/deploy/certs/kvorum-certs", "--dir",
                                     Path("certs"), "init"};
    if (cas == Cas::kSingle) argv.emplace_back("--single-ca");
    for (const std::string& member : members) argv.push_back(member + "=127.0.0.1");
    const CommandResult result = RunCommand(argv);
    ASSERT_EQ(result.exit_code, 0) << result.err;
    if (cas == Cas::kTwo) return;
    for (const std::string& member : members) {
      fs::remove(Path("certs/members/" + member + "/peer-ca.pem"));
      fs::remove(Path("certs/members/" + member + "/peer-crl.der"));
    }
  }
  // Returns true if the first member's peer port accepts the "server" or "peer" certificate.
  bool PeerPortAccepts(const std::string& member, const std::string& kind) {
    const std::string files = Path("certs/members/" + member + "/" + kind);
    return RunCommand({"curl", "-sfk", "--cert", files + ".pem", "--key", files + "-key.pem",
                       "https://" + Address("0:2380") + "/members"})
               .exit_code == 0;
  }
  std::string Path(const std::string& name) const { return dir_.path() + "/" + name; }

  // Maps a "host:port" of a manifest to its own local port.
  std::string Address(const std::string& place) {
    std::string& address = addresses_[place];
    while (address.empty()) {
      const std::string next = "127.0.0.1:" + std::to_string(FreePort());
      if (taken_.insert(next).second) address = next;
    }
    return address;
  }

  // Starts a member for each container. `hosts` holds the name at which each is reached. All
  // containers refer to themselves by the same names, 0.0.0.0 and localhost.
  void Start(std::vector<Container> containers, const std::vector<std::string>& hosts,
             std::map<std::string, std::string> directories) {
    for (size_t i = 0; i < containers.size(); ++i) {
      const std::string own = std::to_string(i) + "/";
      const auto here = [&](std::string text) {
        for (const std::string port : {":2379", ":2380", ":2381"}) {
          for (size_t j = 0; j < hosts.size(); ++j) {
            ReplaceText(&text, hosts[j] + port, Address(std::to_string(j) + port));
          }
          ReplaceText(&text, "0.0.0.0" + port, Address(std::to_string(i) + port));
          ReplaceText(&text, "localhost" + port, Address(std::to_string(i) + port));
        }
        for (const auto& [from, to] : directories) {
          const std::string member = to.ends_with("/") ? to + hosts[i] + "/" : to;
          ReplaceText(&text, from, member);
        }
        ReplaceText(&text, "/var/lib/etcd", Path("data" + own));
        return text;
      };
      std::vector<std::string> argv = {ServerBinary()};
      for (const std::string& word : containers[i].command) argv.push_back(here(word));
      if (!containers[i].script.empty()) {
        argv = {"sh", "-c", here(containers[i].script), ServerBinary()};
        ReplaceText(&argv[2], "exec etcd", "exec \"$0\"");
      }
      std::vector<std::string> variables = {"ETCDCTL_API=3"};
      for (const auto& [name, value] : containers[i].variables) {
        variables.push_back(name + "=" + here(value));
      }
      environments_.push_back(variables);
      members_.push_back(std::make_unique<Process>(argv, variables));
    }
    for (const auto& member : members_) {
      ASSERT_TRUE(member->WaitForOutput("ready to serve client requests", kWaitTimeout))
          << member->output();
      EXPECT_THAT(member->output(), Not(HasSubstr("unrecognized environment variable")));
    }
  }

  // Runs etcdctl as it would run in the container of member i.
  std::string Etcdctl(size_t i, const std::vector<std::string>& args) const {
    std::vector<std::string> argv = {"etcdctl"};
    argv.insert(argv.end(), args.begin(), args.end());
    const CommandResult result = RunCommand(argv, environments_.at(i));
    EXPECT_EQ(result.exit_code, 0) << result.err;
    return result.out;
  }

  const ScratchDir dir_;
  std::map<std::string, std::string> addresses_;
  std::set<std::string> taken_;
  std::vector<std::vector<std::string>> environments_;
  std::vector<std::unique_ptr<Process>> members_;
};

class ComposeTest : public ManifestsTest,
                    public ::testing::WithParamInterface<std::pair<size_t, Cas>> {};

TEST_P(ComposeTest, MembersFormACluster) {
  const auto [size, cas] = GetParam();
  const Json compose =
      ReadManifest("deploy/compose/" + std::to_string(size) + "-members.yaml").at(0);
  std::vector<Container> containers;
  std::vector<std::string> names;
  for (const auto& [name, service] : compose.at("services").items()) {
    names.push_back(name);
    containers.push_back(
        {.variables = service.at("environment").get<std::map<std::string, std::string>>(),
         .script = service.at("command").at(2).get<std::string>()});
    EXPECT_TRUE(service.at("read_only").get<bool>());
    EXPECT_TRUE(compose.at("volumes").contains(name));
  }
  ASSERT_EQ(names.size(), size);
  MakeCertificates(names, cas);
  Start(containers, names, {{"/certs/", Path("certs/members/")}});
  EXPECT_TRUE(PeerPortAccepts("m2", "peer"));
  EXPECT_EQ(PeerPortAccepts("m2", "server"), cas == Cas::kSingle);
  EXPECT_THAT(Etcdctl(0, {"put", "a", "1"}), "OK\n");
  const Json& health = compose.at("services").at(names.back()).at("healthcheck").at("test");
  ASSERT_EQ(health.at(0), "CMD");
  ASSERT_EQ(health.at(1), "etcdctl");
  Etcdctl(names.size() - 1, {health.begin() + 2, health.end()});
  Etcdctl(0, {"endpoint", "health", "--cluster"});
}

INSTANTIATE_TEST_SUITE_P(Deploy, ComposeTest,
                         ::testing::Values(std::pair(3uz, Cas::kTwo), std::pair(5uz, Cas::kTwo),
                                           std::pair(3uz, Cas::kSingle)));

// Expands pod fields into environment variables, and variables into the command, as Kubernetes
// does.
Container ContainerOf(const Json& pod, const std::map<std::string, std::string>& fields) {
  const Json& described = pod.at("containers").at(0);
  Container container;
  for (const Json& variable : described.value("env", Json::array())) {
    container.variables[variable.at("name")] =
        variable.contains("value")
            ? variable.at("value").get<std::string>()
            : fields.at(variable.at("valueFrom").at("fieldRef").at("fieldPath"));
  }
  container.command = described.at("command").get<std::vector<std::string>>();
  EXPECT_EQ(container.command.at(0), "etcd");
  container.command.erase(container.command.begin());
  for (std::string& word : container.command) {
    for (const auto& [name, value] : container.variables) {
      ReplaceText(&word, "$(" + name + ")", value);
    }
    EXPECT_THAT(word, Not(HasSubstr("$(")));
  }
  return container;
}

// Fills a projected volume from the files of one Secret. As in the kubelet, later sources override
// earlier ones.
void ProjectSecret(const Json& volume, const fs::path& secret, const fs::path& to) {
  constexpr auto kOverwrite = fs::copy_options::overwrite_existing;
  fs::create_directory(to);
  for (const Json& source : volume.at("projected").at("sources")) {
    const Json items = source.at("secret").value("items", Json::array());
    if (items.empty()) fs::copy(secret, to, kOverwrite | fs::copy_options::recursive);
    for (const Json& item : items) {
      fs::copy(secret / item.at("key").get<std::string>(), to / item.at("path").get<std::string>(),
               kOverwrite);
    }
  }
}

class StatefulSetTest : public ManifestsTest, public ::testing::WithParamInterface<Cas> {};

INSTANTIATE_TEST_SUITE_P(Deploy, StatefulSetTest, ::testing::Values(Cas::kTwo, Cas::kSingle));

TEST_P(StatefulSetTest, MembersFormACluster) {
  const Json set = ReadManifest("deploy/kubernetes/kvorum.yaml").at(2);
  ASSERT_EQ(set.at("kind"), "StatefulSet");
  const Json& pod = set.at("spec").at("template").at("spec");
  std::vector<Container> containers;
  std::vector<std::string> hosts;
  for (int i = 0; i < set.at("spec").at("replicas"); ++i) {
    const std::string name = "kvorum-" + std::to_string(i);
    containers.push_back(
        ContainerOf(pod, {{"metadata.name", name}, {"metadata.namespace", "default"}}));
    hosts.push_back(name + ".kvorum.default.svc");
  }
  MakeCertificates({"kvorum"}, GetParam());
  ProjectSecret(pod.at("volumes").at(0), Path("certs/members/kvorum"), Path("volume"));
  Start(containers, hosts, {{"/certs", Path("volume")}});
  EXPECT_TRUE(PeerPortAccepts("kvorum", "peer"));
  EXPECT_EQ(PeerPortAccepts("kvorum", "server"), GetParam() == Cas::kSingle);
  Etcdctl(0, {"endpoint", "health", "--cluster"});
  const Json& probes = pod.at("containers").at(0);
  for (const std::string probe : {"startupProbe", "livenessProbe", "readinessProbe"}) {
    const std::string path = probes.at(probe).at("httpGet").at("path");
    EXPECT_EQ(RunCommand({"curl", "-sf", "http://" + Address("0:2381") + path}).exit_code, 0);
  }
}

TEST_F(ManifestsTest, KubeadmStaticPod) {
  MakeCertificates({"node-1"}, Cas::kSingle);
  fs::create_directories(Path("pki"));
  const std::string made = Path("certs/members/node-1/");
  for (const std::string name : {"server", "peer"}) {
    fs::copy(made + name + ".pem", Path("pki/" + name + ".crt"));
    fs::copy(made + name + "-key.pem", Path("pki/" + name + ".key"));
  }
  fs::copy(made + "ca.pem", Path("pki/ca.crt"));
  Container container =
      ContainerOf(ReadManifest("tests/deploy/kubeadm-etcd.yaml").at(0).at("spec"), {});
  // The node's two addresses are the same address in this test.
  for (std::string& word : container.command) ReplaceText(&word, "127.0.0.1:", "localhost:");
  for (std::string& word : container.command) ReplaceText(&word, "https://localhost:2379,", "");
  container.variables = {{"ETCDCTL_ENDPOINTS", "https://10.0.0.1:2379"},
                         {"ETCDCTL_CACERT", "/etc/kubernetes/pki/etcd/ca.crt"},
                         {"ETCDCTL_CERT", "/etc/kubernetes/pki/etcd/server.crt"},
                         {"ETCDCTL_KEY", "/etc/kubernetes/pki/etcd/server.key"}};
  Start({container}, {"10.0.0.1"}, {{"/etc/kubernetes/pki/etcd", Path("pki")}});
  EXPECT_THAT(Etcdctl(0, {"member", "list"}), HasSubstr(", node-1, "));
  EXPECT_EQ(RunCommand({"curl", "-sf", "http://" + Address("0:2381") + "/readyz"}).exit_code, 0);
}

}  // namespace
}  // namespace kvorum::e2e

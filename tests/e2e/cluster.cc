#include "tests/e2e/cluster.h"

#include <gtest/gtest.h>
#include <signal.h>

namespace kvorum::e2e {

Cluster::Cluster(Options options) : options_(std::move(options)), members_(options_.members) {
  while (ports_.size() < 2 * size()) ports_.push_back(FreePort());
}

std::string Cluster::endpoint(size_t i) const {
  return "127.0.0.1:" + std::to_string(ports_[2 * i]);
}

std::string Cluster::endpoints() const {
  std::string all;
  for (size_t i = 0; i < size(); ++i) all += (i > 0 ? "," : "") + endpoint(i);
  return all;
}

std::string Cluster::peer_url(size_t i) const {
  return options_.peer_scheme + "://127.0.0.1:" + std::to_string(ports_[2 * i + 1]);
}

std::string Cluster::initial_cluster() const {
  std::string all;
  for (size_t i = 0; i < size(); ++i) all += (i > 0 ? "," : "") + name(i) + "=" + peer_url(i);
  return all;
}

void Cluster::StartMember(size_t i, const std::string& state) {
  std::vector<std::string> argv = {ServerBinary(),
                                   "--name=" + name(i),
                                   "--data-dir=" + data_dir(i),
                                   "--listen-client-urls=http://" + endpoint(i),
                                   "--advertise-client-urls=http://" + endpoint(i),
                                   "--listen-peer-urls=" + peer_url(i),
                                   "--initial-advertise-peer-urls=" + peer_url(i),
                                   "--initial-cluster=" + initial_cluster(),
                                   "--initial-cluster-token=" + options_.token,
                                   "--initial-cluster-state=" + state};
  argv.insert(argv.end(), options_.extra_args.begin(), options_.extra_args.end());
  if (options_.member_args) {
    const std::vector<std::string> args = options_.member_args(i);
    argv.insert(argv.end(), args.begin(), args.end());
  }
  members_[i] =
      std::make_unique<Process>(argv, options_.env ? options_.env(i) : std::vector<std::string>{});
}

void Cluster::Start(const std::string& state) {
  for (size_t i = 0; i < size(); ++i) StartMember(i, state);
  for (size_t i = 0; i < size(); ++i) {
    EXPECT_TRUE(member(i).WaitForOutput("ready to serve client requests", kWaitTimeout))
        << member(i).output();
  }
}

void Cluster::Stop() {
  for (size_t i = 0; i < size(); ++i) {
    member(i).Signal(SIGTERM);
    // etcd exits with the status of the signal.
    const int exit_code = member(i).Wait();
    EXPECT_TRUE(exit_code == 0 || exit_code == 128 + SIGTERM) << exit_code << member(i).output();
  }
}

CommandResult Cluster::Etcdctl(size_t i, const std::vector<std::string>& args,
                               const std::string& input) const {
  std::vector<std::string> argv = {"etcdctl", "--endpoints=" + endpoint(i),
                                   "--command-timeout=60s"};
  argv.insert(argv.end(), args.begin(), args.end());
  return RunCommand(argv, {"ETCDCTL_API=3"}, input, std::chrono::seconds(90));
}

size_t Cluster::WaitForLeader(std::optional<size_t> but) const {
  const auto end = std::chrono::steady_clock::now() + kWaitTimeout;
  while (std::chrono::steady_clock::now() < end) {
    for (size_t i = 0; i < size(); ++i) {
      // Columns: endpoint, ID, version, size, is leader, ...
      const std::string status = Etcdctl(i, {"endpoint", "status"}).out;
      if (i != but && status.find("B, true, ") != std::string::npos) return i;
    }
  }
  ADD_FAILURE() << "nobody leads";
  return 0;
}

}  // namespace kvorum::e2e

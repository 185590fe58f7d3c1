#pragma once
// A kvorum cluster of real processes on free loopback ports. Not thread-safe.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {

// Timeout for operations that last a second or two on an idle host.
inline constexpr std::chrono::minutes kWaitTimeout(2);

// Members are named m0, m1, and so on. Their data directories outlive the processes, and each
// member keeps its ports across restarts.
class Cluster {
 public:
  struct Options {
    size_t members = 3;
    std::string dir;  // Parent of the data directories.
    std::string token = "etcd-cluster";
    std::vector<std::string> extra_args = {};
    std::string peer_scheme = "http";
    // Returns additional arguments for member i.
    std::function<std::vector<std::string>(size_t)> member_args = nullptr;
    // Returns the environment of member i, as "NAME=value" strings.
    std::function<std::vector<std::string>(size_t)> env = nullptr;
  };

  // Chooses the ports but does not start any member.
  explicit Cluster(Options options);

  size_t size() const { return options_.members; }
  // endpoint returns "127.0.0.1:port". endpoints returns those of all members, separated by commas.
  std::string endpoint(size_t i) const;
  std::string endpoints() const;
  static std::string name(size_t i) { return "m" + std::to_string(i); }
  std::string peer_url(size_t i) const;
  std::string data_dir(size_t i) const { return options_.dir + "/" + name(i); }
  // Returns the value for --initial-cluster.
  std::string initial_cluster() const;
  Process& member(size_t i) { return *members_[i]; }

  // Starts all members and waits until they are ready. Fails the test if one does not become ready.
  void Start(const std::string& state = "new");
  // Starts member i, replacing its previous process. Does not wait until it is ready.
  void StartMember(size_t i, const std::string& state);
  // Stops the members one at a time with SIGTERM, so that a leader can transfer leadership to a
  // running member. Fails the test if a member exits with an error.
  void Stop();

  // Runs etcdctl against member i.
  CommandResult Etcdctl(size_t i, const std::vector<std::string>& args,
                        const std::string& input = "") const;
  // Polls until a member other than `but` reports that it is the leader, and returns its index.
  size_t WaitForLeader(std::optional<size_t> but = std::nullopt) const;

 private:
  Options options_;
  std::vector<int> ports_;  // Two per member: the client port and the peer port.
  std::vector<std::unique_ptr<Process>> members_;
};

}  // namespace kvorum::e2e

#pragma once
// Runbook tests run the commands of etcd operators verbatim in bash. They use the first etcdctl in
// PATH, which is normally Debian's 3.4.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/e2e/cluster.h"

namespace kvorum::e2e {

// Scripts run with -euo pipefail in dir(), with kvorumutl in PATH and with the variables from
// Set().
class Runbook : public ::testing::Test {
 protected:
  Runbook();

  const std::string& dir() const { return dir_.path(); }
  // Sets a variable for all later scripts. etcdctl 3.4 rejects a setting that is given both as an
  // ETCDCTL_* variable and as a flag.
  void Set(const std::string& name, const std::string& value);
  // Returns the environment for a Process that is part of the runbook.
  const std::vector<std::string>& environment() const { return environment_; }

  // Returns an etcdctl command that overrides the configured endpoints.
  static std::string EtcdctlAt(const std::string& endpoints) {
    return "ETCDCTL_ENDPOINTS=" + endpoints + " etcdctl";
  }

  CommandResult Run(const std::string& script) const;
  // Returns true if `tool` is installed and can restore snapshots. etcdctl can up to version 3.5.
  bool Restores(const std::string& tool) const;
  // Runs a script that must exit with 0, and returns its standard output.
  std::string Ok(const std::string& script) const;
  // Runs a script that must exit with 1 and print "Error: " followed by `error`.
  void Refused(const std::string& script, const std::string& error) const;
  // Returns a numeric field, such as "dbSize", of the member's JSON status.
  int64_t Status(const std::string& endpoint, const std::string& name) const;

 private:
  ScratchDir dir_;
  std::vector<std::string> environment_;
};

}  // namespace kvorum::e2e

#pragma once
// Reads settings and etcd's expected result for each from config_keys.txt and flag_values.txt. Each
// line holds a setting or, if indented by two spaces, the error for the preceding setting.
// tests/compat checks the same files against etcd. A deliberate difference follows on its own line,
// as "> accepted", or as "> " and kvorum's error.

#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

namespace kvorum::flags {

struct Expectation {
  std::string setting;
  std::string error;  // Empty if the setting is accepted.
};

inline std::vector<Expectation> ReadExpectations(const std::string& name) {
  std::ifstream golden(FLAGS_TESTDATA "/" + name);
  std::vector<Expectation> all;
  for (std::string line; std::getline(golden, line);) {
    if (line.empty() || line[0] == '#') continue;
    if (line[0] == '>') {
      all.back().error = line == "> accepted" ? "" : line.substr(2);
    } else if (line[0] != ' ') {
      all.push_back({.setting = line});
    } else {
      all.back().error = line.substr(2);
    }
  }
  EXPECT_FALSE(all.empty()) << name;
  return all;
}

// This error is checked last, so getting it shows that all other settings were accepted.
constexpr char kNeverStartsError[] =
    "cipher suites cannot be configured when only TLS1.3 is enabled";

}  // namespace kvorum::flags

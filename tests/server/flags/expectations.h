#pragma once
// Settings and etcd's word on each, from config_keys.txt and flag_values.txt: a setting a line, and
// behind two blanks the error of the one before it. tests/compat asks an etcd for the same.
// A deliberate difference follows on a line of its own: "> accepted", or "> " and kvorum's error.

#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

namespace kvorum::server::flags {

struct Expectation {
  std::string setting;
  std::string error;  // empty: it is taken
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

// Its error comes behind every other complaint: what stands beside these two was taken.
constexpr char kNeverStartsError[] =
    "cipher suites cannot be configured when only TLS1.3 is enabled";

}  // namespace kvorum::server::flags

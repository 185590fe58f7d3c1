#pragma once
// Redactor removes key prefixes and tokens from the members' responses. Equal texts get equal
// aliases, such as "hidden-2", so that a report still shows where the members differ. An alias is
// a counter, because a digest would confirm a guess. It is not thread-safe.

#include <map>
#include <string>

#include "proto/kvorum.pb.h"

namespace kvorum::ctl {

class Redactor {
 public:
  void Redact(kvorumpb::DescribeResponse* response);
  // Returns `text`, which is in Prometheus' text format, with aliases in the labels of quotas.
  std::string RedactMetrics(const std::string& text);

 private:
  std::string Alias(const std::string& text);

  std::map<std::string, size_t> aliases_;
};

}  // namespace kvorum::ctl

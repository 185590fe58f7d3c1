#include "features/audit/key_filter.h"

#include <algorithm>
#include <string>

#include "mvcc/mvcc.h"
#include "mvcc/prefix_end.h"

namespace kvorum::audit {
namespace {

bool IsWithin(const mvcc::KeyRange& range, std::string_view prefix) {
  if (!range.key.starts_with(prefix)) return false;
  if (range.single()) return true;
  const std::string end = mvcc::PrefixEnd(std::string(prefix));
  if (mvcc::KeyRange{.key = prefix, .end = end}.unbounded()) return true;
  return !range.unbounded() && range.end <= end;
}

}  // namespace

bool IsExcluded(const Options& options, std::string_view key, std::string_view range_end) {
  return std::ranges::any_of(options.exclude_prefixes, [&](const std::string& prefix) {
    return IsWithin({.key = key, .end = range_end}, prefix);
  });
}

bool IsAudited(const Options& options, const KeyOp& op) {
  const mvcc::KeyRange range{.key = op.key, .end = op.range_end};
  const auto overlaps = [&range](const std::string& prefix) {
    return range.key.starts_with(prefix) || range.Contains(prefix);
  };
  if (op.kind == KeyOp::Kind::kRead && std::ranges::none_of(options.read_prefixes, overlaps)) {
    return false;
  }
  return !IsExcluded(options, op.key, op.range_end);
}

}  // namespace kvorum::audit

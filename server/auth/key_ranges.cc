#include "server/auth/key_ranges.h"

#include <iterator>
#include <utility>

namespace kvorum::server {
namespace {

constexpr std::string_view kFromKeyOn("\0", 1);

// Returns true if `end` >= `other`, where "" is greater than every key.
bool Reaches(std::string_view end, std::string_view other) {
  return end.empty() || (!other.empty() && end >= other);
}

}  // namespace

std::string EndOfRange(std::string_view key, std::string_view end) {
  if (end == kFromKeyOn) return "";
  if (!end.empty()) return std::string(end);
  return std::string(key) + '\0';
}

bool IsReversedRange(std::string_view key, std::string_view end) {
  return !end.empty() && end != kFromKeyOn && end < key;
}

bool IsPermissionRange(std::string_view key, std::string_view end) {
  return !key.empty() && (end.empty() || end == kFromKeyOn || key < end);
}

void KeyRanges::Add(std::string_view key, std::string_view end) {
  if (!IsPermissionRange(key, end)) return;
  std::string first(key);
  std::string last = EndOfRange(key, end);
  auto it = ends_.upper_bound(first);
  if (it != ends_.begin() && Reaches(std::prev(it)->second, first)) {
    --it;
    first = it->first;
  }
  while (it != ends_.end() && Reaches(last, it->first)) {
    if (Reaches(it->second, last)) last = it->second;
    it = ends_.erase(it);
  }
  ends_.emplace(std::move(first), std::move(last));
}

bool KeyRanges::Cover(std::string_view key, std::string_view end) const {
  if (key.empty()) return false;
  auto it = ends_.upper_bound(key);
  if (it == ends_.begin()) return false;
  --it;
  const bool holds_key = it->second.empty() || key < it->second;
  return holds_key && Reaches(it->second, EndOfRange(key, end));
}

}  // namespace kvorum::server

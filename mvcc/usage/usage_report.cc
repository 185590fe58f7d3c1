#include "mvcc/usage/usage_report.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/strings.h"

namespace kvorum::mvcc {
namespace {

constexpr int64_t kMaxUsageDepth = 16;
constexpr int64_t kDefaultUsagePrefixes = 50;
constexpr int64_t kMaxUsagePrefixes = 2000;
constexpr int64_t kMaxUsageTopKeys = 100;

Status CheckUsageBound(std::string_view what, int64_t value, int64_t max) {
  if (value < 0) return absl::InvalidArgumentError(StrCat(what, " must not be negative"));
  if (value > max) return absl::InvalidArgumentError(StrCat(what, " must be at most ", max));
  return absl::OkStatus();
}

void FillPrefixUsage(const std::string& prefix, const KeyFootprint& footprint, int64_t children,
                     kvorumpb::PrefixUsage* out) {
  out->set_prefix(prefix);
  out->set_keys(footprint.keys);
  out->set_live_bytes(footprint.live_bytes);
  out->set_history_bytes(footprint.history_bytes);
  out->set_revisions(footprint.revisions);
  out->set_omitted_children(children);
}

void FillKeyUsage(const std::string& key, const KeyFootprint& footprint, kvorumpb::KeyUsage* out) {
  out->set_key(key.substr(0, kMaxUsageNameBytes));
  out->set_truncated(key.size() > kMaxUsageNameBytes);
  out->set_live_bytes(footprint.live_bytes);
  out->set_history_bytes(footprint.history_bytes);
  out->set_revisions(footprint.revisions);
}

}  // namespace

Status NormalizeUsageRequest(kvorumpb::UsageRequest* request) {
  RETURN_IF_ERROR(CheckUsageBound("the length of the prefix", std::ssize(request->prefix()),
                                  kMaxUsageNameBytes));
  RETURN_IF_ERROR(CheckUsageBound("the depth", request->depth(), kMaxUsageDepth));
  RETURN_IF_ERROR(CheckUsageBound("the limit", request->limit(), kMaxUsagePrefixes));
  RETURN_IF_ERROR(CheckUsageBound("the number of top keys", request->top_keys(), kMaxUsageTopKeys));
  if (request->separator().size() > 1) {
    return absl::InvalidArgumentError("the separator must be a single byte");
  }
  if (request->depth() == 0) request->set_depth(1);
  if (request->limit() == 0) request->set_limit(kDefaultUsagePrefixes);
  if (request->separator().empty()) request->set_separator("/");
  return absl::OkStatus();
}

bool UsageReport::Ranking::RanksBefore(const Item& a, const Item& b) {
  return a.score != b.score ? a.score > b.score : a.name < b.name;
}

void UsageReport::Ranking::Offer(int64_t score, std::string_view name,
                                 const KeyFootprint& footprint, int64_t children) {
  if (capacity_ == 0) return;
  if (heap_.size() == capacity_) {
    const Item& worst = heap_.front();
    if (score < worst.score || (score == worst.score && name >= worst.name)) return;
    std::pop_heap(heap_.begin(), heap_.end(), RanksBefore);
    heap_.pop_back();
  }
  heap_.push_back({score, std::string(name), footprint, children});
  std::push_heap(heap_.begin(), heap_.end(), RanksBefore);
}

std::vector<UsageReport::Item> UsageReport::Ranking::Take() {
  std::sort_heap(heap_.begin(), heap_.end(), RanksBefore);
  return std::exchange(heap_, {});
}

UsageReport::UsageReport(const kvorumpb::UsageRequest& request)
    : depth_(request.depth()),
      separator_(request.separator().front()),
      levels_{Level{.length = request.prefix().size()}},
      path_(request.prefix()),
      prefixes_(request.limit()),
      largest_(request.top_keys()),
      most_revised_(request.top_keys()) {}

size_t UsageReport::ChildLength(std::string_view key, size_t parent_length) const {
  const size_t at = key.substr(0, kMaxUsageNameBytes).find(separator_, parent_length + 1);
  return at == std::string_view::npos ? 0 : at + 1;
}

// The keys of a prefix are adjacent, so a prefix is complete at the first key outside it.
void UsageReport::Add(std::string_view key, const KeyFootprint& footprint) {
  while (levels_.size() > 1 && !key.starts_with(path_)) CloseLevel();
  while (levels_.size() <= depth_) {
    const size_t length = ChildLength(key, path_.size());
    if (length == 0) break;
    path_ = key.substr(0, length);
    levels_.push_back({.length = length});
  }
  levels_.back().footprint += footprint;
  // The extra byte marks a key as truncated.
  const std::string_view name = key.substr(0, kMaxUsageNameBytes + 1);
  largest_.Offer(footprint.bytes(), name, footprint);
  if (footprint.revisions > 1) most_revised_.Offer(footprint.revisions, name, footprint);
}

void UsageReport::CloseLevel() {
  const Level closed = levels_.back();
  levels_.pop_back();
  prefixes_.Offer(closed.footprint.bytes(), path_, closed.footprint, closed.children);
  Level& parent = levels_.back();
  parent.footprint += closed.footprint;
  ++parent.children;
  path_.resize(parent.length);
}

// A parent is at least as large as its child and has a lower name, so it ranks before the child.
void UsageReport::FillTree(kvorumpb::PrefixUsage* root) {
  FillPrefixUsage(path_, levels_.front().footprint, levels_.front().children, root);
  std::map<std::string_view, kvorumpb::PrefixUsage*> nodes = {{root->prefix(), root}};
  for (const Item& item : prefixes_.Take()) {
    const std::string_view name = item.name;
    size_t length = path_.size();
    while (ChildLength(name, length) != name.size()) length = ChildLength(name, length);
    kvorumpb::PrefixUsage* const parent = nodes.at(name.substr(0, length));
    parent->set_omitted_children(parent->omitted_children() - 1);
    kvorumpb::PrefixUsage* const child = parent->add_children();
    FillPrefixUsage(item.name, item.footprint, item.children, child);
    nodes.emplace(child->prefix(), child);
  }
}

void UsageReport::Finish(kvorumpb::UsageResponse* response) {
  while (levels_.size() > 1) CloseLevel();
  FillTree(response->mutable_total());
  for (const Item& key : largest_.Take()) {
    FillKeyUsage(key.name, key.footprint, response->add_largest_keys());
  }
  for (const Item& key : most_revised_.Take()) {
    FillKeyUsage(key.name, key.footprint, response->add_most_revised_keys());
  }
}

}  // namespace kvorum::mvcc

#include "server/membership/v2_store.h"

#include <absl/strings/numbers.h>
#include <absl/time/time.h>

#include <map>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/release.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

Status MalformedV2Store(std::string_view why) {
  return absl::DataLossError(StrCat("cannot parse the v2 store of the snapshot: ", why));
}

// Returns null if `node` is not an object or lacks the field.
const nlohmann::json* V2FieldOf(const nlohmann::json* node, const char* name) {
  if (node == nullptr || !node->is_object()) return nullptr;
  const auto it = node->find(name);
  return it == node->end() ? nullptr : &*it;
}

std::string V2TextOf(const nlohmann::json* node, const char* name) {
  const nlohmann::json* const field = V2FieldOf(node, name);
  return field != nullptr && field->is_string() ? field->get<std::string>() : "";
}

// Returns the children of a directory by name, or null for a leaf.
const nlohmann::json* V2ChildrenOf(const nlohmann::json* node) {
  const nlohmann::json* const children = V2FieldOf(node, "Children");
  return children != nullptr && children->is_object() ? children : nullptr;
}

const nlohmann::json* V2Child(const nlohmann::json* node, const char* name) {
  return V2FieldOf(V2ChildrenOf(node), name);
}

// Returns the children of a directory whose names are member IDs.
StatusOr<std::map<MemberId, const nlohmann::json*>> V2NodesById(const nlohmann::json* directory) {
  std::map<MemberId, const nlohmann::json*> nodes;
  const nlohmann::json* const children = V2ChildrenOf(directory);
  if (children == nullptr) return nodes;
  for (auto child = children->begin(); child != children->end(); ++child) {
    uint64_t id = 0;
    if (!absl::SimpleHexAtoi(child.key(), &id)) return MalformedV2Store("invalid member ID");
    nodes[MemberId(id)] = &child.value();
  }
  return nodes;
}

StatusOr<MemberInfo> ReadV2Member(MemberId id, const nlohmann::json* node) {
  StatusOr<MemberInfo> member = ParseMemberJson(V2TextOf(V2Child(node, "raftAttributes"), "Value"));
  if (!member.ok()) return MalformedV2Store(StrCat("member ", HexId(id), " has no peer URLs"));
  member->id = id;
  const nlohmann::json* const published = V2Child(node, "attributes");
  if (published == nullptr) return member;
  StatusOr<MemberInfo> attributes = ParseMemberJson(V2TextOf(published, "Value"));
  if (!attributes.ok()) {
    return MalformedV2Store(StrCat("member ", HexId(id), " has invalid attributes"));
  }
  member->name = std::move(attributes->name);
  member->client_urls = std::move(attributes->client_urls);
  return member;
}

// Returns 0 for a permanent key, whose time is Go's zero time.
int64_t V2ExpirationOf(const nlohmann::json* leaf) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, V2TextOf(leaf, "ExpireTime"), &time, nullptr)) return 0;
  return time > absl::UnixEpoch() ? absl::ToUnixNanos(time) : 0;
}

// Does not recurse, because clients choose the depth of the tree.
void ReadV2Leaves(const nlohmann::json* root, V2Data* data) {
  std::vector<const nlohmann::json*> pending = {root};
  while (!pending.empty()) {
    const nlohmann::json* const node = pending.back();
    pending.pop_back();
    if (const nlohmann::json* const children = V2ChildrenOf(node)) {
      for (const nlohmann::json& child : *children) pending.push_back(&child);
    } else {
      data->Add(V2TextOf(node, "Path"), V2ExpirationOf(node));
    }
  }
}

}  // namespace

bool V2Store::has_authority() const {
  const std::optional<Release> version = ParseMajorMinor(cluster_version);
  return !table.members.empty() && (!version || *version < Release{.major = 3, .minor = 6});
}

StatusOr<V2Store> ParseV2Store(std::string_view json) {
  const auto parsed = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  const nlohmann::json* const root = V2FieldOf(&parsed, "Root");
  if (V2ChildrenOf(root) == nullptr) return MalformedV2Store("it has no root directory");
  const nlohmann::json* const cluster = V2Child(root, "0");
  V2Store store;
  ASSIGN_OR_RETURN(const auto members, V2NodesById(V2Child(cluster, "members")));
  for (const auto& [id, node] : members) {
    ASSIGN_OR_RETURN(store.table.members[id], ReadV2Member(id, node));
  }
  ASSIGN_OR_RETURN(const auto removed, V2NodesById(V2Child(cluster, "removed_members")));
  for (const auto& [id, node] : removed) store.table.removed.insert(id);
  store.cluster_version = V2TextOf(V2Child(cluster, "version"), "Value");
  ReadV2Leaves(root, &store.data);
  return store;
}

Status AlignWithConfState(const raftpb::ConfState& state, MemberTable* table) {
  std::map<MemberId, MemberInfo> members;
  for (const auto* const ids : {&state.voters(), &state.learners()}) {
    for (const uint64_t id : *ids) {
      const auto found = table->members.find(MemberId(id));
      if (found == table->members.end()) {
        return absl::DataLossError(
            StrCat("member ", HexId(id), " is in the Raft configuration, but has no record"));
      }
      members.insert(*found).first->second.is_learner = ids == &state.learners();
    }
  }
  for (const auto& [id, member] : table->members) {
    if (!members.contains(id)) table->removed.insert(id);
  }
  table->members = std::move(members);
  return absl::OkStatus();
}

Status ReplaceMembers(const MemberTable& table, mvcc::Backend& backend) {
  for (const mvcc::Bucket bucket : {mvcc::Bucket::kMembers, mvcc::Bucket::kMembersRemoved}) {
    std::vector<std::string> keys;
    const auto records = backend.NewIterator(bucket);
    for (; records->Valid(); records->Next()) keys.emplace_back(records->key());
    RETURN_IF_ERROR(records->status());
    for (const std::string& key : keys) backend.batch().Delete(bucket, key);
  }
  for (const auto& [id, member] : table.members) {
    backend.batch().Put(mvcc::Bucket::kMembers, HexId(id), EncodeMemberJson(member));
  }
  for (const MemberId id : table.removed) {
    backend.batch().Put(mvcc::Bucket::kMembersRemoved, HexId(id), "removed");
  }
  return absl::OkStatus();
}

}  // namespace kvorum::server

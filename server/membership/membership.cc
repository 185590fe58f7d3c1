#include "server/membership/membership.h"

#include <absl/strings/str_join.h>

#include <nlohmann/json.hpp>

#include "base/json_string.h"
#include "base/log/log.h"
#include "base/release.h"
#include "base/strings.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kClusterVersionKey = "clusterVersion";
constexpr std::string_view kDowngradeKey = "downgrade";
constexpr std::string_view kRemovedValue = "removed";

StatusOr<MemberId> ParseMemberKey(std::string_view key) {
  uint64_t id = 0;
  if (!absl::SimpleHexAtoi(ToAbsl(key), &id)) {
    return absl::DataLossError(StrCat("a member record has the invalid key \"", key, "\""));
  }
  return MemberId(id);
}

void PutMember(const MemberInfo& member, mvcc::Batch& batch) {
  batch.Put(mvcc::Bucket::kMembers, HexId(member.id), EncodeMemberJson(member));
}

std::string NumberList(const google::protobuf::RepeatedField<uint64_t>& ids) {
  return StrCat("[", absl::StrJoin(ids, ","), "]");
}

std::string EncodeDowngradeJson(const Downgrade& downgrade) {
  return StrCat("{\"target-version\":", GoJsonString(downgrade.target_version),
                ",\"enabled\":", downgrade.enabled ? "true" : "false", "}");
}

StatusOr<Downgrade> ParseDowngradeJson(std::string_view json) {
  const auto parsed = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (!parsed.is_object()) return absl::DataLossError("cannot parse the stored downgrade state");
  Downgrade downgrade;
  if (const auto it = parsed.find("enabled"); it != parsed.end() && it->is_boolean()) {
    downgrade.enabled = it->get<bool>();
  }
  if (const auto it = parsed.find("target-version"); it != parsed.end() && it->is_string()) {
    downgrade.target_version = it->get<std::string>();
  }
  return downgrade;
}

}  // namespace

std::optional<int> ParseMinorVersion(std::string_view version) {
  const std::optional<Release> release = ParseMajorMinor(version);
  if (!release) return std::nullopt;
  return release->major * 1000 + release->minor;
}

raftpb::ConfChange AddVoter(MemberId id, std::string context) {
  raftpb::ConfChange change;
  change.set_type(raftpb::ConfChangeAddNode);
  change.set_node_id(id.value());
  change.set_context(std::move(context));
  return change;
}

std::string EncodeConfStateJson(const raftpb::ConfState& state) {
  std::string out = "{";
  const auto list = [&](std::string_view name, const auto& ids) {
    if (!ids.empty()) StrAppend(&out, "\"", name, "\":", NumberList(ids), ",");
  };
  list("voters", state.voters());
  list("learners", state.learners());
  list("voters_outgoing", state.voters_outgoing());
  list("learners_next", state.learners_next());
  StrAppend(&out, "\"auto_leave\":", state.auto_leave() ? "true" : "false", "}");
  return out;
}

StatusOr<raftpb::ConfState> ParseConfStateJson(std::string_view json) {
  const auto parsed = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  raftpb::ConfState state;
  bool good = parsed.is_object();
  const auto read = [&](const char* name, auto* ids) {
    if (!good || !parsed.contains(name) || parsed[name].is_null()) return;
    good = parsed[name].is_array();
    if (!good) return;
    for (const auto& id : parsed[name]) {
      if (!id.is_number_unsigned()) {
        good = false;
        return;
      }
      ids->Add(id.template get<uint64_t>());
    }
  };
  read("voters", state.mutable_voters());
  read("learners", state.mutable_learners());
  read("voters_outgoing", state.mutable_voters_outgoing());
  read("learners_next", state.mutable_learners_next());
  if (!good) return absl::DataLossError("cannot parse the stored cluster configuration");
  if (parsed.contains("auto_leave") && parsed["auto_leave"].is_boolean()) {
    state.set_auto_leave(parsed["auto_leave"].get<bool>());
  }
  return state;
}

Status Membership::Load(mvcc::Backend& backend) {
  using mvcc::Bucket;
  ShardedWriterLock lock(&mutex_);
  table_.members.clear();
  table_.removed.clear();
  cluster_version_.clear();
  downgrade_ = {};
  storage_version_.clear();
  for (const Bucket bucket :
       {Bucket::kMembers, Bucket::kMembersRemoved, Bucket::kMeta, Bucket::kCluster}) {
    const auto rows = backend.NewIterator(bucket);
    for (; rows->Valid(); rows->Next()) RETURN_IF_ERROR(ReadRow(*rows));
    RETURN_IF_ERROR(rows->status());
  }
  return absl::OkStatus();
}

Status Membership::LoadRow(const mvcc::Iterator& row) {
  ShardedWriterLock lock(&mutex_);
  return ReadRow(row);
}

Status Membership::ReadRow(const mvcc::Iterator& row) {
  if (row.bucket() == mvcc::Bucket::kMembers) {
    ASSIGN_OR_RETURN(const MemberId id, ParseMemberKey(row.key()));
    ASSIGN_OR_RETURN(MemberInfo member, ParseMemberJson(row.value()));
    if (member.id != id)
      return absl::DataLossError("a member record is stored under another member's ID");
    table_.members.emplace(id, std::move(member));
  } else if (row.bucket() == mvcc::Bucket::kMembersRemoved) {
    ASSIGN_OR_RETURN(const MemberId id, ParseMemberKey(row.key()));
    table_.removed.insert(id);
  } else if (row.bucket() == mvcc::Bucket::kMeta && row.key() == mvcc::kStorageVersionKey) {
    storage_version_ = row.value();
  } else if (row.bucket() == mvcc::Bucket::kCluster && row.key() == kClusterVersionKey) {
    return ReadClusterVersion(row.value());
  } else if (row.bucket() == mvcc::Bucket::kCluster && row.key() == kDowngradeKey) {
    ASSIGN_OR_RETURN(downgrade_, ParseDowngradeJson(row.value()));
  }
  return absl::OkStatus();
}

Status Membership::ReadClusterVersion(std::string_view version) {
  const auto theirs = ParseMinorVersion(version);
  if (!theirs) {
    return absl::DataLossError(StrCat("invalid cluster version \"", version, "\""));
  }
  if (*theirs > *ParseMinorVersion(kServerVersion)) {
    return absl::FailedPreconditionError(StrCat(
        "invalid downgrade; server version is lower than determined cluster version (server ",
        kServerVersion, ", cluster ", version, ")"));
  }
  cluster_version_ = version;
  return absl::OkStatus();
}

void Membership::Change(const raftpb::ConfChange& change, const ConfChangeContext& context,
                        mvcc::Batch& batch) {
  const MemberId id(change.node_id());
  table_.Change(change, context);
  if (change.type() == raftpb::ConfChangeRemoveNode) {
    batch.Delete(mvcc::Bucket::kMembers, HexId(id));
    batch.Put(mvcc::Bucket::kMembersRemoved, HexId(id), kRemovedValue);
    if (recently_removed_.size() == kRecentRemovals) {
      recently_removed_.erase(recently_removed_.begin());
    }
    recently_removed_.push_back(id);
    LOG_INFO("removed member", {"removed-remote-peer-id", HexId(id)});
    return;
  }
  const MemberInfo& member = table_.members.at(id);
  if (change.type() == raftpb::ConfChangeUpdateNode) {
    LOG_INFO("updated member", {"updated-remote-peer-id", HexId(id)},
             {"updated-remote-peer-urls", member.peer_urls});
  } else if (context.is_promote) {
    LOG_INFO("promote member", {"promoted-member-id", HexId(id)});
  } else {
    LOG_INFO("added member", {"added-peer-id", HexId(id)},
             {"added-peer-peer-urls", member.peer_urls},
             {"added-peer-is-learner", member.is_learner});
  }
  PutMember(member, batch);
}

StatusOr<Error> Membership::ApplyConfChange(const raftpb::ConfChange& change, mvcc::Batch& batch) {
  ASSIGN_OR_RETURN(const ConfChangeContext context, ContextOf(change));
  ShardedWriterLock lock(&mutex_);
  const Error error = table_.Refusal(change, context);
  if (error == Error::kOk) Change(change, context, batch);
  return error;
}

void Membership::ApplyAttributes(const membershippb::ClusterMemberAttrSetRequest& request,
                                 mvcc::Batch& batch) {
  ShardedWriterLock lock(&mutex_);
  const auto it = table_.members.find(MemberId(request.member_id()));
  if (it == table_.members.end()) {
    // The member published its attributes just before it was removed.
    LOG_WARN("skipped attributes update of removed member",
             {"updated-peer-id", HexId(request.member_id())});
    return;
  }
  MemberInfo& member = it->second;
  member.name = request.member_attributes().name();
  member.client_urls.assign(request.member_attributes().client_urls().begin(),
                            request.member_attributes().client_urls().end());
  // The round trip replaces invalid UTF-8, so that memory matches what the next start will load.
  member = *ParseMemberJson(EncodeMemberJson(member));
  PutMember(member, batch);
}

void Membership::ApplyClusterVersion(const std::string& version, mvcc::Batch& batch) {
  ShardedWriterLock lock(&mutex_);
  if (cluster_version_.empty()) {
    LOG_INFO("set initial cluster version", {"cluster-version", version});
  } else if (cluster_version_ != version) {
    LOG_INFO("updated cluster version", {"from", cluster_version_}, {"to", version});
  }
  cluster_version_ = version;
  batch.Put(mvcc::Bucket::kCluster, kClusterVersionKey, version);
  // Schemas older than 3.6 have no storage version.
  const auto minor = ParseMinorVersion(version);
  if (minor && *minor >= 3006) {
    storage_version_ = version;
    batch.Put(mvcc::Bucket::kMeta, mvcc::kStorageVersionKey, version);
  } else if (!storage_version_.empty()) {  // The cluster was downgraded.
    storage_version_.clear();
    batch.Delete(mvcc::Bucket::kMeta, mvcc::kStorageVersionKey);
  }
}

void Membership::ApplyDowngrade(const membershippb::DowngradeInfoSetRequest& request,
                                mvcc::Batch& batch) {
  ShardedWriterLock lock(&mutex_);
  downgrade_ = {.enabled = request.enabled(),
                .target_version = request.enabled() ? request.ver() : ""};
  batch.Put(mvcc::Bucket::kCluster, kDowngradeKey, EncodeDowngradeJson(downgrade_));
  LOG_INFO("updated the cluster's downgrade state", {"enabled", downgrade_.enabled},
           {"target-version", downgrade_.target_version});
}

std::vector<MemberInfo> Membership::Members() const {
  ShardedReaderLock lock(&mutex_);
  std::vector<MemberInfo> members;
  members.reserve(table_.members.size());
  for (const auto& [id, member] : table_.members) members.push_back(member);
  return members;
}

size_t Membership::member_count() const {
  ShardedReaderLock lock(&mutex_);
  return table_.members.size();
}

std::optional<MemberInfo> Membership::Find(MemberId id) const {
  ShardedReaderLock lock(&mutex_);
  const auto it = table_.members.find(id);
  return it == table_.members.end() ? std::nullopt : std::optional(it->second);
}

bool Membership::IsLearner(MemberId id) const {
  ShardedReaderLock lock(&mutex_);
  const auto it = table_.members.find(id);
  return it != table_.members.end() && it->second.is_learner;
}

bool Membership::IsRemoved(MemberId id) const {
  ShardedReaderLock lock(&mutex_);
  return table_.removed.contains(id);
}

std::vector<MemberId> Membership::Removed() const {
  ShardedReaderLock lock(&mutex_);
  return {table_.removed.begin(), table_.removed.end()};
}

std::vector<MemberId> Membership::RecentlyRemoved() const {
  ShardedReaderLock lock(&mutex_);
  return recently_removed_;
}

std::string Membership::cluster_version() const {
  ShardedReaderLock lock(&mutex_);
  return cluster_version_;
}

bool Membership::allows_older_etcd() const { return AllowsOlderEtcd(cluster_version()); }

bool AllowsOlderEtcd(const std::string& cluster_version) {
  const std::optional<int> version = ParseMinorVersion(cluster_version);
  return version >= ParseMinorVersion(kOldestPeerVersion) &&
         version < ParseMinorVersion(kServerVersion);
}

Downgrade Membership::downgrade() const {
  ShardedReaderLock lock(&mutex_);
  return downgrade_;
}

std::string Membership::storage_version() const {
  ShardedReaderLock lock(&mutex_);
  return storage_version_;
}

MemberTable Membership::Table() const {
  ShardedReaderLock lock(&mutex_);
  return table_;
}

raftpb::ConfState Membership::conf_state() const {
  ShardedReaderLock lock(&mutex_);
  return table_.conf_state();
}

}  // namespace kvorum::server

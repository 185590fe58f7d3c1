#include "server/auth/auth_store.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "server/lenient_protobuf.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kOn("\1", 1);

template <typename Message>
Status ReadRows(mvcc::Backend& backend, mvcc::Bucket bucket,
                std::map<std::string, Message, std::less<>>* messages) {
  const auto rows = backend.NewIterator(bucket);
  for (; rows->Valid(); rows->Next()) {
    Message message;
    if (!ParseLeniently(rows->value(), &message)) {
      return absl::DataLossError(
          StrCat("cannot parse a record in bucket ", mvcc::BucketName(bucket)));
    }
    messages->emplace(rows->key(), std::move(message));
  }
  return rows->status();
}

template <typename Map>
std::vector<std::string> NamesOf(const Map& map) {
  std::vector<std::string> names;
  names.reserve(map.size());
  for (const auto& [name, unused] : map) names.push_back(name);
  return names;
}

std::string_view WithoutScheme(std::string_view token) {
  constexpr std::string_view kBearer = "Bearer ";
  return token.starts_with(kBearer) ? token.substr(kBearer.size()) : token;
}

bool IsRoot(const authpb::User& user) {
  return std::ranges::find(user.roles(), kRootName) != user.roles().end();
}

}  // namespace

AuthInfo UserOf(const etcdserverpb::RequestHeader& header) {
  return {.username = header.username(), .revision = header.auth_revision()};
}

Status AuthStore::Load(mvcc::Backend& backend) {
  ASSIGN_OR_RETURN(const auto enabled, backend.Get(mvcc::Bucket::kAuth, mvcc::kAuthEnabledKey));
  ASSIGN_OR_RETURN(const auto revision, backend.Get(mvcc::Bucket::kAuth, mvcc::kAuthRevisionKey));
  if (revision && revision->size() != sizeof(uint64_t)) {
    return absl::DataLossError("the stored auth revision is not a 64-bit integer");
  }
  // A new store has no revision record.
  const uint64_t loaded_revision = revision ? ReadBigEndian64(*revision) : 1;
  std::map<std::string, authpb::User, std::less<>> users;
  std::map<std::string, authpb::Role, std::less<>> roles;
  RETURN_IF_ERROR(ReadRows(backend, mvcc::Bucket::kAuthUsers, &users));
  RETURN_IF_ERROR(ReadRows(backend, mvcc::Bucket::kAuthRoles, &roles));

  // Tokens are revoked first, so that none of them is accepted at the new revision.
  if (enabled != kOn) tokens_->InvalidateAll();
  std::vector<std::string> changed;
  for (std::string& name : Users()) {
    const auto loaded = users.find(name);
    if (loaded != users.end() && loaded->second.password() == FindUser(name)->password()) continue;
    tokens_->InvalidateUser(name);
    changed.push_back(std::move(name));
  }

  ShardedWriterLock lock(&mutex_);
  permitted_ = {};
  users_ = std::move(users);
  roles_ = std::move(roles);
  users_digest_ = roles_digest_ = 0;
  for (const auto& [name, user] : users_) users_digest_ += DigestOf(name, user);
  for (const auto& [name, role] : roles_) roles_digest_ += DigestOf(name, role);
  for (const std::string& name : changed) password_revisions_.erase(name);
  for (const auto& [name, unused] : users_) password_revisions_.try_emplace(name, loaded_revision);
  enabled_.store(enabled == kOn, std::memory_order_release);
  revision_.store(loaded_revision, std::memory_order_release);
  return absl::OkStatus();
}

Error AuthStore::FindToken(std::string_view token, AuthInfo* user) const {
  std::optional<AuthInfo> found = tokens_->Find(WithoutScheme(token), revision());
  if (!found) return Error::kInvalidAuthToken;
  if (PredatesPassword(*found)) return Error::kAuthOldRevision;
  *user = *std::move(found);
  return Error::kOk;
}

bool AuthStore::PredatesPassword(const AuthInfo& user) const {
  if (user.revision >= revision()) return false;  // The common case takes no lock.
  ShardedReaderLock lock(&mutex_);
  const auto since = password_revisions_.find(user.username);
  return since == password_revisions_.end() || user.revision < since->second;
}

Index AuthStore::EntryOfToken(std::string_view token) const {
  return tokens_->EntryOf(WithoutScheme(token));
}

Error AuthStore::MayRead(const AuthInfo& user, std::string_view key, std::string_view end) const {
  return May(user, &Permitted::reads, key, end);
}

Error AuthStore::MayWrite(const AuthInfo& user, std::string_view key, std::string_view end) const {
  return May(user, &Permitted::writes, key, end);
}

// A concurrent auth change makes this revision stale and the result false. Callers that track auth
// changes check again after it.
bool AuthStore::IsReadRevoked(const std::string& username, std::string_view key,
                              std::string_view end) const {
  return MayRead({.username = username, .revision = revision()}, key, end) ==
         Error::kPermissionDenied;
}

Error AuthStore::May(const AuthInfo& user, Access Permitted::* what, std::string_view key,
                     std::string_view end) const {
  if (!enabled()) return Error::kOk;
  if (user.revision == 0) return Error::kUserEmpty;
  if (user.revision < revision()) return Error::kAuthOldRevision;
  {
    ShardedReaderLock lock(&mutex_);
    if (const auto decision = Decide(user.username, what, key, end)) return *decision;
  }
  return FillCacheAndDecide(user.username, what, key, end);
}

std::optional<Error> AuthStore::Decide(const std::string& username, Access Permitted::* what,
                                       std::string_view key, std::string_view end) const {
  const auto user = users_.find(username);
  if (user == users_.end()) return Error::kPermissionDenied;
  if (IsRoot(user->second)) return Error::kOk;
  const auto cached = permitted_.by_user.find(username);
  if (cached == permitted_.by_user.end()) return std::nullopt;
  const Access& access = cached->second->*what;
  if (!access.ranges.Cover(key, end)) return Error::kPermissionDenied;
  if (!IsReversedRange(key, end)) return Error::kOk;
  if (!access.tree) return std::nullopt;
  return access.tree->PermitsReversed(key, end) ? Error::kOk : Error::kPermissionDenied;
}

Error AuthStore::FillCacheAndDecide(const std::string& username, Access Permitted::* what,
                                    std::string_view key, std::string_view end) const {
  ShardedWriterLock lock(&mutex_);
  if (const auto user = users_.find(username); user != users_.end()) {
    Access& access = PermittedTo(username, user->second).*what;
    if (IsReversedRange(key, end) && !access.tree) access.tree.emplace(access.permissions);
  }
  return *Decide(username, what, key, end);
}

Error AuthStore::MayAdminister(const AuthInfo& user) const {
  if (!enabled()) return Error::kOk;
  if (user.username.empty()) return Error::kUserEmpty;
  ShardedReaderLock lock(&mutex_);
  const auto found = users_.find(user.username);
  if (found == users_.end()) return Error::kUserNotFound;
  return IsRoot(found->second) ? Error::kOk : Error::kPermissionDenied;
}

AuthStore::Permitted& AuthStore::PermittedTo(const std::string& username,
                                             const authpb::User& user) const {
  const auto [it, is_new] = permitted_.by_roles.try_emplace(
      std::vector<std::string>(user.roles().begin(), user.roles().end()));
  permitted_.by_user[username] = &it->second;
  if (!is_new) return it->second;
  for (const std::string& name : user.roles()) {
    const auto role = roles_.find(name);
    if (role == roles_.end()) continue;
    for (const authpb::Permission& permission : role->second.keypermission()) {
      const authpb::Permission::Type type = permission.permtype();
      if (type == authpb::Permission::READ || type == authpb::Permission::READWRITE) {
        it->second.reads.ranges.Add(permission.key(), permission.range_end());
        it->second.reads.permissions.push_back(&permission);
      }
      if (type == authpb::Permission::WRITE || type == authpb::Permission::READWRITE) {
        it->second.writes.ranges.Add(permission.key(), permission.range_end());
        it->second.writes.permissions.push_back(&permission);
      }
    }
  }
  return it->second;
}

size_t AuthStore::cached_permission_sets() const {
  ShardedReaderLock lock(&mutex_);
  return permitted_.by_roles.size();
}

bool AuthStore::HasRole(std::string_view user, std::string_view role) const {
  const std::optional<authpb::User> found = FindUser(user);
  return found && std::ranges::find(found->roles(), role) != found->roles().end();
}

std::vector<std::string> AuthStore::Users() const {
  ShardedReaderLock lock(&mutex_);
  return NamesOf(users_);
}

std::vector<std::string> AuthStore::Roles() const {
  ShardedReaderLock lock(&mutex_);
  return NamesOf(roles_);
}

std::optional<authpb::User> AuthStore::FindUser(std::string_view name) const {
  ShardedReaderLock lock(&mutex_);
  const auto it = users_.find(name);
  return it == users_.end() ? std::nullopt : std::optional(it->second);
}

std::optional<authpb::Role> AuthStore::FindRole(std::string_view name) const {
  ShardedReaderLock lock(&mutex_);
  const auto it = roles_.find(name);
  return it == roles_.end() ? std::nullopt : std::optional(it->second);
}

}  // namespace kvorum::server

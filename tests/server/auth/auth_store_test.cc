#include "server/auth/auth_store.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/mix.h"
#include "base/strings.h"
#include "server/auth/permissions.h"
#include "server/auth/simple_tokens.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/row_batch.h"

namespace kvorum::server {
namespace {

using mvcc::Bucket;
using ::testing::ElementsAre;

template <typename Message>
Message Make(const std::string& text) {
  Message message;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

class AuthStoreTest : public ::testing::Test {
 protected:
  Error AddUser(const std::string& text) {
    return auth_.AddUser(Make<etcdserverpb::AuthUserAddRequest>(text), batch_);
  }
  Error AddRole(const std::string& name) {
    return auth_.AddRole(Make<etcdserverpb::AuthRoleAddRequest>("name: '" + name + "'"), batch_);
  }
  Error GrantRole(const std::string& user, const std::string& role) {
    return auth_.GrantRole(
        Make<etcdserverpb::AuthUserGrantRoleRequest>("user: '" + user + "' role: '" + role + "'"),
        batch_);
  }
  Error RevokeRole(const std::string& user, const std::string& role) {
    return auth_.RevokeRole(
        Make<etcdserverpb::AuthUserRevokeRoleRequest>("name: '" + user + "' role: '" + role + "'"),
        batch_);
  }
  Error Grant(const std::string& role, const std::string& permission) {
    return auth_.GrantPermission(Make<etcdserverpb::AuthRoleGrantPermissionRequest>(
                                     "name: '" + role + "' perm { " + permission + " }"),
                                 batch_);
  }
  Error Revoke(const std::string& role, const std::string& interval) {
    return auth_.RevokePermission(
        Make<etcdserverpb::AuthRoleRevokePermissionRequest>("role: '" + role + "' " + interval),
        batch_);
  }
  void EnableWithRoot() {
    ASSERT_EQ(AddUser("name: 'root'"), Error::kOk);
    ASSERT_EQ(GrantRole("root", "root"), Error::kOk);
    ASSERT_EQ(auth_.Enable(batch_), Error::kOk);
  }
  AuthInfo As(const std::string& user) const {
    return {.username = user, .revision = auth_.revision()};
  }
  std::string Row(Bucket bucket, std::string_view key) { return *(*batch_.Get(bucket, key)); }

  RowBatch batch_;
  ManualClock clock_;
  AuthStore auth_{std::make_unique<SimpleTokens>(std::chrono::minutes(5), &clock_)};
};

TEST_F(AuthStoreTest, KeysOfALeaseAreCheckedInBoundedSteps) {
  EnableWithRoot();
  ASSERT_EQ(AddUser("name: 'u'"), Error::kOk);
  ASSERT_EQ(AddRole("r"), Error::kOk);
  ASSERT_EQ(GrantRole("u", "r"), Error::kOk);
  ASSERT_EQ(Grant("r", "permType: WRITE key: 'a' range_end: 'b'"), Error::kOk);
  const LeaseId lease(1);
  Lessor lessor(&clock_, {});
  ASSERT_EQ(lessor.Grant(lease, 60, batch_).error, Error::kOk);
  for (size_t i = 0; i < 2 * kLeaseKeysPerStep; ++i) lessor.Attach(lease, StrCat("a", i));
  const AuthInfo user = As("u");
  const Permissions permissions(auth_, lessor, user);
  KeyCursor one_step;
  EXPECT_EQ(permissions.MayWriteNextKeysOf(lease, &one_step), Error::kOk);
  EXPECT_TRUE(one_step.done) << "one permitted range contains all keys";

  lessor.Attach(lease, "b");  // This is the first key of the third step.
  KeyCursor cursor;
  for (const Error expected : {Error::kOk, Error::kOk, Error::kPermissionDenied}) {
    ASSERT_FALSE(cursor.done);
    EXPECT_EQ(permissions.MayWriteNextKeysOf(lease, &cursor), expected);
  }
  EXPECT_EQ(permissions.MayWriteKeysOf(lease), Error::kPermissionDenied);
}

TEST_F(AuthStoreTest, UsersWithTheSameRolesShareTheirCachedPermissions) {
  EnableWithRoot();
  ASSERT_EQ(AddRole("r"), Error::kOk);
  ASSERT_EQ(Grant("r", "permType: READ key: 'a'"), Error::kOk);
  for (const std::string name : {"u", "v", "w"}) {
    ASSERT_EQ(AddUser("name: '" + name + "'"), Error::kOk);
    ASSERT_EQ(GrantRole(name, "r"), Error::kOk);
    EXPECT_EQ(auth_.MayRead(As(name), "a", ""), Error::kOk);
  }
  ASSERT_EQ(RevokeRole("w", "r"), Error::kOk);
  EXPECT_EQ(auth_.MayRead(As("u"), "a", ""), Error::kOk);
  EXPECT_EQ(auth_.MayRead(As("v"), "a", ""), Error::kOk);
  EXPECT_EQ(auth_.MayRead(As("w"), "a", ""), Error::kPermissionDenied);
  EXPECT_EQ(auth_.cached_permission_sets(), 2u);
}

// Members of different releases compare this value.
TEST_F(AuthStoreTest, DigestDependsOnlyOnTheRemainingRecords) {
  for (const std::string name : {"a", "b"}) {
    ASSERT_EQ(AddUser("name: '" + name + "'"), Error::kOk);
    ASSERT_EQ(AddRole(name), Error::kOk);
    ASSERT_EQ(Grant(name, "key: 'k'"), Error::kOk);
    ASSERT_EQ(GrantRole("a", name), Error::kOk);
  }
  ASSERT_EQ(auth_.DeleteUser(Make<etcdserverpb::AuthUserDeleteRequest>("name: 'b'"), batch_),
            Error::kOk);
  ASSERT_EQ(auth_.DeleteRole(Make<etcdserverpb::AuthRoleDeleteRequest>("role: 'b'"), batch_),
            Error::kOk);
  const uint64_t user = Mix(Crc32c(0, "a"), false, Mix(Crc32c(0, "a")));
  const uint64_t role =
      Mix(Crc32c(0, "a"), Mix(Crc32c(0, "k"), Crc32c(0, ""), authpb::Permission::READ));
  EXPECT_EQ(auth_.Digest(), Mix(false, auth_.revision(), user, role));
}

// As etcd 3.7 writes them, empty options included; tests/compat/cluster compares whole buckets.
TEST_F(AuthStoreTest, RecordsMatchEtcdByteForByte) {
  ASSERT_EQ(AddRole("r"), Error::kOk);
  EXPECT_EQ(Row(Bucket::kAuthRoles, "r"), "\x0a\x01r");
  ASSERT_EQ(AddUser("name: 'u' hashedPassword: 'JDJhJA=='"), Error::kOk);
  EXPECT_EQ(Row(Bucket::kAuthUsers, "u"), std::string("\x0a\x01u\x12\x04$2a$\x22\x00", 11));
  ASSERT_EQ(AddUser("name: 'n' options { no_password: true }"), Error::kOk);
  EXPECT_EQ(Row(Bucket::kAuthUsers, "n"), std::string("\x0a\x01n\x22\x02\x08\x01", 7));
  ASSERT_EQ(GrantRole("u", "r"), Error::kOk);
  EXPECT_EQ(Row(Bucket::kAuthUsers, "u"),
            std::string("\x0a\x01u\x12\x04$2a$\x1a\x01r\x22\x00", 14));
  ASSERT_EQ(Grant("r", "permType: READWRITE key: 'a' range_end: 'b'"), Error::kOk);
  EXPECT_EQ(Row(Bucket::kAuthRoles, "r"),
            "\x0a\x01r\x12\x08\x08\x02\x12\x01"
            "a\x1a\x01"
            "b");
  EXPECT_EQ(Row(Bucket::kAuth, "authRevision"), std::string("\0\0\0\0\0\0\0\6", 8));
  EXPECT_EQ(batch_.rows.size(), 4u);
}

TEST_F(AuthStoreTest, EnablingRequiresARootUser) {
  EXPECT_EQ(auth_.Enable(batch_), Error::kRootUserNotExist);
  ASSERT_EQ(AddUser("name: 'root'"), Error::kOk);
  EXPECT_EQ(auth_.Enable(batch_), Error::kRootRoleNotExist);
  EXPECT_FALSE(auth_.enabled());
  ASSERT_EQ(GrantRole("root", "root"), Error::kOk);  // a role that nobody has made
  EXPECT_EQ(auth_.revision(), 3u);
  EXPECT_EQ(auth_.Enable(batch_), Error::kOk);
  EXPECT_EQ(auth_.Enable(batch_), Error::kOk);
  EXPECT_TRUE(auth_.enabled());
  EXPECT_EQ(auth_.revision(), 3u);
  EXPECT_EQ(Row(Bucket::kAuth, "authEnabled"), "\1");
  auth_.Disable(batch_);
  auth_.Disable(batch_);
  EXPECT_FALSE(auth_.enabled());
  EXPECT_EQ(auth_.revision(), 4u);
  EXPECT_EQ(Row(Bucket::kAuth, "authEnabled"), std::string(1, '\0'));
}

TEST_F(AuthStoreTest, RejectedRequestsChangeNothing) {
  ASSERT_EQ(AddUser("name: 'u'"), Error::kOk);
  ASSERT_EQ(AddRole("r"), Error::kOk);
  ASSERT_EQ(Grant("r", "key: 'a'"), Error::kOk);
  const auto rows = batch_.rows;
  EXPECT_EQ(AddUser(""), Error::kUserEmpty);
  EXPECT_EQ(AddUser("name: 'u'"), Error::kUserAlreadyExists);
  EXPECT_EQ(AddUser("name: 'v' hashedPassword: '!'"), Error::kNoPasswordUser);
  EXPECT_EQ(AddRole(""), Error::kRoleEmpty);
  EXPECT_EQ(AddRole("r"), Error::kRoleAlreadyExists);
  EXPECT_EQ(GrantRole("v", "r"), Error::kUserNotFound);
  EXPECT_EQ(GrantRole("u", "s"), Error::kRoleNotFound);
  EXPECT_EQ(RevokeRole("v", "r"), Error::kUserNotFound);
  EXPECT_EQ(RevokeRole("u", "r"), Error::kRoleNotGranted);
  EXPECT_EQ(auth_.DeleteUser({}, batch_), Error::kUserNotFound);
  EXPECT_EQ(auth_.DeleteRole({}, batch_), Error::kRoleNotFound);
  EXPECT_EQ(auth_.ChangePassword({}, batch_), Error::kUserNotFound);
  EXPECT_EQ(auth_.GrantPermission({}, batch_), Error::kPermissionNotGiven);
  EXPECT_EQ(Grant("s", "key: 'a'"), Error::kRoleNotFound);
  EXPECT_EQ(Grant("r", "key: 'b' range_end: 'a'"), Error::kInvalidAuthManagement);
  EXPECT_EQ(Revoke("s", "key: 'a'"), Error::kRoleNotFound);
  EXPECT_EQ(Revoke("r", "key: 'a' range_end: 'b'"), Error::kPermissionNotGranted);
  EXPECT_EQ(batch_.rows, rows);
  EXPECT_EQ(auth_.revision(), 4u);
}

TEST_F(AuthStoreTest, RootCannotBeRemovedWhileAuthIsEnabled) {
  EnableWithRoot();
  ASSERT_EQ(AddRole("root"), Error::kOk);
  const auto user = Make<etcdserverpb::AuthUserDeleteRequest>("name: 'root'");
  const auto role = Make<etcdserverpb::AuthRoleDeleteRequest>("role: 'root'");
  EXPECT_EQ(auth_.DeleteUser(user, batch_), Error::kInvalidAuthManagement);
  EXPECT_EQ(auth_.DeleteRole(role, batch_), Error::kInvalidAuthManagement);
  EXPECT_EQ(RevokeRole("root", "root"), Error::kInvalidAuthManagement);
  auth_.Disable(batch_);
  EXPECT_EQ(auth_.DeleteRole(role, batch_), Error::kOk);
  EXPECT_TRUE(auth_.FindUser("root")->roles().empty());
  EXPECT_EQ(auth_.DeleteUser(user, batch_), Error::kOk);
  EXPECT_TRUE(auth_.Users().empty());
}

TEST_F(AuthStoreTest, PermissionsAreSortedAndReplacedForTheSameRange) {
  ASSERT_EQ(AddRole("r"), Error::kOk);
  for (const char* permission : {"key: 'c'", "key: 'a' range_end: 'b'", "key: 'a'",
                                 "permType: WRITE key: 'a' range_end: 'b'"}) {
    ASSERT_EQ(Grant("r", permission), Error::kOk);
  }
  const authpb::Role role = *auth_.FindRole("r");
  ASSERT_EQ(role.keypermission_size(), 3);
  EXPECT_EQ(role.keypermission(0).range_end(), "b");
  EXPECT_EQ(role.keypermission(0).permtype(), authpb::Permission::WRITE);
  EXPECT_EQ(role.keypermission(1).range_end(), "");
  EXPECT_EQ(role.keypermission(2).key(), "c");
  EXPECT_EQ(Revoke("r", "key: 'a'"), Error::kOk);
  EXPECT_EQ(auth_.FindRole("r")->keypermission_size(), 2);
}

TEST_F(AuthStoreTest, UserHasThePermissionsOfItsRoles) {
  ASSERT_EQ(AddUser("name: 'u'"), Error::kOk);
  for (const char* role : {"reader", "writer"}) {
    ASSERT_EQ(AddRole(role), Error::kOk);
    ASSERT_EQ(GrantRole("u", role), Error::kOk);
  }
  ASSERT_EQ(Grant("reader", "permType: READ key: 'a' range_end: 'c'"), Error::kOk);
  ASSERT_EQ(Grant("writer", "permType: WRITE key: 'b'"), Error::kOk);
  EXPECT_EQ(auth_.MayWrite({}, "x", ""), Error::kOk) << "authentication is off";
  EnableWithRoot();
  EXPECT_EQ(auth_.MayRead(As("u"), "a", "c"), Error::kOk);
  EXPECT_EQ(auth_.MayRead(As("u"), "a", "d"), Error::kPermissionDenied);
  EXPECT_EQ(auth_.MayWrite(As("u"), "b", ""), Error::kOk);
  EXPECT_EQ(auth_.MayWrite(As("u"), "a", ""), Error::kPermissionDenied);
  EXPECT_EQ(auth_.MayWrite(As("nobody"), "b", ""), Error::kPermissionDenied);
  EXPECT_EQ(auth_.MayWrite(As("root"), "x", ""), Error::kOk);
  EXPECT_EQ(auth_.MayAdminister(As("root")), Error::kOk);
  EXPECT_EQ(auth_.MayAdminister(As("u")), Error::kPermissionDenied);
  EXPECT_EQ(auth_.MayAdminister(As("nobody")), Error::kUserNotFound);
  EXPECT_EQ(auth_.MayAdminister({}), Error::kUserEmpty);

  // A change tells on the next question, and on requests that were let in before it.
  const AuthInfo before = As("u");
  ASSERT_EQ(RevokeRole("u", "writer"), Error::kOk);
  EXPECT_EQ(auth_.MayWrite(before, "b", ""), Error::kAuthOldRevision);
  EXPECT_EQ(auth_.MayWrite(As("u"), "b", ""), Error::kPermissionDenied);
  EXPECT_EQ(auth_.MayWrite({}, "b", ""), Error::kUserEmpty);
}

// Like a JWT, each token carries the revision of its login.
class RevisionTokens : public TokenProvider {
 public:
  Error Assign(const AuthInfo& user, std::string_view, Index, std::string* token) override {
    *token = std::to_string(issued_.size());
    issued_.emplace(*token, user);
    return Error::kOk;
  }
  std::optional<AuthInfo> Find(std::string_view token, uint64_t) override {
    return issued_.at(std::string(token));
  }

 private:
  std::map<std::string, AuthInfo> issued_;
};

TEST_F(AuthStoreTest, ASignedTokenIsRevokedOnlyByChangesOfItsUsersPassword) {
  AuthStore auth(std::make_unique<RevisionTokens>());
  const auto add = [&](const std::string& name) {
    ASSERT_EQ(auth.AddUser(Make<etcdserverpb::AuthUserAddRequest>("name: '" + name + "'"), batch_),
              Error::kOk);
  };
  const auto log_in = [&](const std::string& name) {
    std::string token;
    auth.tokens().Assign({.username = name, .revision = auth.revision()}, "", Index(0), &token);
    return token;
  };
  AuthInfo user;
  add("ann");
  const std::string first = log_in("ann");
  add("bob");
  EXPECT_EQ(auth.FindToken(first, &user), Error::kOk);
  ASSERT_EQ(
      auth.ChangePassword(Make<etcdserverpb::AuthUserChangePasswordRequest>("name: 'ann'"), batch_),
      Error::kOk);
  EXPECT_EQ(auth.FindToken(first, &user), Error::kAuthOldRevision);
  const std::string second = log_in("ann");
  EXPECT_EQ(auth.FindToken(second, &user), Error::kOk);
  ASSERT_EQ(auth.DeleteUser(Make<etcdserverpb::AuthUserDeleteRequest>("name: 'ann'"), batch_),
            Error::kOk);
  EXPECT_EQ(auth.FindToken(second, &user), Error::kAuthOldRevision);
  add("ann");
  EXPECT_EQ(auth.FindToken(second, &user), Error::kAuthOldRevision);
}

TEST_F(AuthStoreTest, IsReadBackFromTheStore) {
  ManualClock clock;
  FaultEnv env(clock);
  const auto backend = mvcc::OpenBackend({.env = &env, .directory = "/store", .create = true});
  ASSERT_OK(backend);
  ASSERT_OK(auth_.Load(**backend));
  EXPECT_EQ(auth_.revision(), 1u);
  EnableWithRoot();
  ASSERT_EQ(AddRole("r"), Error::kOk);
  for (const auto& [place, value] : batch_.rows) {
    (*backend)->batch().Put(place.first, place.second, value);
  }
  ASSERT_OK((*backend)->Commit({}, {}));

  AuthStore loaded(std::make_unique<SimpleTokens>(std::chrono::minutes(5), &clock_));
  ASSERT_OK(loaded.Load(**backend));
  EXPECT_TRUE(loaded.enabled());
  EXPECT_EQ(loaded.revision(), 4u);
  EXPECT_THAT(loaded.Users(), ElementsAre("root"));
  EXPECT_THAT(loaded.Roles(), ElementsAre("r"));
  EXPECT_EQ(loaded.MayAdminister(As("root")), Error::kOk);

  (*backend)->batch().Put(Bucket::kAuthUsers, "u", "no user");
  ASSERT_OK((*backend)->Commit({}, {}));
  EXPECT_CODE(kDataLoss, loaded.Load(**backend));
}

}  // namespace
}  // namespace kvorum::server

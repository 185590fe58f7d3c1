// With authentication enabled, permissions are checked when a request is applied. Every member must
// decide identically, or their data would diverge.

#include "server/apply/auth_applier.h"

#include <gtest/gtest.h>

#include "tests/server/apply/applier_fixture.h"

namespace kvorum::server {
namespace {

class AuthApplierTest : public ApplierTest {
 protected:
  // Users root and u; u may read and write "a", read "b" and write "c".
  void SetUp() override {
    ApplierTest::SetUp();
    Put("a", "1");
    Put("b", "1");
    for (const char* change :
         {"auth_user_add { name: 'root' }", "auth_user_grant_role { user: 'root' role: 'root' }",
          "auth_user_add { name: 'u' }", "auth_role_add { name: 'r' }",
          "auth_user_grant_role { user: 'u' role: 'r' }",
          "auth_role_grant_permission { name: 'r' perm { permType: READWRITE key: 'a' } }",
          "auth_role_grant_permission { name: 'r' perm { permType: READ key: 'b' } }",
          "auth_role_grant_permission { name: 'r' perm { permType: WRITE key: 'c' } }",
          "auth_enable { }"}) {
      ASSERT_EQ(ErrorOf(change), Error::kOk) << change;
    }
  }
  Error As(const std::string& user, const std::string& request) {
    return ErrorOf("header { username: '" + user +
                   "' auth_revision: " + std::to_string(auth_.revision()) + " } " + request);
  }
};

TEST_F(AuthApplierTest, WritesNeedAPermission) {
  EXPECT_EQ(As("u", "put { key: 'a' value: '2' }"), Error::kOk);
  EXPECT_EQ(As("u", "put { key: 'b' value: '2' }"), Error::kPermissionDenied);
  EXPECT_EQ(As("u", "put { key: 'c' prev_kv: true }"), Error::kPermissionDenied);
  EXPECT_EQ(As("u", "delete_range { key: 'a' range_end: 'c' }"), Error::kPermissionDenied);
  EXPECT_EQ(As("u", "delete_range { key: 'c' prev_kv: true }"), Error::kPermissionDenied);
  EXPECT_EQ(Value("a") + Value("b"), "a=2b=1");
  EXPECT_EQ(As("u", "delete_range { key: 'a' prev_kv: true }"), Error::kOk);
  EXPECT_EQ(As("root", "delete_range { key: 'a' range_end: '\\0' }"), Error::kOk);
  EXPECT_EQ(Value("b"), "");
}

TEST_F(AuthApplierTest, RejectsAnonymousRequestsAndStaleAuthRevisions) {
  EXPECT_EQ(ErrorOf("put { key: 'a' }"), Error::kUserEmpty);
  EXPECT_EQ(ErrorOf("header { username: 'u' auth_revision: 2 } put { key: 'a' }"),
            Error::kAuthOldRevision);
  EXPECT_EQ(Value("a"), "a=1");
}

// This covers both branches at any depth, whether or not they are taken.
TEST_F(AuthApplierTest, ATxnNeedsAllItsPermissions) {
  const std::string allowed =
      "compare { key: 'b' } success { request_put { key: 'a' } } success { request_range { key: "
      "'b' "
      "} } failure { request_delete_range { key: 'c' } } ";
  EXPECT_EQ(As("u", "txn { " + allowed + " }"), Error::kOk);
  for (const char* one :
       {"compare { key: 'c' }", "failure { request_put { key: 'b' } }",
        "success { request_range { key: 'c' } }", "failure { request_delete_range { key: 'b' } }",
        "failure { request_txn { failure { request_put { key: 'd' } } } }"}) {
    EXPECT_EQ(As("u", "txn { " + allowed + one + " }"), Error::kPermissionDenied) << one;
  }
}

TEST_F(AuthApplierTest, LeaseAccessRequiresPermissionOnItsKeys) {
  ASSERT_EQ(ErrorOf("lease_grant { ID: 1 TTL: 60 }"), Error::kOk);
  EXPECT_EQ(As("u", "put { key: 'a' lease: 1 }"), Error::kOk);
  EXPECT_EQ(As("root", "put { key: 'd' lease: 1 }"), Error::kOk);
  EXPECT_EQ(As("u", "put { key: 'a' lease: 1 }"), Error::kPermissionDenied);
  EXPECT_EQ(As("u", "lease_revoke { ID: 1 }"), Error::kPermissionDenied);
  EXPECT_EQ(ErrorOf("lease_revoke { ID: 1 }"), Error::kUserEmpty);
  EXPECT_EQ(Value("d"), "d=");
  EXPECT_EQ(As("root", "lease_revoke { ID: 1 }"), Error::kOk);
  EXPECT_EQ(Value("d"), "");
}

TEST_F(AuthApplierTest, OnlyRootChangesUsersAndRoles) {
  const uint64_t before = auth_.revision();
  EXPECT_EQ(As("u", "auth_disable { }"), Error::kPermissionDenied);
  EXPECT_EQ(As("u", "auth_role_add { name: 's' }"), Error::kPermissionDenied);
  EXPECT_EQ(As("nobody", "auth_user_add { name: 'v' }"), Error::kUserNotFound);
  EXPECT_EQ(ErrorOf("auth_disable { }"), Error::kUserEmpty);
  EXPECT_TRUE(auth_.enabled());
  EXPECT_EQ(auth_.revision(), before);
  EXPECT_EQ(As("root", "auth_disable { }"), Error::kOk);
  EXPECT_EQ(ErrorOf("put { key: 'b' value: '3' }"), Error::kOk);
}

}  // namespace
}  // namespace kvorum::server

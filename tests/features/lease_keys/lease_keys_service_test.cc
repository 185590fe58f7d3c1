#include "features/lease_keys/lease_keys_service.h"

#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "api/rpc/registry.h"
#include "base/strings.h"
#include "proto/lease_keys.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/testing/row_batch.h"

namespace kvorum::lease_keys {
namespace {

using grpc::StatusCode;
using server::Error;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class LeaseKeysServiceTest : public api::FrontEndTest {
 protected:
  static constexpr int64_t kLeaseId = 5;
  static constexpr size_t kBytesPerPage = 256 << 10;

  void SetUp() override {
    options_.extend = [](api::Registry& registry) {
      registry.Add(std::make_unique<LeaseKeysService>(registry.context));
    };
    api::FrontEndTest::SetUp();
    channel_ = NewChannel();
    ASSERT_EQ(server_.leases.Grant(LeaseId(kLeaseId), 60, rows_).error, Error::kOk);
    request_.set_id(kLeaseId);
  }

  void Attach(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) server_.leases.Attach(LeaseId(kLeaseId), key);
  }
  // Returns the keys in byte order.
  std::vector<std::string> AttachMany(size_t count, const std::string& prefix) {
    std::vector<std::string> keys(count);
    for (size_t i = 0; i < count; ++i) keys[i] = StrCat(prefix, i);
    Attach(keys);
    std::sort(keys.begin(), keys.end());
    return keys;
  }

  // Sends `request_` and stores the response in `page_`.
  grpc::Status Call(const std::string& token = "") {
    grpc::TemplatedGenericStub<kvorumpb::LeaseKeysRequest, kvorumpb::LeaseKeysResponse> stub(
        channel_);
    grpc::ClientContext context;
    if (!token.empty()) context.AddMetadata("token", token);
    grpc::CompletionQueue queue;
    const auto call = stub.PrepareUnaryCall(&context, "/kvorumpb.Leases/Keys", request_, &queue);
    call->StartCall();
    page_.Clear();
    grpc::Status status;
    call->Finish(&page_, &status, nullptr);
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue.Next(&tag, &ok));
    return status;
  }
  // Follows `more` to the last page. Appends the keys to `keys` and returns each page's length.
  std::vector<int> ReadAllPages(std::vector<std::string>* keys) {
    std::vector<int> lengths;
    while (lengths.size() < 100 && Call().ok()) {
      lengths.push_back(page_.keys_size());
      keys->insert(keys->end(), page_.keys().begin(), page_.keys().end());
      if (!page_.more() || keys->empty()) break;
      request_.set_after(keys->back());
    }
    return lengths;
  }

  // Adds a user whose role has the same name and one permission on the prefix "dir/".
  void AddUser(const std::string& name, authpb::Permission::Type type) {
    etcdserverpb::AuthUserAddRequest user;
    user.set_name(name);
    ASSERT_EQ(server_.users.AddUser(user, rows_), Error::kOk);
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name(name);
    ASSERT_EQ(server_.users.AddRole(role, rows_), Error::kOk);
    etcdserverpb::AuthUserGrantRoleRequest membership;
    membership.set_user(name);
    membership.set_role(name);
    ASSERT_EQ(server_.users.GrantRole(membership, rows_), Error::kOk);
    etcdserverpb::AuthRoleGrantPermissionRequest grant;
    grant.set_name(name);
    grant.mutable_perm()->set_permtype(type);
    grant.mutable_perm()->set_key("dir/");
    grant.mutable_perm()->set_range_end("dir0");
    ASSERT_EQ(server_.users.GrantPermission(grant, rows_), Error::kOk);
  }
  void EnableAuth() {
    AddUser("root", authpb::Permission::READ);
    AddUser("reader", authpb::Permission::READ);
    AddUser("writer", authpb::Permission::WRITE);
    ASSERT_EQ(server_.users.Enable(rows_), Error::kOk);
  }
  std::string TokenFor(const std::string& name) {
    etcdserverpb::InternalAuthenticateRequest login;
    login.set_name(name);
    login.set_simple_token(name);
    std::string token;
    EXPECT_EQ(server_.users.Authenticate(login, Index(2), &token), Error::kOk);
    return token;
  }

  RowBatch rows_;
  std::shared_ptr<grpc::Channel> channel_;
  kvorumpb::LeaseKeysRequest request_;
  kvorumpb::LeaseKeysResponse page_;
};

TEST_F(LeaseKeysServiceTest, LeaseWithoutKeysHasAnEmptyPage) {
  ASSERT_TRUE(Call().ok());
  EXPECT_EQ(page_.header().cluster_id(), 9u);
  EXPECT_EQ(page_.count(), 0);
  EXPECT_THAT(page_.keys(), IsEmpty());
  EXPECT_FALSE(page_.more());
}

TEST_F(LeaseKeysServiceTest, UnknownLeaseIsNotFound) {
  for (const int64_t id : {0, -1, 404}) {
    request_.set_id(id);
    EXPECT_STATUS(Call(), StatusCode::NOT_FOUND, "etcdserver: requested lease not found");
  }
}

TEST_F(LeaseKeysServiceTest, PagesCoverAllKeysAndTheLastFullPageHasNoSuccessor) {
  const std::vector<std::string> attached = AttachMany(2500, "k");
  request_.set_limit(500);
  std::vector<std::string> keys;
  EXPECT_THAT(ReadAllPages(&keys), ElementsAre(500, 500, 500, 500, 500));
  EXPECT_EQ(keys, attached);
  EXPECT_EQ(page_.count(), 2500);
}

TEST_F(LeaseKeysServiceTest, CursorIsExclusiveAndInByteOrder) {
  const std::vector<std::string> attached = {std::string(1, '\0'), "a", std::string("a\0", 2), "c",
                                             "\xff"};
  Attach(attached);
  request_.set_limit(1);
  std::vector<std::string> keys;
  EXPECT_THAT(ReadAllPages(&keys), ElementsAre(1, 1, 1, 1, 1));
  EXPECT_EQ(keys, attached);

  request_.set_after("b");
  ASSERT_TRUE(Call().ok());
  EXPECT_THAT(page_.keys(), ElementsAre("c"));
  request_.set_after("\xff");
  ASSERT_TRUE(Call().ok());
  EXPECT_THAT(page_.keys(), IsEmpty());
  EXPECT_FALSE(page_.more());
  EXPECT_EQ(page_.count(), 5);
}

TEST_F(LeaseKeysServiceTest, LimitHasADefaultAndAMaximum) {
  AttachMany(101, "k");
  ASSERT_TRUE(Call().ok());
  EXPECT_EQ(page_.keys_size(), 100);
  EXPECT_TRUE(page_.more());
  for (const int64_t limit : {-1, 501}) {
    request_.set_limit(limit);
    EXPECT_STATUS(Call(), StatusCode::INVALID_ARGUMENT,
                  "etcdserver: the limit must be between 0 and 500");
  }
}

TEST_F(LeaseKeysServiceTest, PagesAreBoundedInBytesButNeverEmpty) {
  const std::vector<std::string> attached = {std::string(kBytesPerPage / 2, 'a'),
                                             std::string(kBytesPerPage / 2, 'b'),
                                             "c",
                                             std::string(4 * kBytesPerPage, 'd'),
                                             "e",
                                             "f"};
  Attach(attached);
  std::vector<std::string> keys;
  EXPECT_THAT(ReadAllPages(&keys), ElementsAre(2, 1, 1, 2));
  EXPECT_TRUE(keys == attached);  // EXPECT_EQ would print a megabyte.
}

TEST_F(LeaseKeysServiceTest, UserMustBeAbleToReadAllKeysOfTheLease) {
  EnableAuth();
  const std::string reader = TokenFor("reader");
  AttachMany(2 * server::kLeaseKeysPerStep, "dir/");
  EXPECT_TRUE(Call(reader).ok());
  EXPECT_EQ(page_.keys_size(), 100);
  EXPECT_STATUS(Call(TokenFor("writer")), StatusCode::PERMISSION_DENIED,
                "etcdserver: permission denied");
  EXPECT_STATUS(Call(), StatusCode::INVALID_ARGUMENT, "etcdserver: user name is empty");
  EXPECT_STATUS(Call("wrong"), StatusCode::UNAUTHENTICATED, "etcdserver: invalid auth token");

  Attach({"z"});  // This key is not on the requested page.
  EXPECT_STATUS(Call(reader), StatusCode::PERMISSION_DENIED, "etcdserver: permission denied");
  EXPECT_TRUE(Call(TokenFor("root")).ok());
  request_.set_id(404);
  EXPECT_STATUS(Call(reader), StatusCode::NOT_FOUND, "etcdserver: requested lease not found");
}

// The page takes one run on a pool, and the check of all keys takes another.
TEST_F(LeaseKeysServiceTest, OnlyUsersWithoutTheRootRoleNeedACheckOnTheReadPool) {
  const auto pool_runs_of = [this](const std::string& token) {
    const int64_t before = server_.pool_runs();
    EXPECT_TRUE(Call(token).ok());
    return server_.pool_runs() - before;
  };
  Attach({"dir/a"});
  EXPECT_EQ(pool_runs_of(""), 1);
  EnableAuth();
  EXPECT_EQ(pool_runs_of(TokenFor("root")), 1);
  EXPECT_EQ(pool_runs_of(TokenFor("reader")), 2);
  server_.pool_full = true;
  EXPECT_STATUS(Call(TokenFor("reader")), StatusCode::UNKNOWN, "etcdserver: too many requests");
}

TEST_F(LeaseKeysServiceTest, LearnerRefusesTheRequest) {
  server_.learner = true;
  EXPECT_STATUS(Call(), StatusCode::FAILED_PRECONDITION,
                "etcdserver: rpc not supported for learner");
}

}  // namespace
}  // namespace kvorum::lease_keys

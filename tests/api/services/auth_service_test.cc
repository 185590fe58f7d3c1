#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/rpc/authenticator.h"
#include "base/check.h"
#include "base/threads/notification.h"
#include "proto/lock.grpc.pb.h"
#include "proto/rpc.grpc.pb.h"
#include "server/auth/login_limiter.h"
#include "server/auth/password.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http_get.h"
#include "tests/testing/captured_log.h"
#include "tests/testing/row_batch.h"

namespace kvorum::api {
namespace {

using grpc::StatusCode;
using server::Error;
using ::testing::ElementsAre;
using ::testing::EndsWith;

constexpr char kNoUser[] = "etcdserver: user name is empty";
constexpr char kDenied[] = "etcdserver: permission denied";
constexpr char kWrongPassword[] = "etcdserver: authentication failed, invalid user ID or password";
constexpr char kHashOfPw[] =  // The hash of "pw" at the minimum bcrypt cost.
    "JDJhJDA0JFhhampRdk5odnZSdDVHU2VGazF4RmVNVFpuYjNlQTlvOHlKTEgwNzJlcEhWamxsUmt4YXlD";

template <typename Message>
Message Make(const std::string& text) {
  Message message;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

// Has three users: root; reader, who may read "a" and the prefix "dir/"; and certified, who has no
// password.
class AuthServiceTest : public FrontEndTest {
 protected:
  void SetUp() override {
    server_.settings.bcrypt_cost = server::kBcryptCostMin;
    FrontEndTest::SetUp();
    channel_ = NewChannel();
    auth_ = etcdserverpb::Auth::NewStub(channel_);
    kv_ = etcdserverpb::KV::NewStub(channel_);
  }
  void AddUser(const std::string& name, const std::string& role) {
    server::AuthStore& users = server_.users;
    const std::string hash = std::string("' hashedPassword: '") + kHashOfPw + "'";
    ASSERT_EQ(users.AddUser(Make<etcdserverpb::AuthUserAddRequest>("name: '" + name + hash), rows_),
              Error::kOk);
    ASSERT_EQ(users.AddRole(Make<etcdserverpb::AuthRoleAddRequest>("name: '" + role + "'"), rows_),
              Error::kOk);
    ASSERT_EQ(users.GrantRole(Make<etcdserverpb::AuthUserGrantRoleRequest>(
                                  "user: '" + name + "' role: '" + role + "'"),
                              rows_),
              Error::kOk);
  }
  void Permit(const std::string& role, const std::string& permission) {
    ASSERT_EQ(server_.users.GrantPermission(Make<etcdserverpb::AuthRoleGrantPermissionRequest>(
                                                "name: '" + role + "' perm { " + permission + " }"),
                                            rows_),
              Error::kOk);
  }
  void Enable() {
    AddUser("root", "root");
    AddUser("reader", "r");
    Permit("r", "key: 'a'");
    Permit("r", "key: 'dir/' range_end: 'dir0'");
    ASSERT_EQ(server_.users.AddUser(Make<etcdserverpb::AuthUserAddRequest>(
                                        "name: 'certified' options { no_password: true }"),
                                    rows_),
              Error::kOk);
    ASSERT_EQ(server_.users.Enable(rows_), Error::kOk);
  }

  // Sets the password to "pw" again, which revokes the user's tokens.
  void ChangePassword(const std::string& name) {
    ASSERT_EQ(server_.users.ChangePassword(
                  Make<etcdserverpb::AuthUserChangePasswordRequest>(
                      "name: '" + name + "' hashedPassword: '" + kHashOfPw + "'"),
                  rows_),
              Error::kOk);
  }

  grpc::Status LogIn(const std::string& name, const std::string& password,
                     std::string* token = nullptr) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(name);
    request.set_password(password);
    etcdserverpb::AuthenticateResponse response;
    grpc::ClientContext context;
    const grpc::Status status = auth_->Authenticate(&context, request, &response);
    if (token != nullptr) *token = response.token();
    return status;
  }
  std::string TokenFor(const std::string& name) {
    std::string token;
    EXPECT_TRUE(LogIn(name, "pw", &token).ok());
    return token;
  }
  static std::unique_ptr<grpc::ClientContext> With(const std::string& token) {
    auto context = std::make_unique<grpc::ClientContext>();
    if (!token.empty()) context->AddMetadata("token", token);
    return context;
  }
  grpc::Status Get(const std::string& token, const std::string& key, const std::string& end = "") {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    etcdserverpb::RangeResponse response;
    return kv_->Range(With(token).get(), request, &response);
  }

  RowBatch rows_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<etcdserverpb::Auth::Stub> auth_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
};

// Clients match this exact text to learn that they need no token.
TEST_F(AuthServiceTest, LoginFailsWhileAuthIsDisabled) {
  EXPECT_STATUS(LogIn("postgres", "secret"), StatusCode::FAILED_PRECONDITION,
                "etcdserver: authentication is not enabled");
  EXPECT_TRUE(Get("", "a").ok());
  EXPECT_TRUE(Get("no token", "a").ok());
}

TEST_F(AuthServiceTest, OnlyTheRightPasswordGivesAToken) {
  Enable();
  EXPECT_STATUS(LogIn("root", "x"), StatusCode::INVALID_ARGUMENT, kWrongPassword);
  EXPECT_STATUS(LogIn("nobody", "pw"), StatusCode::INVALID_ARGUMENT, kWrongPassword);
  EXPECT_STATUS(LogIn("certified", ""), StatusCode::UNKNOWN,
                "auth: authentication failed, password was given for no password user");
  std::string token;
  EXPECT_TRUE(LogIn("root", "pw", &token).ok());
  EXPECT_FALSE(token.empty());
  for (const auto& proposal : server_.proposals()) {
    EXPECT_EQ(proposal.authenticate().password(), "") << "passwords are not logged";
  }
}

// Each attempt of a password guesser is delayed after its previous failure.
TEST_F(AuthServiceTest, ThrottlesOnlyPasswordGuessing) {
  Enable();
  for (uint64_t i = 0; i < server::LoginLimiter::kFreeFailures; ++i) LogIn("root", "guess");
  const TimePoint begin = SystemClock().Now();
  for (int i = 0; i < 3; ++i) LogIn("root", "guess");
  EXPECT_GE(SystemClock().Now() - begin, 2 * server::LoginLimiter::kFirstDelay);
  EXPECT_TRUE(LogIn("reader", "pw").ok());
  EXPECT_TRUE(LogIn("root", "pw").ok()) << "late, but not refused";
}

TEST_F(AuthServiceTest, AnAbandonedLoginIsNotVerified) {
  Enable();
  server_.read_index_now = false;
  server_.hold = true;
  grpc::ClientContext context;
  std::thread client([&] {
    etcdserverpb::AuthenticateResponse response;
    auth_->Authenticate(
        &context, Make<etcdserverpb::AuthenticateRequest>("name: 'root' password: 'x'"), &response);
  });
  server_.AwaitHeld(1);
  context.TryCancel();
  client.join();
  server_.read_index_now = true;
  // Round trips on the same connection ensure that the server has processed the cancellation.
  for (int i = 0; i < 2; ++i) Get("", "a");
  const std::string log = LogOf([this] {
    server_.Release();
    TearDown();
    front_end_.reset();
  });
  EXPECT_THAT(log, testing::Not(testing::HasSubstr("invalid authentication was requested")));
}

TEST_F(AuthServiceTest, ALaggingMemberDoesNotProposeAChangeWithARevokedToken) {
  Enable();
  const std::string token = TokenFor("root");
  server_.read_index_now = false;
  server_.hold = true;
  std::thread client([&] {
    etcdserverpb::AuthDisableResponse response;
    EXPECT_EQ(auth_->AuthDisable(With(token).get(), {}, &response).error_code(),
              StatusCode::UNAUTHENTICATED);
  });
  server_.AwaitHeld(1);
  EXPECT_EQ(server_.users.ChangePassword(
                Make<etcdserverpb::AuthUserChangePasswordRequest>("name: 'root'"), rows_),
            Error::kOk);
  server_.hold = false;
  server_.Release();
  client.join();
  EXPECT_FALSE(server_.proposals().back().has_auth_disable());
}

TEST_F(AuthServiceTest, ChangesThatEtcdAppliesDifferentlyAreNotProposed) {
  AddUser("u", "r");
  Permit("r", "key: '/app' range_end: '/apq'");
  for (int i = 10; i < 21; ++i) Permit("r", "key: '/k" + std::to_string(i) + "'");
  const auto grant =
      Make<etcdserverpb::AuthRoleGrantPermissionRequest>("name: 'r' perm { key: '/app' }");
  etcdserverpb::AuthRoleGrantPermissionResponse granted;
  EXPECT_EQ(auth_->RoleGrantPermission(With("").get(), grant, &granted).error_code(),
            StatusCode::FAILED_PRECONDITION);
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(std::string(32769, 'n'));
  etcdserverpb::AuthRoleAddResponse added;
  EXPECT_EQ(auth_->RoleAdd(With("").get(), role, &added).error_code(),
            StatusCode::INVALID_ARGUMENT);
  EXPECT_THAT(server_.proposals(), testing::IsEmpty());
}

TEST_F(AuthServiceTest, RepeatingAGrantSucceedsEvenIfEtcdWouldReorderTheRole) {
  AddUser("u", "r");
  // As in etcd, each repeated grant of the second permission with a key adds a duplicate.
  for (const char* key : {"/cfg", "/lock", "/svc"}) Permit("r", std::string("key: '") + key + "'");
  for (int i = 0; i < 4; ++i) Permit("r", "key: '/cfg' range_end: '/cfh'");
  for (int i = 0; i < 5; ++i) Permit("r", "key: '/svc' range_end: '/svd'");
  auto grant = Make<etcdserverpb::AuthRoleGrantPermissionRequest>(
      "name: 'r' perm { key: '/cfg' range_end: '/cfh' }");
  etcdserverpb::AuthRoleGrantPermissionResponse granted;
  EXPECT_TRUE(auth_->RoleGrantPermission(With("").get(), grant, &granted).ok());
  grant.mutable_perm()->set_permtype(authpb::Permission::WRITE);
  EXPECT_EQ(auth_->RoleGrantPermission(With("").get(), grant, &granted).error_code(),
            StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(server_.proposals(), testing::IsEmpty());
}

TEST_F(AuthServiceTest, ABackupNamesTheUserThatItCannotStore) {
  AddUser(std::string(32769, 'n'), "r");
  grpc::ClientContext context;
  const auto maintenance = etcdserverpb::Maintenance::NewStub(channel_);
  const grpc::Status status = maintenance->Snapshot(&context, {})->Finish();
  EXPECT_EQ(status.error_code(), StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(status.error_message(), EndsWith("`etcdctl user delete`"));
}

TEST_F(AuthServiceTest, ReadsNeedAPermission) {
  Enable();
  const std::string reader = TokenFor("reader");
  EXPECT_TRUE(Get(reader, "a").ok());
  EXPECT_TRUE(Get("Bearer " + reader, "dir/", "dir0").ok());
  EXPECT_STATUS(Get(reader, "b"), StatusCode::PERMISSION_DENIED, kDenied);
  EXPECT_STATUS(Get(reader, "a", "c"), StatusCode::PERMISSION_DENIED, kDenied);
  EXPECT_STATUS(Get("", "a"), StatusCode::INVALID_ARGUMENT, kNoUser);
  EXPECT_STATUS(Get("guessed.1", "a"), StatusCode::UNAUTHENTICATED,
                "etcdserver: invalid auth token");
  EXPECT_TRUE(Get(TokenFor("root"), "a", std::string(1, '\0')).ok());

  etcdserverpb::TxnResponse response;
  const auto txn = Make<etcdserverpb::TxnRequest>(
      "success { request_range { key: 'a' } } failure { request_range { key: 'b' } }");
  EXPECT_STATUS(kv_->Txn(With(reader).get(), txn, &response), StatusCode::PERMISSION_DENIED,
                kDenied);
  const auto context = With(reader);
  const auto stream = kv_->RangeStream(context.get(), Make<etcdserverpb::RangeRequest>("key: 'b'"));
  EXPECT_STATUS(stream->Finish(), StatusCode::PERMISSION_DENIED, kDenied);
}

TEST_F(AuthServiceTest, WritesCarryTheirUser) {
  Enable();
  const std::string token = TokenFor("reader");
  etcdserverpb::PutRequest put;
  put.set_key("a");
  etcdserverpb::PutResponse response;
  ASSERT_TRUE(kv_->Put(With(token).get(), put, &response).ok());
  const auto signed_put = server_.proposals().back();
  EXPECT_EQ(signed_put.header().username(), "reader");
  EXPECT_EQ(signed_put.header().auth_revision(), server_.users.revision());
  ASSERT_TRUE(kv_->Put(With("").get(), put, &response).ok()) << "refused when it is applied";
  EXPECT_EQ(server_.proposals().back().header().auth_revision(), 0u);

  v3lockpb::UnlockRequest unlock;
  unlock.set_key("dir/lock/1");
  v3lockpb::UnlockResponse unlocked;
  ASSERT_TRUE(v3lockpb::Lock::NewStub(channel_)->Unlock(With(token).get(), unlock, &unlocked).ok());
  EXPECT_TRUE(server_.proposals().back().has_delete_range());
  EXPECT_EQ(server_.proposals().back().header().username(), "reader");
}

TEST_F(AuthServiceTest, DistinguishesRootRpcsFromUserRpcs) {
  Enable();
  const std::string reader = TokenFor("reader");
  const std::string root = TokenFor("root");
  const auto maintenance = etcdserverpb::Maintenance::NewStub(channel_);
  etcdserverpb::HashKVResponse hash;
  EXPECT_STATUS(maintenance->HashKV(With("").get(), {}, &hash), StatusCode::INVALID_ARGUMENT,
                kNoUser);
  EXPECT_STATUS(maintenance->HashKV(With(reader).get(), {}, &hash), StatusCode::PERMISSION_DENIED,
                kDenied);
  EXPECT_TRUE(maintenance->HashKV(With(root).get(), {}, &hash).ok());
  etcdserverpb::StatusResponse status;
  EXPECT_STATUS(maintenance->Status(With("").get(), {}, &status), StatusCode::INVALID_ARGUMENT,
                kNoUser);
  EXPECT_TRUE(maintenance->Status(With(reader).get(), {}, &status).ok());
  const auto context = With(reader);
  const auto snapshot = maintenance->Snapshot(context.get(), {});
  EXPECT_STATUS(snapshot->Finish(), StatusCode::PERMISSION_DENIED, kDenied);

  etcdserverpb::AuthDisableResponse disabled;
  EXPECT_STATUS(auth_->AuthDisable(With(reader).get(), {}, &disabled),
                StatusCode::PERMISSION_DENIED, kDenied);
  EXPECT_TRUE(auth_->AuthDisable(With(root).get(), {}, &disabled).ok());
  EXPECT_TRUE(server_.proposals().back().has_auth_disable());
  EXPECT_EQ(server_.proposals().back().header().username(), "root");
  EXPECT_THAT(HttpGet(address(), "/readyz"), EndsWith("ok\n"));
}

TEST_F(AuthServiceTest, OnlyHashesOfPasswordsAreLogged) {
  etcdserverpb::AuthUserAddResponse added;
  auto user = Make<etcdserverpb::AuthUserAddRequest>("name: 'u' password: 'secret'");
  ASSERT_TRUE(auth_->UserAdd(With("").get(), user, &added).ok());
  etcdserverpb::AuthUserChangePasswordResponse changed;
  ASSERT_TRUE(auth_
                  ->UserChangePassword(With("").get(),
                                       Make<etcdserverpb::AuthUserChangePasswordRequest>(
                                           "name: 'u' password: 'secret'"),
                                       &changed)
                  .ok());
  const auto proposals = server_.proposals();
  ASSERT_EQ(proposals.size(), 2u);
  for (const auto& [password, hashed] :
       {std::pair(proposals[0].auth_user_add().password(),
                  proposals[0].auth_user_add().hashedpassword()),
        std::pair(proposals[1].auth_user_change_password().password(),
                  proposals[1].auth_user_change_password().hashedpassword())}) {
    EXPECT_EQ(password, "");
    std::string hash;
    ASSERT_TRUE(absl::Base64Unescape(hashed, &hash));
    EXPECT_TRUE(server::IsPassword("secret", hash));
  }
  user.set_password(std::string(73, 'x'));
  EXPECT_STATUS(auth_->UserAdd(With("").get(), user, &added), StatusCode::UNKNOWN,
                "bcrypt: password length exceeds 72 bytes");
}

TEST_F(AuthServiceTest, UsersMayQueryThemselves) {
  Enable();
  const std::string reader = TokenFor("reader");
  etcdserverpb::AuthUserGetResponse user;
  const auto get_user = [&](const std::string& token, const std::string& name) {
    etcdserverpb::AuthUserGetRequest request;
    request.set_name(name);
    return auth_->UserGet(With(token).get(), request, &user);
  };
  EXPECT_TRUE(get_user(reader, "reader").ok());
  EXPECT_THAT(user.roles(), ElementsAre("r"));
  EXPECT_STATUS(get_user(reader, "root"), StatusCode::PERMISSION_DENIED, kDenied);
  EXPECT_STATUS(get_user("", "root"), StatusCode::INVALID_ARGUMENT, kNoUser);
  etcdserverpb::AuthRoleGetResponse role;
  const auto get_role = [&](const std::string& token, const std::string& name) {
    etcdserverpb::AuthRoleGetRequest request;
    request.set_role(name);
    return auth_->RoleGet(With(token).get(), request, &role);
  };
  EXPECT_TRUE(get_role(reader, "r").ok());
  EXPECT_EQ(role.perm_size(), 2);
  EXPECT_STATUS(get_role(reader, "root"), StatusCode::PERMISSION_DENIED, kDenied);
  const std::string root = TokenFor("root");
  EXPECT_TRUE(get_role(root, "root").ok());
  ASSERT_EQ(role.perm_size(), 1);
  EXPECT_EQ(role.perm(0).range_end(), std::string(1, '\0'));
  EXPECT_STATUS(get_role(root, "x"), StatusCode::FAILED_PRECONDITION,
                "etcdserver: role name not found");
  etcdserverpb::AuthUserListResponse users;
  EXPECT_STATUS(auth_->UserList(With(reader).get(), {}, &users), StatusCode::PERMISSION_DENIED,
                kDenied);
  EXPECT_TRUE(auth_->UserList(With(root).get(), {}, &users).ok());
  EXPECT_THAT(users.users(), ElementsAre("certified", "reader", "root"));
}

TEST_F(AuthServiceTest, ARequestIsCheckedAgainAfterItsWaitForAPool) {
  Enable();
  server_.wants_pool = true;
  server_.on_pool_wait = [this] { EXPECT_EQ(server_.users.Enable(rows_), Error::kOk); };
  const auto maintenance = etcdserverpb::Maintenance::NewStub(channel_);
  const auto range = Make<etcdserverpb::RangeRequest>("key: 'a' range_end: 'b'");
  std::map<std::string, std::function<grpc::Status(grpc::ClientContext*)>> rpcs;
  rpcs["Range"] = [&](grpc::ClientContext* context) {
    etcdserverpb::RangeResponse response;
    return kv_->Range(context, range, &response);
  };
  rpcs["RangeStream"] = [&](grpc::ClientContext* context) {
    const auto stream = kv_->RangeStream(context, range);
    for (etcdserverpb::RangeStreamResponse chunk; stream->Read(&chunk);)
      ADD_FAILURE() << "a chunk was sent";
    return stream->Finish();
  };
  rpcs["Txn"] = [&](grpc::ClientContext* context) {
    etcdserverpb::TxnRequest request;
    *request.add_success()->mutable_request_range() = range;
    etcdserverpb::TxnResponse response;
    return kv_->Txn(context, request, &response);
  };
  rpcs["Hash"] = [&](grpc::ClientContext* context) {
    etcdserverpb::HashResponse response;
    return maintenance->Hash(context, {}, &response);
  };
  rpcs["HashKV"] = [&](grpc::ClientContext* context) {
    etcdserverpb::HashKVResponse response;
    return maintenance->HashKV(context, {}, &response);
  };
  for (const auto& [name, rpc] : rpcs) {
    server_.users.Disable(rows_);
    EXPECT_EQ(rpc(With("").get()).error_message(), kNoUser) << name;
  }
}

TEST_F(AuthServiceTest, ATxnThatNamesNoKeyRequiresNoUser) {
  Enable();
  etcdserverpb::TxnResponse response;
  EXPECT_EQ(kv_->Txn(With("").get(), {}, &response).error_message(), "");
}

TEST_F(AuthServiceTest, ADowngradeIsCheckedAgainAfterItsReadIndex) {
  server_.read_index_now = false;
  server_.hold = true;
  std::thread client([&] {
    const auto request = Make<etcdserverpb::DowngradeRequest>("action: ENABLE version: '3.6'");
    etcdserverpb::DowngradeResponse response;
    EXPECT_EQ(etcdserverpb::Maintenance::NewStub(channel_)
                  ->Downgrade(With("").get(), request, &response)
                  .error_message(),
              kNoUser);
  });
  server_.AwaitHeld(1);
  Enable();
  server_.Release();
  client.join();
  EXPECT_TRUE(server_.proposals().empty());
}

TEST_F(AuthServiceTest, ASnapshotStreamThatWasOpenedBeforeARevocationGetsNoData) {
  using etcdserverpb::SnapshotRequest;
  using etcdserverpb::SnapshotResponse;
  Enable();
  const std::string root_role = "'reader' role: 'root'";
  ASSERT_EQ(server_.users.GrantRole(
                Make<etcdserverpb::AuthUserGrantRoleRequest>("user: " + root_role), rows_),
            Error::kOk);
  server_.database_bytes = 100;
  const std::string token = TokenFor("reader");
  const auto context = With(token);
  // The generated stub would send the request together with the headers.
  const grpc::internal::RpcMethod method("/etcdserverpb.Maintenance/Snapshot",
                                         grpc::internal::RpcMethod::BIDI_STREAMING);
  const std::unique_ptr<grpc::ClientReaderWriter<SnapshotRequest, SnapshotResponse>> stream(
      grpc::internal::ClientReaderWriterFactory<SnapshotRequest, SnapshotResponse>::Create(
          channel_.get(), method, context.get()));
  ASSERT_TRUE(Get(token, "a").ok());  // The stream, on the same connection, has been admitted.
  ASSERT_EQ(server_.users.RevokeRole(
                Make<etcdserverpb::AuthUserRevokeRoleRequest>("name: " + root_role), rows_),
            Error::kOk);
  stream->Write(SnapshotRequest());
  for (SnapshotResponse chunk; stream->Read(&chunk);) ADD_FAILURE() << "a chunk was sent";
  EXPECT_STATUS(stream->Finish(), StatusCode::PERMISSION_DENIED, kDenied);
}

// The fake's lease has no keys when the permission is checked, and then returns "a" and "b".
TEST_F(AuthServiceTest, KeysThatALeaseGainsAfterThePermissionCheckAreNotRevealed) {
  Enable();
  const std::string token = TokenFor("reader");
  const auto time_to_live = [&] {
    const auto request = Make<etcdserverpb::LeaseTimeToLiveRequest>("ID: 1 keys: true");
    etcdserverpb::LeaseTimeToLiveResponse response;
    return etcdserverpb::Lease::NewStub(channel_)->LeaseTimeToLive(With(token).get(), request,
                                                                   &response);
  };
  EXPECT_STATUS(time_to_live(), StatusCode::PERMISSION_DENIED, kDenied);
  Permit("r", "key: 'b'");
  EXPECT_TRUE(time_to_live().ok());
}

class AuthChangeTest : public AuthServiceTest {
 protected:
  static constexpr char kOldRevision[] = "etcdserver: revision of auth store is old";

  void SetUp() override {
    AuthServiceTest::SetUp();
    Enable();
    token_ = TokenFor("reader");
  }
  void AddUnrelatedRole() {
    etcdserverpb::AuthRoleAddRequest request;
    request.set_name("unrelated" + std::to_string(server_.users.revision()));
    EXPECT_EQ(server_.users.AddRole(request, rows_), Error::kOk);
  }
  // Runs `rpc`, whose first proposal is refused because `change` precedes it in the Raft log.
  grpc::Status WriteAcross(const std::function<void()>& change,
                           const std::function<grpc::Status()>& rpc) {
    server_.hold = true;
    grpc::Status status;
    std::thread client([&] { status = rpc(); });
    server_.AwaitHeld(1);
    change();
    server_.Release(Error::kAuthOldRevision);
    client.join();
    return status;
  }
  grpc::Status Put(const std::string& value) {
    etcdserverpb::PutRequest request;
    request.set_key("a");
    request.set_value(value);
    etcdserverpb::PutResponse response;
    return kv_->Put(With(token_).get(), request, &response);
  }
  // Returns the status of each kind of read of "a", if `change` runs while it waits for a pool.
  std::vector<grpc::Status> ReadAcross(const std::function<void()>& change) {
    server_.wants_pool = true;
    server_.on_pool_wait = change;
    const auto range = Make<etcdserverpb::RangeRequest>("key: 'a'");
    etcdserverpb::TxnRequest txn;
    *txn.add_success()->mutable_request_range() = range;
    etcdserverpb::TxnResponse response;
    std::vector statuses = {Get(token_, "a"), kv_->Txn(With(token_).get(), txn, &response)};
    const auto context = With(token_);
    const auto stream = kv_->RangeStream(context.get(), range);
    for (etcdserverpb::RangeStreamResponse chunk; stream->Read(&chunk);) continue;
    statuses.push_back(stream->Finish());
    return statuses;
  }

  std::string token_;
};

TEST_F(AuthChangeTest, AnUnrelatedChangeFailsNoWrite) {
  std::map<std::string, std::function<grpc::Status()>> rpcs;
  rpcs["Put"] = [&] { return Put("v"); };
  rpcs["large Put"] = [&] { return Put(std::string(100 << 10, 'v')); };
  rpcs["DeleteRange"] = [&] {
    etcdserverpb::DeleteRangeResponse response;
    const auto request = Make<etcdserverpb::DeleteRangeRequest>("key: 'a'");
    return kv_->DeleteRange(With(token_).get(), request, &response);
  };
  rpcs["Txn"] = [&] {
    etcdserverpb::TxnResponse response;
    const auto request = Make<etcdserverpb::TxnRequest>("success { request_put { key: 'a' } }");
    return kv_->Txn(With(token_).get(), request, &response);
  };
  rpcs["LeaseRevoke"] = [&] {
    etcdserverpb::LeaseRevokeResponse response;
    const auto request = Make<etcdserverpb::LeaseRevokeRequest>("ID: 1");
    return etcdserverpb::Lease::NewStub(channel_)->LeaseRevoke(With(token_).get(), request,
                                                               &response);
  };
  rpcs["Unlock"] = [&] {
    v3lockpb::UnlockResponse response;
    const auto request = Make<v3lockpb::UnlockRequest>("key: 'a'");
    return v3lockpb::Lock::NewStub(channel_)->Unlock(With(token_).get(), request, &response);
  };
  for (const auto& [name, rpc] : rpcs) {
    SCOPED_TRACE(name);
    const size_t before = server_.proposals().size();
    EXPECT_EQ(WriteAcross([this] { AddUnrelatedRole(); }, rpc).error_message(), "");
    std::vector<etcdserverpb::InternalRaftRequest> proposals = server_.proposals();
    ASSERT_EQ(proposals.size(), before + 2);
    proposals[before].mutable_header()->set_auth_revision(server_.users.revision());
    EXPECT_TRUE(proposals[before].SerializeAsString() == proposals.back().SerializeAsString());
  }
}

TEST_F(AuthChangeTest, AWriteIsNotRepeatedAfterItsUsersPasswordHasChanged) {
  const size_t before = server_.proposals().size();
  EXPECT_STATUS(WriteAcross([this] { ChangePassword("reader"); }, [this] { return Put("v"); }),
                StatusCode::INVALID_ARGUMENT, kOldRevision);
  EXPECT_EQ(server_.proposals().size(), before + 1);
}

// This is how a JWT appears, whose user keeps the revision of the login.
TEST_F(AuthChangeTest, AWriteIsNotRepeatedAtTheSameRevision) {
  const size_t before = server_.proposals().size();
  server_.propose_error = Error::kAuthOldRevision;
  EXPECT_STATUS(Put("v"), StatusCode::INVALID_ARGUMENT, kOldRevision);
  EXPECT_EQ(server_.proposals().size(), before + 1);
}

TEST_F(AuthChangeTest, TheRepetitionsOfAWriteAreBounded) {
  const size_t before = server_.proposals().size();
  server_.propose_error = Error::kAuthOldRevision;
  server_.on_propose = [this] { AddUnrelatedRole(); };
  EXPECT_STATUS(Put("v"), StatusCode::INVALID_ARGUMENT, kOldRevision);
  EXPECT_EQ(server_.proposals().size(), before + 1 + Authenticator::kMaxRefreshes);
}

TEST_F(AuthChangeTest, AnUnrelatedChangeFailsNoRead) {
  const uint64_t before = server_.users.revision();
  for (const grpc::Status& status : ReadAcross([this] { AddUnrelatedRole(); })) {
    EXPECT_EQ(status.error_message(), "");
  }
  EXPECT_GE(server_.users.revision(), before + 3);
}

TEST_F(AuthChangeTest, AReadFailsIfItsPermissionIsRevokedMeanwhile) {
  const auto revoke = [this] {
    const auto request = Make<etcdserverpb::AuthUserRevokeRoleRequest>("name: 'reader' role: 'r'");
    EXPECT_EQ(server_.users.RevokeRole(request, rows_), Error::kOk);
  };
  const std::vector<grpc::Status> statuses = ReadAcross(revoke);
  EXPECT_STATUS(statuses.front(), StatusCode::PERMISSION_DENIED, kDenied);
}

TEST_F(AuthChangeTest, AReadFailsIfItsUsersPasswordChangesMeanwhile) {
  const std::vector<grpc::Status> statuses = ReadAcross([this] { ChangePassword("reader"); });
  EXPECT_STATUS(statuses.front(), StatusCode::INVALID_ARGUMENT, kOldRevision);
}

TEST_F(AuthChangeTest, OnlyANewPasswordRepeatsALogin) {
  const auto proposals_of_login = [this](std::function<void()> change) {
    const size_t before = server_.proposals().size();
    server_.on_propose = [&] {
      if (change) std::exchange(change, nullptr)();
    };
    TokenFor("reader");
    server_.on_propose = nullptr;
    return server_.proposals().size() - before;
  };
  EXPECT_EQ(proposals_of_login([this] { AddUnrelatedRole(); }), 1);
  EXPECT_EQ(proposals_of_login([this] { ChangePassword("reader"); }), 2);
}

class SnapshotUnderAuthTest : public AuthServiceTest {
 protected:
  // Calls `change` during a transfer to the user "admin", and returns the status of the transfer.
  grpc::Status TransferAcross(const std::function<void()>& change) {
    Enable();
    AddUser("admin", "unused");
    EXPECT_EQ(
        server_.users.GrantRole(
            Make<etcdserverpb::AuthUserGrantRoleRequest>("user: 'admin' role: 'root'"), rows_),
        Error::kOk);
    server_.database_bytes = 64 << 20;  // More than the flow control windows hold.
    const auto context = With(TokenFor("admin"));
    const auto stream = etcdserverpb::Maintenance::NewStub(channel_)->Snapshot(context.get(), {});
    etcdserverpb::SnapshotResponse chunk;
    EXPECT_TRUE(stream->Read(&chunk));
    // The end of this watch, on the same connection, shows that the streams have been notified.
    const auto watch_context = With(TokenFor("reader"));
    const auto watch = etcdserverpb::Watch::NewStub(channel_)->Watch(watch_context.get());
    etcdserverpb::WatchResponse response;
    EXPECT_TRUE(watch->Write(Make<etcdserverpb::WatchRequest>("create_request { key: 'a' }")) &&
                watch->Read(&response));
    change();
    EXPECT_EQ(server_.users.DeleteUser(Make<etcdserverpb::AuthUserDeleteRequest>("name: 'reader'"),
                                       rows_),
              Error::kOk);
    EXPECT_TRUE(watch->Read(&response) && response.canceled());
    while (stream->Read(&chunk)) {
    }
    return stream->Finish();
  }
};

TEST_F(SnapshotUnderAuthTest, StopsWhenTheRootRoleIsRevoked) {
  const auto revoke = [this] {
    server_.users.RevokeRole(
        Make<etcdserverpb::AuthUserRevokeRoleRequest>("name: 'admin' role: 'root'"), rows_);
  };
  EXPECT_EQ(TransferAcross(revoke).error_code(), StatusCode::PERMISSION_DENIED);
}

TEST_F(SnapshotUnderAuthTest, StopsWhenThePasswordChanges) {
  EXPECT_EQ(TransferAcross([this] { ChangePassword("admin"); }).error_code(),
            StatusCode::UNAUTHENTICATED);
}

TEST_F(SnapshotUnderAuthTest, OutlastsItsTokenAndChangesToOtherUsers) {
  const auto change = [this] {
    server_.users.tokens().InvalidateUser("admin");  // As if the token had expired.
    ChangePassword("root");
  };
  EXPECT_EQ(TransferAcross(change).error_code(), StatusCode::OK);
}

class WatchUnderAuthTest : public AuthServiceTest {
 protected:
  static etcdserverpb::WatchRequest Create(const std::string& text) {
    return Make<etcdserverpb::WatchRequest>("create_request { " + text + " }");
  }

  // Fails the read index round that a watch with an unknown token waits for.
  void ExpectTokenLookupAfter(Error error) {
    Enable();
    const auto context = With("abcdefghijklmnop.99");
    server_.read_index_now = false;
    server_.hold = true;
    const auto watch = etcdserverpb::Watch::NewStub(channel_)->Watch(context.get());
    ASSERT_TRUE(watch->Write(Create("key: 'a'")));
    server_.AwaitHeld(1);
    server_.Release(error);
    etcdserverpb::WatchResponse response;
    ASSERT_TRUE(watch->Read(&response));
    EXPECT_THAT(response.cancel_reason(), EndsWith("invalid auth token"))
        << "it is looked up again";
  }
};

TEST_F(WatchUnderAuthTest, AWatchNeedsThePermissionToRead) {
  Enable();
  const auto context = With(TokenFor("reader"));
  const auto watch = etcdserverpb::Watch::NewStub(channel_)->Watch(context.get());
  etcdserverpb::WatchResponse response;
  for (const char* refused : {"key: 'b'", "key: 'a' range_end: 'c'", ""}) {
    ASSERT_TRUE(watch->Write(Create(refused)) && watch->Read(&response));
    EXPECT_TRUE(response.created() && response.canceled()) << refused;
    EXPECT_EQ(response.cancel_reason(),
              "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
  }
  ASSERT_TRUE(watch->Write(Create("key: 'a'")) && watch->Read(&response));
  EXPECT_FALSE(response.canceled());
}

TEST_F(WatchUnderAuthTest, OutlastsAReadTimeoutWhileItsTokenIsUnknown) {
  ExpectTokenLookupAfter(Error::kTimeout);
}

TEST_F(WatchUnderAuthTest, OutlastsAStalledDiskWhileItsTokenIsUnknown) {
  ExpectTokenLookupAfter(Error::kDiskStalled);
}

TEST_F(WatchUnderAuthTest, IsCancelledWhenItsRoleIsRevoked) {
  Enable();
  const auto context = With(TokenFor("reader"));
  const auto watch = etcdserverpb::Watch::NewStub(channel_)->Watch(context.get());
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(watch->Write(Create("key: 'a'")) && watch->Read(&response));
  ASSERT_TRUE(watch->Write(Create("key: 'dir/' range_end: 'dir0'")) && watch->Read(&response));
  const int64_t in_dir = response.watch_id();
  ASSERT_EQ(server_.users.RevokePermission(Make<etcdserverpb::AuthRoleRevokePermissionRequest>(
                                               "role: 'r' key: 'dir/' range_end: 'dir0'"),
                                           rows_),
            Error::kOk);
  ASSERT_TRUE(watch->Read(&response));
  EXPECT_TRUE(response.canceled());
  EXPECT_EQ(response.watch_id(), in_dir);
}

TEST_F(WatchUnderAuthTest, OnlyItsOwnUsersNewPasswordClosesAStream) {
  Enable();
  const auto stub = etcdserverpb::Watch::NewStub(channel_);
  const auto context = With(TokenFor("reader"));
  const auto other_context = With(TokenFor("root"));
  context->set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  const auto watch = stub->Watch(context.get());
  const auto other = stub->Watch(other_context.get());
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(watch->Write(Create("key: 'a'")) && watch->Read(&response));
  ASSERT_TRUE(other->Write(Create("key: 'a'")) && other->Read(&response));
  const int64_t other_id = response.watch_id();
  server_.users.tokens().InvalidateUser("root");  // As if the token had expired.
  ChangePassword("reader");
  ASSERT_FALSE(watch->Read(&response));
  EXPECT_EQ(watch->Finish().error_code(), StatusCode::UNAVAILABLE) << "so that the client logs in";
  etcdserverpb::WatchRequest cancel;
  cancel.mutable_cancel_request()->set_watch_id(other_id);
  ASSERT_TRUE(other->Write(cancel) && other->Read(&response));
  EXPECT_EQ(response.cancel_reason(), "");
}

// Two streams of one connection get their requests in the same round of the event loop, and the
// creation of the first watch revokes the permission for the second.
TEST_F(WatchUnderAuthTest, NothingRunsBetweenThePermissionCheckAndTheCreation) {
  Enable();
  Notification blocked;
  Notification both_sent;
  server_.watches.on_create = [&](const std::string& key) {
    if (key == "dir/block") {
      blocked.Notify();
      both_sent.Wait();
    } else if (key == "dir/revoke") {
      EXPECT_EQ(
          server_.users.RevokePermission(
              Make<etcdserverpb::AuthRoleRevokePermissionRequest>("role: 'r' key: 'a'"), rows_),
          Error::kOk);
    }
  };
  const auto stub = etcdserverpb::Watch::NewStub(channel_);
  const auto first_context = With(TokenFor("reader"));
  const auto second_context = With(TokenFor("reader"));
  const auto first = stub->Watch(first_context.get());
  const auto second = stub->Watch(second_context.get());
  ASSERT_TRUE(first->Write(Create("key: 'dir/block'")));
  blocked.Wait();
  EXPECT_TRUE(first->Write(Create("key: 'dir/revoke'")) && second->Write(Create("key: 'a'")));
  both_sent.Notify();
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(second->Read(&response));
  EXPECT_TRUE(response.created() && response.canceled());
}

TEST_F(WatchUnderAuthTest, AnonymousWatchIsCancelledWhenAuthIsEnabled) {
  grpc::ClientContext context;
  const auto watch = etcdserverpb::Watch::NewStub(channel_)->Watch(&context);
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(watch->Write(Create("key: 'a'")) && watch->Read(&response));
  Enable();
  ASSERT_FALSE(watch->Read(&response));
  EXPECT_EQ(watch->Finish().error_code(), StatusCode::UNAVAILABLE) << "so that the client retries";
}

TEST_F(WatchUnderAuthTest, AStreamFromBeforeAuthenticationIsReopenedForANewWatch) {
  grpc::ClientContext context;
  const auto watch = etcdserverpb::Watch::NewStub(channel_)->Watch(&context);
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(watch->Write(Create("key: 'a'")) && watch->Read(&response));
  ASSERT_TRUE(watch->Write(Make<etcdserverpb::WatchRequest>("cancel_request { }")) &&
              watch->Read(&response));
  Enable();
  ASSERT_TRUE(watch->Write(Create("key: 'a'")));
  ASSERT_FALSE(watch->Read(&response));
  EXPECT_EQ(watch->Finish().error_code(), StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace kvorum::api

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <vector>

#include "base/check.h"
#include "base/strings.h"
#include "features/backup/format/segment.h"
#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "server/auth/auth_store.h"
#include "server/auth/simple_tokens.h"
#include "server/lenient_protobuf.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/row_batch.h"

namespace kvorum::backup {
namespace {

using etcdserverpb::InternalRaftRequest;
using ::testing::HasSubstr;
using ::testing::Not;
using namespace std::string_literals;

LogEntry EntryWith(std::string data, EntryType type = EntryType::kNormal) {
  return {type, Term(2), Index(9), SharedBytes(std::move(data))};
}

LogEntry EntryOfText(const std::string& text) {
  InternalRaftRequest request;
  CHECK(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
  return EntryWith(request.SerializeAsString());
}

InternalRaftRequest RequestIn(const LogEntry& entry) {
  InternalRaftRequest request;
  CHECK(server::ParseLeniently(entry.data.view(), &request));
  return request;
}

struct AuthState {
  server::Error Apply(const LogEntry& entry) {
    const InternalRaftRequest request = RequestIn(entry);
    if (request.has_auth_user_add()) return auth.AddUser(request.auth_user_add(), batch);
    if (request.has_auth_user_grant_role()) {
      return auth.GrantRole(request.auth_user_grant_role(), batch);
    }
    if (request.has_auth_enable()) return auth.Enable(batch);
    if (request.has_authenticate()) {
      return auth.Authenticate(request.authenticate(), entry.index, &token);
    }
    CHECK(request.has_auth_user_change_password());
    return auth.ChangePassword(request.auth_user_change_password(), batch);
  }

  RowBatch batch;
  ManualClock clock;
  server::AuthStore auth{std::make_unique<server::SimpleTokens>(std::chrono::minutes(5), &clock)};
  std::string token;
};

TEST(WithoutSecrets, RemovesSecretsAndKeepsTheStoredState) {
  AuthState original;
  AuthState restored;
  for (const std::string text : {
           "auth_user_add { name: 'root' password: 'SECRET' hashedPassword: 'aGFzaA==' }",
           "auth_user_add { name: 'old' password: 'SECRET' }",
           "auth_user_add { name: 'cert' password: 'SECRET' options { no_password: true } }",
           "auth_user_add { name: 'bad' password: 'SECRET' hashedPassword: '!' }",
           "auth_user_add { password: 'SECRET' }",
           "auth_user_change_password { name: 'old' password: 'SECRET' hashedPassword: 'bmV3' }",
           "auth_user_change_password { name: 'old' password: 'SECRET' }",
           "auth_user_grant_role { user: 'root' role: 'root' }",
           "auth_enable {}",
           "authenticate { name: 'root' password: 'SECRET' simple_token: 'SECRET' }",
       }) {
    SCOPED_TRACE(text);
    const LogEntry entry = EntryOfText("header { ID: 7 username: 'u' auth_revision: 3 } " + text);
    const LogEntry stripped = WithoutSecrets(entry);
    EXPECT_THAT(std::string(stripped.data.view()), Not(HasSubstr("SECRET")));
    EXPECT_THAT(EncodeSegment(std::vector<TimedEntry>{{entry, {}}}), Not(HasSubstr("SECRET")));
    EXPECT_EQ(stripped, EntryWith(std::string(stripped.data.view())));
    EXPECT_EQ(WithoutSecrets(stripped), stripped);
    EXPECT_EQ(RequestIn(stripped).header().DebugString(), RequestIn(entry).header().DebugString());
    const server::Error error = original.Apply(entry);
    EXPECT_EQ(restored.Apply(stripped),
              RequestIn(entry).has_authenticate() ? server::Error::kAuthFailed : error);
    EXPECT_EQ(restored.batch.rows, original.batch.rows);
  }
  EXPECT_EQ(original.token, "SECRET.8");
  EXPECT_EQ(restored.token, "");
  server::AuthInfo user;
  EXPECT_EQ(restored.auth.FindToken(".8", &user), server::Error::kInvalidAuthToken);
}

TEST(WithoutSecrets, HandlesEncodingsThatOnlyGoWrites) {
  // AuthUserAdd has a name, a group whose field 2 is no password, and two passwords, one of them
  // with a padded tag and length. A second occurrence of the request is merged into the first.
  const std::string add =
      "\x0a\x01u\x4b\x12\x01k\x4c\x12\x06SECRET\x92\x80\x80\x80\x80\x00\x86\x00SECRET"s;
  const LogEntry entry = EntryWith("\x4b\x4b\x4c\x4c\xe2\x44"s + static_cast<char>(add.size()) +
                                   add + "\x08\x07\xe2\x44\x08\x12\x06SECRET");
  ASSERT_EQ(RequestIn(entry).auth_user_add().password(), "SECRET");
  EXPECT_EQ(WithoutSecrets(entry).data.view(),
            "\x4b\x4b\x4c\x4c\xe2\x44\x08\x0a\x01u\x4b\x12\x01k\x4c\x08\x07\xe2\x44\x00"s);
}

TEST(WithoutSecrets, SharesTheBytesOfOtherEntries) {
  const std::string login(EntryOfText("authenticate { simple_token: 'x' }").data.view());
  InternalRaftRequest put;
  put.mutable_put()->set_value(login);
  for (const LogEntry& entry :
       {EntryWith(""), EntryWith(put.SerializeAsString()), EntryWith(login, EntryType::kConfChange),
        EntryWith("\xff\xff"), EntryWith("\x08\x07\x12\x03PUT\x1a\x0a/0/version"),
        EntryOfText("auth_user_add { name: 'u' hashedPassword: 'aGFzaA==' }")}) {
    EXPECT_EQ(static_cast<const void*>(WithoutSecrets(entry).data.view().data()),
              entry.data.view().data());
  }
}

// A new field of this kind needs a decision in features/backup/format/requests.cc.
TEST(WithoutSecrets, KnowsEverySecretFieldOfARequest) {
  std::vector<const google::protobuf::Descriptor*> types = {InternalRaftRequest::descriptor()};
  std::vector<std::string> found;
  for (size_t i = 0; i < types.size(); ++i) {
    for (int j = 0; j < types[i]->field_count(); ++j) {
      const google::protobuf::FieldDescriptor& field = *types[i]->field(j);
      if (field.message_type() != nullptr) {
        if (std::ranges::count(types, field.message_type()) == 0) {
          types.push_back(field.message_type());
        }
      } else if (::testing::Value(field.lowercase_name(),
                                  ::testing::ContainsRegex("password|token|secret"))) {
        found.push_back(StrCat(types[i]->name(), ".", field.name()));
      }
    }
  }
  EXPECT_THAT(
      found, ::testing::UnorderedElementsAre(
                 "InternalAuthenticateRequest.password", "InternalAuthenticateRequest.simple_token",
                 "AuthUserAddRequest.password", "AuthUserAddRequest.hashedPassword",
                 "UserAddOptions.no_password", "AuthUserChangePasswordRequest.password",
                 "AuthUserChangePasswordRequest.hashedPassword"));
}

TEST(RequestIdOf, ReturnsTheIdThatTheApplierUses) {
  EXPECT_EQ(RequestIdOf(EntryOfText("header { ID: 18446744073709551615 } put {}")), UINT64_MAX);
  EXPECT_EQ(RequestIdOf(EntryOfText("header { ID: 7 } ID: 8")), 8);
  EXPECT_EQ(RequestIdOf(EntryWith("\x08\x07\x12\x03PUT\x1a\x0a/0/version")), 7);
  raftpb::ConfChange change;
  change.set_node_id(5);
  EXPECT_EQ(RequestIdOf(EntryWith(change.SerializeAsString(), EntryType::kConfChange)), 0);
  change.set_id(6);
  EXPECT_EQ(RequestIdOf(EntryWith(change.SerializeAsString(), EntryType::kConfChange)), 6);
  EXPECT_EQ(RequestIdOf(EntryWith("\x08\x01", EntryType::kConfChangeV2)), 0);
  EXPECT_EQ(RequestIdOf(EntryWith("")), 0);
  EXPECT_EQ(RequestIdOf(EntryWith("\x08\x07\xff")), 0);
}

}  // namespace
}  // namespace kvorum::backup

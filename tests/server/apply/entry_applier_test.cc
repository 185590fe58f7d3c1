#include "server/apply/entry_applier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <string_view>

#include "server/fatal.h"
#include "tests/server/apply/applier_fixture.h"

namespace kvorum::server {
namespace {

using ::testing::HasSubstr;

class EntryApplierTest : public ApplierTest {
 protected:
  void SetUp() override {
    ApplierTest::SetUp();
    // Throw instead of exiting the process.
    SetFatalHandlerForTest([](std::string_view msg) { throw std::string(msg); });
  }
  void TearDown() override { SetFatalHandlerForTest({}); }

  AppliedBatch ApplyEntry(EntryType type, const std::string& data) {
    EntryApplier applier(*applier_, members_, wait_list_);
    AppliedBatch out;
    applier.Apply({.type = type, .term = Term(3), .index = Index(9), .data = SharedBytes(data)},
                  store_->backend().batch(), &out);
    return out;
  }
  AppliedBatch ApplyRequest(const std::string& text) {
    return ApplyEntry(EntryType::kNormal, Request(text).SerializeAsString());
  }
  static raftpb::ConfChange AddingMember(uint64_t id) {
    raftpb::ConfChange change;
    change.set_type(raftpb::ConfChangeAddNode);
    change.set_node_id(id);
    change.set_context(EncodeMemberJson({.id = MemberId(id), .peer_urls = {"http://a"}}));
    return change;
  }
  std::string Death(EntryType type, const std::string& data) {
    try {
      ApplyEntry(type, data);
    } catch (const std::string& msg) {
      return msg;
    }
    return "alive";
  }

  Membership members_{MemberId(1)};
  WaitList wait_list_;
};

TEST_F(EntryApplierTest, EmptyEntryStartsATerm) {
  EXPECT_EQ(ApplyEntry(EntryType::kNormal, "").terms_started, std::vector<Term>{Term(3)});
}

TEST_F(EntryApplierTest, ResultCarriesTheIdOfItsRequest) {
  const AppliedBatch out = ApplyRequest("header { ID: 5 } put { key: 'a' value: '1' }");
  ASSERT_EQ(out.results.size(), 1u);
  EXPECT_EQ(out.results[0].id, 5u);
  EXPECT_EQ(out.results[0].error, Error::kOk);
  EXPECT_EQ(Value("a"), "a=1");
  // The legacy ID outside the header takes precedence.
  EXPECT_EQ(ApplyRequest("ID: 6 header { ID: 5 } put { key: 'a' }").results[0].id, 6u);
}

TEST_F(EntryApplierTest, OnlyASuccessfulCompactionIsReported) {
  Put("a", "1");
  EXPECT_TRUE(ApplyRequest("header { ID: 5 } compaction { revision: 1 }").compacted);
  EXPECT_FALSE(ApplyRequest("header { ID: 5 } compaction { revision: 1 }").compacted);
}

TEST_F(EntryApplierTest, ConfChangeIsReportedToRaftAsAppliedOrRefused) {
  raftpb::ConfChange change = AddingMember(4);
  change.set_id(77);
  const std::string data = change.SerializeAsString();
  AppliedBatch out = ApplyEntry(EntryType::kConfChange, data);
  ASSERT_EQ(out.conf_changes.size(), 1u);
  EXPECT_EQ(out.conf_changes[0].index, Index(9));
  EXPECT_EQ(out.conf_changes[0].change.node_id(), 4u);
  ASSERT_EQ(out.results.size(), 1u);
  EXPECT_EQ(out.results[0].id, 77u);

  out = ApplyEntry(EntryType::kConfChange, data);
  EXPECT_EQ(out.conf_changes[0].change.node_id(), 0u);
  EXPECT_EQ(out.results[0].error, Error::kMemberExists);
}

TEST_F(EntryApplierTest, MembersAndVersionAreSetThroughRaft) {
  ApplyRequest("header { ID: 1 } cluster_version_set { ver: '3.7.0' }");
  EXPECT_EQ(members_.cluster_version(), "3.7.0");
}

// In a Raft entry, the txn is nested one level deeper than in the client's request.
TEST_F(EntryApplierTest, TxnIsAppliedHoweverDeepItIsNested) {
  for (const int depth : {49, 1000}) {
    etcdserverpb::TxnRequest txn;
    txn.add_success()->mutable_request_put()->set_key(std::to_string(depth));
    for (int i = 0; i < depth; ++i) {
      etcdserverpb::TxnRequest outer;
      outer.add_success()->mutable_request_txn()->Swap(&txn);
      txn.Swap(&outer);
    }
    etcdserverpb::InternalRaftRequest request = Request("header { ID: 5 }");
    request.mutable_txn()->Swap(&txn);
    const AppliedBatch out = ApplyEntry(EntryType::kNormal, request.SerializeAsString());
    EXPECT_EQ(out.results.at(0).error, Error::kOk);
    EXPECT_EQ(Value(std::to_string(depth)), std::to_string(depth) + "=");
  }
}

// etcd up to 3.5 publishes member attributes and the cluster version in this form.
TEST_F(EntryApplierTest, AppliesV2Requests) {
  ApplyEntry(EntryType::kConfChange, AddingMember(0x4a).SerializeAsString());
  const auto legacy = [](std::string_view method, std::string_view path, std::string_view value) {
    std::string out = "\x08\x07";  // id 7
    char tag = 0x12;
    for (const std::string_view text : {method, path, value}) {
      out += tag;
      out += static_cast<char>(text.size());
      out += text;
      tag = static_cast<char>(tag + 8);
    }
    return out + std::string("\x28\x00\x32\x00", 4);  // Irrelevant fields.
  };
  const AppliedBatch out =
      ApplyEntry(EntryType::kNormal, legacy("PUT", "/0/members/4a/attributes",
                                            R"({"name":"old","clientURLs":["http://a:2379"]})"));
  EXPECT_EQ(out.results.at(0).id, 7u);
  EXPECT_EQ(members_.Find(MemberId(0x4a))->name, "old");
  EXPECT_EQ(members_.Find(MemberId(0x4a))->client_urls.at(0), "http://a:2379");
  ApplyEntry(EntryType::kNormal, legacy("PUT", "/0/version", "3.5.0"));
  EXPECT_EQ(members_.cluster_version(), "3.5.0");
  // Requests for v2 keys are dropped.
  ::testing::internal::CaptureStderr();
  EXPECT_EQ(ApplyEntry(EntryType::kNormal, legacy("DELETE", "/1/key", "")).results.size(), 1u);
  EXPECT_THAT(::testing::internal::GetCapturedStderr(),
              HasSubstr(R"("msg":"dropping legacy v2 WAL request")"));
  EXPECT_EQ(ApplyEntry(EntryType::kNormal, legacy("PUT", "/0/members/x/attributes", "{}"))
                .results.at(0)
                .error,
            Error::kOk);
  // These have no path, so they also parse as a put of the empty key.
  const Revision before = store_->current_revision();
  for (const char* method : {"QGET", "SYNC"})
    ApplyEntry(EntryType::kNormal, legacy(method, "", ""));
  EXPECT_EQ(store_->current_revision(), before);
  EXPECT_THAT(Death(EntryType::kNormal, legacy("PUSH", "/1/key", "")),
              HasSubstr("cannot be parsed"));
}

// etcd up to 3.6 can write such a name to the Raft log.
TEST_F(EntryApplierTest, NonUtf8NameIsAppliedAndReadBackAsValidUtf8) {
  ApplyEntry(EntryType::kConfChange, AddingMember(4).SerializeAsString());
  auto request = Request("header { ID: 5 } cluster_member_attr_set { member_ID: 4 }");
  auto& attributes = *request.mutable_cluster_member_attr_set()->mutable_member_attributes();
  attributes.set_name("caf\xe9");
  attributes.add_client_urls("http://caf\xe9:2379");
  ApplyEntry(EntryType::kNormal, request.SerializeAsString());
  EXPECT_EQ(members_.Find(MemberId(4))->name, "caf\ufffd");
  EXPECT_EQ(members_.Find(MemberId(4))->client_urls.at(0), "http://caf\ufffd:2379");
}

TEST_F(EntryApplierTest, InapplicableEntryIsFatal) {
  EXPECT_THAT(Death(EntryType::kConfChangeV2, ""), HasSubstr("unknown entry type"));
  EXPECT_THAT(Death(EntryType::kNormal, "\xff\xff"), HasSubstr("cannot be parsed"));
  EXPECT_THAT(Death(EntryType::kConfChange, "\xff\xff"), HasSubstr("cannot be parsed"));
  EXPECT_THAT(Death(EntryType::kNormal, Request("put { key: 'a' }").SerializeAsString()),
              HasSubstr("could not find a header"));
  EXPECT_THAT(Death(EntryType::kNormal, Request("header { ID: 5 }").SerializeAsString()),
              HasSubstr("request type is unknown to this version"));
}

// Lists the outcome of every kind of request that etcd 3.6 or 3.7 can propose. A kvorum leader must
// accept all of them into the Raft log.
TEST_F(EntryApplierTest, EachKindOfEntryHasAnOutcome) {
  struct Case {
    const char* request;
    Error outcome = Error::kOk;
  };
  const Case cases[] = {
      {"range { key: 'k' }"},
      {"put { key: 'k' }"},
      {"delete_range { key: 'k' }"},
      {"txn { success { request_put { key: 'k' } } }"},
      {"compaction { revision: 2 }"},
      {"lease_grant { ID: 1 TTL: 60 }"},
      {"lease_checkpoint { checkpoints { ID: 1 remaining_TTL: 30 } }"},
      {"lease_revoke { ID: 1 }"},
      {"alarm { action: ACTIVATE memberID: 1 }"},
      {"cluster_version_set { ver: '3.7.0' }"},
      {"cluster_member_attr_set { member_ID: 9 }"},
      {"downgrade_info_set { enabled: true ver: '3.6.0' }"},
      {"downgrade_version_test { ver: 'x' }"},
      {"auth_enable { }", Error::kRootUserNotExist},
      {"auth_user_add { name: 'root' }"},
      {"auth_user_change_password { name: 'root' }"},
      {"auth_role_add { name: 'r' }"},
      {"auth_role_grant_permission { name: 'r' perm { key: 'k' } }"},
      {"auth_role_revoke_permission { role: 'r' key: 'k' }"},
      {"auth_user_grant_role { user: 'root' role: 'r' }"},
      {"auth_user_revoke_role { name: 'root' role: 'r' }"},
      {"auth_role_delete { role: 'r' }"},
      {"auth_user_delete { name: 'root' }"},
      {"auth_disable { }"},
      {"auth_status { }"},
      {"authenticate { name: 'u' }", Error::kAuthNotEnabled},
      {"auth_user_list { }"},
      {"auth_user_get { name: 'u' }"},
      {"auth_role_list { }"},
      {"auth_role_get { role: 'r' }"},
  };
  std::set<std::string> seen;
  for (const Case& c : cases) {
    const auto request = Request(std::string("header { ID: 5 } ") + c.request);
    const std::string data = request.SerializeAsString();
    const AppliedBatch out = ApplyEntry(EntryType::kNormal, data);
    ASSERT_EQ(out.results.size(), 1u) << c.request;
    EXPECT_EQ(out.results[0].error, c.outcome) << c.request;
    EXPECT_TRUE(MayBeLogged(data)) << c.request;
    seen.insert(FieldNameOf(request));
  }
  // The cases cover every field except `header` and `ID`.
  EXPECT_EQ(static_cast<int>(seen.size()) + 2,
            etcdserverpb::InternalRaftRequest::descriptor()->field_count());
}

TEST(MayBeLoggedTest, RejectsARequestWithoutAKind) {
  etcdserverpb::InternalRaftRequest request;
  request.set_id(7);
  request.mutable_header()->set_username("someone");
  EXPECT_FALSE(MayBeLogged(request.SerializeAsString()));
  request.mutable_put();
  EXPECT_TRUE(MayBeLogged(request.SerializeAsString()));
  EXPECT_FALSE(MayBeLogged(""));
  EXPECT_FALSE(MayBeLogged("\xa2\x06\xff"));  // a header that is longer than the request
}

}  // namespace
}  // namespace kvorum::server

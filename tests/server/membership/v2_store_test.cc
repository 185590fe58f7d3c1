#include "server/membership/v2_store.h"

#include <gmock/gmock.h>
#include <google/protobuf/unknown_field_set.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/json_string.h"
#include "base/strings.h"
#include "server/apply/legacy_request.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::server {
namespace {

std::string V2LeafJson(const std::string& path, const std::string& value,
                       const std::string& expires = "0001-01-01T00:00:00Z") {
  return StrCat(GoJsonString(path.substr(path.rfind('/') + 1)), R"(:{"Path":)", GoJsonString(path),
                R"(,"ExpireTime":")", expires, R"(","Value":)", GoJsonString(value),
                R"(,"Children":null})");
}

std::string V2DirJson(const std::string& name, const std::string& children) {
  return StrCat(GoJsonString(name), R"(:{"Value":"","Children":{)", children, "}}");
}

std::string V2RootJson(const std::string& children) {
  return StrCat("{", V2DirJson("Root", children), "}");
}

// Member a has published, b is an unstarted learner, and c was removed.
std::string V2ClusterJson(const std::string& version) {
  const std::string a = StrCat(
      V2LeafJson("/0/members/a/raftAttributes", R"({"peerURLs":["http://a:2380"]})"), ",",
      V2LeafJson("/0/members/a/attributes", R"({"name":"a","clientURLs":["http://a:2379"]})"));
  const std::string b = V2LeafJson("/0/members/b/raftAttributes",
                                   R"({"peerURLs":["http://b:2380"],"isLearner":true})");
  return V2DirJson("0",
                   StrCat(V2DirJson("members", V2DirJson("a", a) + "," + V2DirJson("b", b)), ",",
                          V2DirJson("removed_members", V2LeafJson("/0/removed_members/c", "")), ",",
                          V2LeafJson("/0/version", version)));
}

// Encodes a request as etcd does, which also writes the fields that are empty.
std::string V2Entry(const std::string& method, const std::string& path,
                    const std::string& value = "", const std::map<int, uint64_t>& numbers = {}) {
  google::protobuf::UnknownFieldSet fields;
  fields.AddVarint(1, 7);
  fields.AddLengthDelimited(2, method);
  fields.AddLengthDelimited(3, path);
  fields.AddLengthDelimited(4, value);
  fields.AddLengthDelimited(6, "");
  for (const auto& [field, number] : numbers) fields.AddVarint(field, number);
  std::string entry;
  EXPECT_TRUE(fields.SerializeToString(&entry));
  return entry;
}

TEST(V2StoreTest, ReadsTheMembership) {
  const StatusOr<V2Store> store = ParseV2Store(V2RootJson(V2ClusterJson("3.5.0")));
  ASSERT_OK(store);
  EXPECT_EQ(store->table.members.at(MemberId(0xa)), (MemberInfo{.id = MemberId(0xa),
                                                                .name = "a",
                                                                .peer_urls = {"http://a:2380"},
                                                                .client_urls = {"http://a:2379"}}));
  EXPECT_EQ(store->table.members.at(MemberId(0xb)),
            (MemberInfo{.id = MemberId(0xb), .peer_urls = {"http://b:2380"}, .is_learner = true}));
  EXPECT_THAT(store->table.removed, testing::ElementsAre(MemberId(0xc)));
  EXPECT_TRUE(store->data.empty());
  EXPECT_TRUE(store->has_authority());
  EXPECT_FALSE(ParseV2Store(V2RootJson(V2ClusterJson("3.6.0")))->has_authority());
}

TEST(V2StoreTest, CountsKeysUsersAndRolesButNoEmptyDirectories) {
  const std::string keys =
      StrCat(V2DirJson("empty", ""), ",", V2LeafJson("/1/_hidden", ""), ",",
             V2DirJson("d", V2LeafJson("/1/d/leader", "x", "1970-01-01T01:00:05.5+01:00")));
  const std::string auth = StrCat(V2LeafJson("/2/enabled", "false"), ",", V2DirJson("roles", ""),
                                  ",", V2DirJson("users", V2LeafJson("/2/users/root", "{}")));
  StatusOr<V2Store> store =
      ParseV2Store(V2RootJson(V2DirJson("1", keys) + "," + V2DirJson("2", auth)));
  ASSERT_OK(store);
  EXPECT_EQ(store->data.Describe(), "2 v2 keys, 1 v2 user and 0 v2 roles");
  store->data.Apply({.method = "SYNC", .time_ns = 5'000'000'000});
  EXPECT_EQ(store->data.counts().keys, 2u);
  store->data.Apply({.method = "SYNC", .time_ns = 6'000'000'000});
  EXPECT_EQ(store->data.counts().keys, 1u);
}

TEST(V2StoreTest, RejectsMalformedStores) {
  const auto with_members = [](const std::string& members) {
    return V2RootJson(V2DirJson("0", V2DirJson("members", members)));
  };
  for (const std::string& json :
       {std::string(), std::string("[]"), std::string(R"({"Root":3})"), std::string(100000, '['),
        with_members(V2DirJson("x", "")), with_members(V2DirJson("a", ""))}) {
    EXPECT_TRUE(absl::IsDataLoss(ParseV2Store(json).status())) << json.substr(0, 100);
  }
}

TEST(V2StoreTest, TheConfStateDecidesLearnersAndRemovals) {
  MemberTable table = ParseV2Store(V2RootJson(V2ClusterJson("3.5.0")))->table;
  raftpb::ConfState state;
  state.add_voters(0xb);
  ASSERT_OK(AlignWithConfState(state, &table));
  EXPECT_THAT(table.conf_state().voters(), testing::ElementsAre(0xb));
  EXPECT_THAT(table.removed, testing::ElementsAre(MemberId(0xa), MemberId(0xc)));
  state.add_learners(0xd);
  EXPECT_TRUE(absl::IsDataLoss(AlignWithConfState(state, &table)));
}

TEST(V2DataTest, NeverCountsTooFewKeys) {
  constexpr int kDirectory = 5, kPreviousIndex = 7, kPreviousExists = 8, kExpiration = 9;
  constexpr int kRecursive = 12, kTime = 15;
  V2Data data;
  const auto keys_after = [&data](const std::string& entry) {
    data.Apply(ParseV2Request(entry).value());
    return data.counts().keys;
  };
  EXPECT_EQ(keys_after(V2Entry("PUT", "/1/d", "", {{kDirectory, 1}})), 0u);
  EXPECT_EQ(keys_after(V2Entry("PUT", "/1/d/a")), 1u);
  EXPECT_EQ(keys_after(V2Entry("POST", "/1/d/queue")), 2u);
  EXPECT_EQ(keys_after(V2Entry("PUT", "/1/d2", "", {{kExpiration, 10}})), 3u);
  EXPECT_EQ(keys_after(V2Entry("PUT", "/1/d/a", "", {{kPreviousExists, 0}, {kExpiration, 5}})), 3u);
  EXPECT_EQ(keys_after(V2Entry("SYNC", "", "", {{kTime, 9}})), 3u);
  EXPECT_EQ(keys_after(V2Entry("DELETE", "/1/d/a", "", {{kPreviousIndex, 3}})), 3u);
  EXPECT_EQ(keys_after(V2Entry("DELETE", "/1", "", {{kRecursive, 1}})), 3u);
  EXPECT_EQ(keys_after(V2Entry("DELETE", "/1/d", "", {{kRecursive, 1}})), 1u);
  EXPECT_EQ(keys_after(V2Entry("SYNC", "", "", {{kTime, 10}})), 0u);
}

TEST(V2DataTest, ARemovedUserIsNotCounted) {
  constexpr int kPreviousExists = 8;
  V2Data data;
  data.Apply(ParseV2Request(V2Entry("PUT", "/2/users/root", "{}", {{kPreviousExists, 0}})).value());
  EXPECT_EQ(data.counts().users, 1u);
  data.Apply(
      ParseV2Request(V2Entry("DELETE", "/2/users/root", "", {{kPreviousExists, 1}})).value());
  EXPECT_TRUE(data.empty());
}

TEST(V2RequestTest, IsFoundBareAndWrappedButNotInV3Requests) {
  const std::string bare = V2Entry("PUT", "/1/a", "b");
  const std::string wrapped = std::string("\x12") + static_cast<char>(bare.size()) + bare;
  for (const std::string& entry : {bare, wrapped}) {
    const V2Request request = ParseV2Request(entry).value();
    EXPECT_EQ(StrCat(request.id, request.method, request.path, request.value), "7PUT/1/ab");
  }
  etcdserverpb::InternalRaftRequest v3;
  v3.set_id(1);
  v3.mutable_put()->set_key("PUT");
  EXPECT_FALSE(ParseV2Request(v3.SerializeAsString()));
  EXPECT_FALSE(ParseV2Request(""));
}

TEST(V2RequestTest, OnlyRequestsWithoutDataMayBeForwarded) {
  EXPECT_TRUE(IsV2RequestWithoutData(V2Entry("PUT", "/0/members/a/attributes", "{}")));
  EXPECT_TRUE(IsV2RequestWithoutData(V2Entry("PUT", "/0/version", "3.5.0")));
  EXPECT_TRUE(IsV2RequestWithoutData(V2Entry("QGET", "")));
  EXPECT_FALSE(IsV2RequestWithoutData(V2Entry("PUT", "/0/members/a/attributes", "{")));
  EXPECT_FALSE(IsV2RequestWithoutData(V2Entry("PUT", "/0/version", "x")));
  EXPECT_FALSE(IsV2RequestWithoutData(V2Entry("PUT", "/1/a", "{}")));
  EXPECT_FALSE(IsV2RequestWithoutData(V2Entry("DELETE", "/0/version")));
}

}  // namespace
}  // namespace kvorum::server

#include "server/lenient_protobuf.h"

#include <gtest/gtest.h>

#include <string>

#include "proto/raft_internal.pb.h"
#include "tests/testing/proto_text.h"

namespace kvorum::server {
namespace {

using namespace std::string_literals;

// Returns an entry whose put has the key "k", then `fields`, then the value "v".
std::string PutEntryWith(const std::string& fields) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_header()->set_id(7);
  request.GetReflection()->MutableUnknownFields(&request)->AddLengthDelimited(
      request.kPutFieldNumber, "\x0a\x01k" + fields + "\x12\x01v");
  return request.SerializeAsString();
}

std::string NestedGroups(int depth) {
  std::string groups;
  for (int i = 0; i < 2 * depth; ++i) groups += i < depth ? "\xfb\x07" : "\xfc\x07";
  return groups;
}

TEST(ParseLenientlyTest, AcceptsUnknownFieldsThatOnlyGoDecodes) {
  const std::string padded_length = "\xfa\x07\x81\x80\x80\x80\x80\x00x"s;
  for (const std::string& fields : {
           padded_length,
           "\xfb\x07\x80\x80\x80\x80\x10\x01\xfc\x07"s,  // Field 2^29 inside a group.
           NestedGroups(10'000),
           padded_length + "\xfb\x07\x0a\x01z\xfc\x07",     // The key's number inside a group.
           padded_length + "\x0d....\x09........\x08\x01",  // The key's number with other types.
       }) {
    etcdserverpb::InternalRaftRequest request;
    ASSERT_TRUE(ParseLeniently(PutEntryWith(fields), &request));
    EXPECT_EQ(ProtoText(request), R"(put { key: "k" value: "v" } header { ID: 7 })");
  }
}

TEST(ParseLenientlyTest, RejectsMalformedFields) {
  for (const std::string& fields :
       {"\xfb\x07"s, "\xfc\x07"s, "\xfb\x07\x84\x08"s, "\xfa\x07\x7f"s, "\xff\x07"s, "\x00\x00"s,
        "\xfa\x07\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"s}) {
    etcdserverpb::InternalRaftRequest request;
    EXPECT_FALSE(ParseLeniently(PutEntryWith(fields), &request)) << testing::PrintToString(fields);
  }
}

TEST(HasFieldTest, FindsOnlyFieldsOfTheOuterMessage) {
  using etcdserverpb::InternalRaftRequest;
  const auto revokes = [](int n) { return n == InternalRaftRequest::kLeaseRevokeFieldNumber; };
  InternalRaftRequest request;
  request.set_id(1);
  request.mutable_range()->set_count_only(true);  // Its number is that of `lease_revoke`.
  EXPECT_FALSE(HasField(request.SerializeAsString(), revokes));
  request.mutable_lease_revoke();
  EXPECT_TRUE(HasField(request.SerializeAsString(), revokes));
  EXPECT_FALSE(HasField("", revokes));
  EXPECT_FALSE(HasField("\x4a\x7f", revokes));
}

}  // namespace
}  // namespace kvorum::server

// A member can be replaced by etcd of the previous release, which replays its WAL. A logged request
// must therefore contain nothing from a newer release.

#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "proto/raft_internal.pb.h"
#include "proto/version.pb.h"
#include "server/membership/membership.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

// Checks the etcd versions in the options of the proto files.
class LoggedKinds {
 public:
  void Visit(const google::protobuf::Descriptor& message) {
    if (!seen_.emplace(message.full_name()).second) return;
    Check(message.full_name(), message.options().GetExtension(versionpb::etcd_version_msg));
    for (int i = 0; i < message.field_count(); ++i) {
      const google::protobuf::FieldDescriptor& field = *message.field(i);
      Check(field.full_name(), field.options().GetExtension(versionpb::etcd_version_field));
      if (field.message_type() != nullptr) Visit(*field.message_type());
      if (field.enum_type() != nullptr) Visit(*field.enum_type());
    }
  }
  size_t messages() const { return seen_.size(); }
  int named() const { return named_; }

 private:
  void Visit(const google::protobuf::EnumDescriptor& type) {
    Check(type.full_name(), type.options().GetExtension(versionpb::etcd_version_enum));
    for (int i = 0; i < type.value_count(); ++i) {
      const google::protobuf::EnumValueDescriptor& value = *type.value(i);
      Check(value.full_name(), value.options().GetExtension(versionpb::etcd_version_enum_value));
    }
  }
  void Check(std::string_view name, const std::string& release) {
    if (release.empty()) return;
    ++named_;
    EXPECT_LT(ParseMinorVersion(release), ParseMinorVersion(kServerVersion)) << name;
  }

  std::set<std::string> seen_;
  int named_ = 0;
};

TEST(LoggedKindsTest, PreviousReleaseReadsEveryKind) {
  LoggedKinds kinds;
  kinds.Visit(*etcdserverpb::InternalRaftRequest::descriptor());
  EXPECT_GT(kinds.messages(), 30u);
  EXPECT_GT(kinds.named(), 30);
}

}  // namespace
}  // namespace kvorum::server

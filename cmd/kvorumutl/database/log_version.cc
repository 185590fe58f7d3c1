#include "cmd/kvorumutl/database/log_version.h"

#include <google/protobuf/message.h>

#include <vector>

#include "base/strings.h"
#include "proto/raft_internal.pb.h"
#include "proto/version.pb.h"
#include "server/apply/legacy_request.h"
#include "server/lenient_protobuf.h"

namespace kvorum::utl {
namespace {

using google::protobuf::EnumValueDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

constexpr Release kConfChangeRelease{.major = 3, .minor = 0};
constexpr Release kConfChangeV2Release{.major = 3, .minor = 4};

// Tracks the highest version annotation seen.
class Highest {
 public:
  void Name(const std::optional<Release>& release) {
    if (release && (!highest_ || *highest_ < *release)) highest_ = release;
  }
  void Visit(const Message& message);
  const std::optional<Release>& get() const { return highest_; }

 private:
  void VisitField(const Message& message, const FieldDescriptor& field);
  void VisitEnum(const EnumValueDescriptor& value);

  std::optional<Release> highest_;
};

void Highest::Visit(const Message& message) {
  Name(ParseRelease(message.GetDescriptor()->options().GetExtension(versionpb::etcd_version_msg)));
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) VisitField(message, *field);
}

// Like etcd, this does not descend into repeated fields.
void Highest::VisitField(const Message& message, const FieldDescriptor& field) {
  Name(ParseRelease(field.options().GetExtension(versionpb::etcd_version_field)));
  if (field.is_repeated()) return;
  const google::protobuf::Reflection& values = *message.GetReflection();
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
    Visit(values.GetMessage(message, &field));
  } else if (field.cpp_type() == FieldDescriptor::CPPTYPE_ENUM) {
    VisitEnum(*values.GetEnum(message, &field));
  }
}

void Highest::VisitEnum(const EnumValueDescriptor& value) {
  Name(ParseRelease(value.type()->options().GetExtension(versionpb::etcd_version_enum)));
  Name(ParseRelease(value.options().GetExtension(versionpb::etcd_version_enum_value)));
}

Status VisitRequest(const LogEntry& entry, Highest* highest) {
  etcdserverpb::InternalRaftRequest request;
  if (!server::ParseLeniently(entry.data.view(), &request)) {
    // This is a request of etcd 3.5 or earlier, which every version can read.
    if (server::ParseLegacyRequest(entry.data.view())) return absl::OkStatus();
    return absl::DataLossError(
        StrCat("Raft entry ", entry.index.value(), " is not a valid request"));
  }
  if (request.has_downgrade_version_test()) {
    highest->Name(ParseRelease(request.downgrade_version_test().ver()));
  }
  highest->Visit(request);
  return absl::OkStatus();
}

}  // namespace

StatusOr<std::optional<Release>> MinimalRelease(std::span<const LogEntry> entries) {
  Highest highest;
  for (const LogEntry& entry : entries) {
    switch (entry.type) {
      case EntryType::kNormal:
        RETURN_IF_ERROR(VisitRequest(entry, &highest));
        break;
      case EntryType::kConfChange:
        highest.Name(kConfChangeRelease);
        break;
      case EntryType::kConfChangeV2:
        highest.Name(kConfChangeV2Release);
        break;
    }
  }
  return highest.get();
}

}  // namespace kvorum::utl

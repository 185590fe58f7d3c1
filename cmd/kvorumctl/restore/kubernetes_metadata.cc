#include "cmd/kvorumctl/restore/kubernetes_metadata.h"

#include <absl/time/time.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <span>

#include <nlohmann/json.hpp>

#include "base/serialize.h"

namespace kvorum::ctl::restore {
namespace {

using google::protobuf::UnknownField;

constexpr std::string_view kProtobufMagic("k8s\0", 4);
constexpr std::string_view kCborMagic = "\xd9\xd9\xf7";

// Field numbers from the generated.proto files of k8s.io/apimachinery.
constexpr int kEnvelopeRaw = 2;
constexpr int kObjectMetadata = 1;
constexpr int kMetadataUid = 5;
constexpr int kMetadataDeletionTimestamp = 9;
constexpr int kMetadataOwnerReferences = 13;
constexpr int kOwnerUid = 4;
constexpr int kOwnerController = 6;
constexpr int kTimeSeconds = 1;

// Calls `visit` for each field that the numbers in `path` lead to. Returns false if a message on
// the path is malformed.
template <typename Visitor>
bool VisitFields(std::string_view message, std::span<const int> path, UnknownField::Type type,
                 const Visitor& visit) {
  google::protobuf::UnknownFieldSet fields;
  if (!ParseMessage(message, &fields)) return false;
  for (int i = 0; i < fields.field_count(); ++i) {
    const UnknownField& field = fields.field(i);
    if (field.number() != path.front()) continue;
    const bool last = path.size() == 1;
    if (field.type() != (last ? type : UnknownField::TYPE_LENGTH_DELIMITED)) return false;
    if (last) {
      visit(field);
    } else if (!VisitFields(field.length_delimited(), path.subspan(1), type, visit)) {
      return false;
    }
  }
  return true;
}

bool ReadProtobufMetadata(std::string_view envelope, ObjectMetadata* metadata) {
  const auto visit = [&](std::vector<int> path, UnknownField::Type type, const auto& visitor) {
    path.insert(path.begin(), {kEnvelopeRaw, kObjectMetadata});
    return VisitFields(envelope, path, type, visitor);
  };
  const auto set_uid = [&](const UnknownField& uid) { metadata->uid = uid.length_delimited(); };
  const auto add_owner = [&](const UnknownField& uid) {
    metadata->owner_uids.emplace_back(uid.length_delimited());
  };
  const auto add_controller = [&](const UnknownField& controller) {
    metadata->has_controller |= controller.varint() != 0;
  };
  const auto set_time = [&](const UnknownField& seconds) {
    metadata->deletion_time = absl::FormatTime(
        "%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(static_cast<int64_t>(seconds.varint())),
        absl::UTCTimeZone());
  };
  return visit({kMetadataUid}, UnknownField::TYPE_LENGTH_DELIMITED, set_uid) &&
         visit({kMetadataOwnerReferences, kOwnerUid}, UnknownField::TYPE_LENGTH_DELIMITED,
               add_owner) &&
         visit({kMetadataOwnerReferences, kOwnerController}, UnknownField::TYPE_VARINT,
               add_controller) &&
         visit({kMetadataDeletionTimestamp, kTimeSeconds}, UnknownField::TYPE_VARINT, set_time);
}

// Collects the metadata from JSON or CBOR. It limits the depth, because the CBOR parser recurses.
class MetadataCollector final : public nlohmann::json::json_sax_t {
 public:
  explicit MetadataCollector(ObjectMetadata* metadata) : metadata_(metadata) {}

  bool string(std::string& text) override {
    if (IsAt({"metadata", "uid"})) metadata_->uid = text;
    if (IsAt({"metadata", "deletionTimestamp"})) metadata_->deletion_time = text;
    if (IsAt({"metadata", "ownerReferences", "", "uid"})) metadata_->owner_uids.push_back(text);
    return true;
  }
  bool key(std::string& name) override {
    path_.back() = name;
    return true;
  }
  bool start_object(size_t /*size*/) override {
    path_.emplace_back();
    return path_.size() <= kDepthMax;
  }
  bool end_object() override {
    path_.pop_back();
    return true;
  }
  bool start_array(size_t size) override { return start_object(size); }
  bool end_array() override { return end_object(); }
  bool null() override { return true; }
  bool boolean(bool value) override {
    metadata_->has_controller |= value && IsAt({"metadata", "ownerReferences", "", "controller"});
    return true;
  }
  bool number_integer(int64_t /*value*/) override { return true; }
  bool number_unsigned(uint64_t /*value*/) override { return true; }
  bool number_float(double /*value*/, const std::string& /*text*/) override { return true; }
  bool binary(binary_t& /*value*/) override { return true; }
  bool parse_error(size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    return false;
  }

 private:
  static constexpr size_t kDepthMax = 200;

  bool IsAt(std::initializer_list<std::string_view> path) const {
    return std::ranges::equal(path_, path);
  }

  ObjectMetadata* const metadata_;
  std::vector<std::string> path_;  // An array adds an empty element.
};

// Kubernetes writes tags, and encodes map keys and strings as byte strings, all of which the JSON
// library rejects. Returns `cbor` with text strings and without tags. Returns an empty string if an
// item is truncated or has an indefinite length, which Kubernetes does not write.
std::string WithTextStrings(std::string_view cbor) {
  constexpr int kBytes = 2, kText = 3, kTag = 6;
  std::string plain;
  while (!cbor.empty()) {
    const int type = static_cast<uint8_t>(cbor[0]) >> 5;
    const int info = cbor[0] & 0x1f;
    const size_t head = info < 24 ? 1 : 1 + (size_t{1} << (info - 24));
    if (info > 27 || head > cbor.size()) return "";
    uint64_t length = info < 24 ? info : 0;
    for (size_t i = 1; i < head; ++i) length = length << 8 | static_cast<uint8_t>(cbor[i]);
    if (type != kBytes && type != kText) length = 0;
    if (length > cbor.size() - head) return "";
    if (type != kTag) {
      plain += static_cast<char>((type == kBytes ? kText : type) << 5 | info);
      plain += cbor.substr(1, head - 1 + length);
    }
    cbor.remove_prefix(head + length);
  }
  return plain;
}

}  // namespace

std::optional<ObjectMetadata> ReadObjectMetadata(std::string_view value) {
  ObjectMetadata metadata;
  MetadataCollector collector(&metadata);
  bool parsed = false;
  if (value.starts_with(kProtobufMagic)) {
    parsed = ReadProtobufMetadata(value.substr(kProtobufMagic.size()), &metadata);
  } else {
    using Format = nlohmann::json::input_format_t;
    const bool cbor = value.starts_with(kCborMagic);
    parsed = nlohmann::json::sax_parse(cbor ? WithTextStrings(value) : std::string(value),
                                       &collector, cbor ? Format::cbor : Format::json);
  }
  if (!parsed || metadata.uid.empty()) return std::nullopt;
  return metadata;
}

}  // namespace kvorum::ctl::restore

#include "server/backup/format/segment.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "server/backup/format/envelope.h"
#include "server/backup/format/wire.h"

namespace kvorum::server::backup {
namespace {

// Fields of backuppb::Segment, backuppb::Entry and backuppb::ApplySettings.
constexpr uint64_t kFirstIndexTag = wire::Tag(1, wire::kVarint);
constexpr uint64_t kEntryTag = wire::Tag(2, wire::kBytes);
constexpr uint64_t kTermTag = wire::Tag(1, wire::kVarint);
constexpr uint64_t kTypeTag = wire::Tag(2, wire::kVarint);
constexpr uint64_t kDataTag = wire::Tag(3, wire::kBytes);
constexpr uint64_t kTimeTag = wire::Tag(4, wire::kVarint);
constexpr uint64_t kSettingsTag = wire::Tag(5, wire::kBytes);
constexpr uint64_t kPreviousTag = wire::Tag(6, wire::kBytes);
constexpr uint64_t kMinLeaseTtlTag = wire::Tag(1, wire::kVarint);
constexpr uint64_t kMaxLearnersTag = wire::Tag(2, wire::kVarint);

// Returns the number of bytes that wire::AppendNonZero writes for one of the tags above.
size_t NonZeroBytes(uint64_t number) { return number == 0 ? 0 : 1 + VarintSize(number); }

// Returns the field Entry.settings, including its tag.
std::string EncodeSettingsField(const ApplySettings& settings) {
  std::string message;
  wire::AppendNonZero(&message, kMinLeaseTtlTag, settings.min_lease_ttl_seconds);
  wire::AppendNonZero(&message, kMaxLearnersTag, settings.max_learners);
  std::string field;
  AppendVarint(&field, kSettingsTag);
  AppendVarint(&field, message.size());
  return field + message;
}

// Returns the field Entry.previous, including its tag.
std::string EncodePreviousField(const Anchor& anchor) {
  const std::string message = anchor.Encode();
  std::string field;
  wire::AppendNonZero(&field, kPreviousTag, message.size());
  return field + message;
}

[[nodiscard]] bool DecodeSettings(std::string_view message, ApplySettings* settings) {
  *settings = {.min_lease_ttl_seconds = 0, .max_learners = 0};
  return wire::ForEachField(message, [&](const wire::Field& field) {
    const auto number = static_cast<int64_t>(field.number);
    if (field.tag == kMinLeaseTtlTag) settings->min_lease_ttl_seconds = number;
    if (field.tag == kMaxLearnersTag) settings->max_learners = number;
  });
}

// Decodes a segment as its chunks arrive, so that it holds no second copy of the entries and stops
// at the first bad field.
class SegmentDecoder {
 public:
  SegmentDecoder(EnvelopeReader& reader, const std::string& path, const SegmentName& name)
      : reader_(reader), path_(path), name_(name) {}

  StatusOr<std::vector<TimedEntry>> Decode() {
    uint64_t first_index = 0;
    while (true) {
      ASSIGN_OR_RETURN(const std::optional<wire::Field> field, NextField());
      if (!field) break;
      if (field->tag == kFirstIndexTag) first_index = field->number;
      if (field->tag == kEntryTag) RETURN_IF_ERROR(AddEntry(field->bytes));
    }
    if (Index(first_index) != name_.first) {
      return Invalid(StrCat("it starts at index ", first_index, ", unlike its name"));
    }
    if (entries_.empty() || entries_.back().entry.index != name_.last) {
      return Invalid("it has fewer entries than its name");
    }
    if (RequestIdOf(entries_.back().entry) != name_.request) {
      return Invalid("its last entry does not have the request ID of its name");
    }
    return std::move(entries_);
  }

 private:
  // Returns the next field, which is valid until the next call, or nullopt at the end.
  StatusOr<std::optional<wire::Field>> NextField() {
    RETURN_IF_ERROR(Fill(2 * kMaxVarintBytes));
    if (unread_.empty()) return std::nullopt;
    std::string_view rest = unread_;
    uint64_t tag = 0;
    uint64_t size = 0;
    if (ReadVarint(&rest, &tag) && (tag & 7) == wire::kBytes && ReadVarint(&rest, &size)) {
      if (size > kMaxSegmentBytes) return TooLarge();
      RETURN_IF_ERROR(Fill(unread_.size() - rest.size() + size));
    }
    wire::Field field;
    if (!wire::ReadField(&unread_, &field)) return Invalid("a field is malformed");
    return field;
  }

  // Reads until `size` bytes are unread or the object ends.
  Status Fill(size_t size) {
    while (unread_.size() < size) {
      ASSIGN_OR_RETURN(const std::string chunk, reader_.Next());
      if (chunk.empty()) break;
      total_bytes_ += chunk.size();
      if (total_bytes_ > kMaxSegmentBytes) return TooLarge();
      unread_ = buffer_.erase(0, buffer_.size() - unread_.size()).append(chunk);
    }
    return absl::OkStatus();
  }

  Status AddEntry(std::string_view message) {
    const Index index = name_.first + entries_.size();
    if (index > name_.last) return Invalid("it has more entries than its name");
    uint64_t term = 0;
    uint64_t type = 0;
    uint64_t millis = 0;
    std::string_view data;
    std::optional<std::string_view> settings;
    std::optional<Anchor> anchor;
    const bool valid = wire::ForEachField(message, [&](const wire::Field& field) {
      if (field.tag == kTermTag) term = field.number;
      if (field.tag == kTypeTag) type = field.number;
      if (field.tag == kDataTag) data = field.bytes;
      if (field.tag == kTimeTag) millis = field.number;
      if (field.tag == kSettingsTag) settings = field.bytes;
      if (field.tag == kPreviousTag && entries_.empty()) anchor = Anchor::Decode(field.bytes);
    });
    if (!valid || (settings && !DecodeSettings(*settings, &settings_))) {
      return Invalid(StrCat("entry ", index.value(), " is malformed"));
    }
    if (type > static_cast<uint64_t>(EntryType::kConfChange)) {
      return Invalid(StrCat("entry ", index.value(), " has the unsupported type ", type));
    }
    const Timestamp previous = entries_.empty() ? Timestamp() : entries_.back().time;
    const Timestamp at = millis == 0 ? previous : Timestamp(std::chrono::milliseconds(millis));
    if (at < previous || at > kMaxTimestamp) {
      return Invalid(StrCat("the time of entry ", index.value(), " is out of order or range"));
    }
    entries_.push_back(
        {{static_cast<EntryType>(type), Term(term), index, SharedBytes(std::string(data))},
         at,
         settings_,
         anchor});
    return absl::OkStatus();
  }

  Status Invalid(std::string_view why) const {
    return absl::DataLossError(StrCat("backup object ", path_, " is not a valid segment: ", why));
  }
  Status TooLarge() const { return Invalid(StrCat("it exceeds ", kMaxSegmentBytes, " bytes")); }

  EnvelopeReader& reader_;
  const std::string& path_;
  const SegmentName& name_;
  std::string buffer_;
  std::string_view unread_;  // A suffix of `buffer_`.
  uint64_t total_bytes_ = 0;
  std::vector<TimedEntry> entries_;
  ApplySettings settings_;  // The settings of the last entry.
};

}  // namespace

std::string EncodeSegment(std::span<const TimedEntry> entries) {
  CHECK(!entries.empty());
  constexpr size_t kTypicalOverheadBytes = 24;
  size_t estimate = kTypicalOverheadBytes;
  for (const TimedEntry& timed : entries)
    estimate += timed.entry.data.size() + kTypicalOverheadBytes;
  std::string out;
  out.reserve(estimate);

  Index index = entries.front().entry.index;
  wire::AppendNonZero(&out, kFirstIndexTag, index.value());
  Timestamp previous;
  ApplySettings settings;
  for (const TimedEntry& timed : entries) {
    CHECK_EQ(timed.entry.index, index);
    ++index;
    const LogEntry entry = WithoutSecrets(timed.entry);
    const auto type = static_cast<uint64_t>(entry.type);
    const Timestamp at = std::max(previous, ClampTimestamp(timed.time));
    const uint64_t millis = at == previous ? 0 : at.time_since_epoch().count();
    previous = at;
    std::string rare_fields = timed.settings == settings ? "" : EncodeSettingsField(timed.settings);
    if (timed.previous) rare_fields += EncodePreviousField(*timed.previous);
    settings = timed.settings;
    AppendVarint(&out, kEntryTag);
    AppendVarint(&out, NonZeroBytes(entry.term.value()) + NonZeroBytes(type) +
                           NonZeroBytes(entry.data.size()) + entry.data.size() +
                           NonZeroBytes(millis) + rare_fields.size());
    wire::AppendNonZero(&out, kTermTag, entry.term.value());
    wire::AppendNonZero(&out, kTypeTag, type);
    wire::AppendNonZero(&out, kDataTag, entry.data.size());
    out.append(entry.data.view());
    wire::AppendNonZero(&out, kTimeTag, millis);
    out.append(rare_fields);
  }
  return out;
}

StatusOr<std::vector<TimedEntry>> ReadSegment(ObjectStore& store, const KeyRing& keys,
                                              std::string_view timeline, const SegmentName& name) {
  const std::string path = name.Path(timeline);
  ASSIGN_OR_RETURN(const auto reader, EnvelopeReader::Open(store, keys, path));
  return SegmentDecoder(*reader, path, name).Decode();
}

}  // namespace kvorum::server::backup

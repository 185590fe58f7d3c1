#include "features/backup/format/segment.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "features/backup/format/envelope.h"
#include "features/backup/format/field_stream.h"
#include "features/backup/format/wire.h"

namespace kvorum::backup {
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
  // The treatment of a last entry above kSmallSegmentBytes.
  enum class OnLarge {
    kGiveUp,  // Fails. It also fails if the whole segment exceeds that size.
    kSkip,    // Checks the structure of the entry's data, and leaves it empty.
    kLoad,
  };

  SegmentDecoder(EnvelopeReader& reader, const std::string& path, const SegmentName& name,
                 OnLarge on_large)
      : fields_(reader), path_(path), name_(name), on_large_(on_large) {}

  // Returns true if Decode has given up or has skipped data.
  bool incomplete() const { return incomplete_; }

  StatusOr<std::vector<TimedEntry>> Decode() {
    uint64_t first_index = 0;
    while (true) {
      ASSIGN_OR_RETURN(const std::optional<FieldStream::Prefix> prefix, fields_.Peek());
      if (!prefix) break;
      if (prefix->tag == kEntryTag && prefix->value_bytes > kSmallSegmentBytes &&
          name_.first + entries_.size() == name_.last && on_large_ != OnLarge::kGiveUp) {
        RETURN_IF_ERROR(AddLargeEntry(*prefix));
        continue;
      }
      ASSIGN_OR_RETURN(const wire::Field field, TakeField(*prefix));
      if (field.tag == kFirstIndexTag) first_index = field.number;
      if (field.tag == kEntryTag) RETURN_IF_ERROR(AddEntry(field.bytes));
    }
    if (Index(first_index) != name_.first) {
      return Invalid(StrCat("it starts at index ", first_index, ", unlike its name"));
    }
    if (entries_.empty() || entries_.back().entry.index != name_.last) {
      return Invalid("it has fewer entries than its name");
    }
    if (!incomplete_ && RequestIdOf(entries_.back().entry) != name_.request) {
      return Invalid("its last entry does not have the request ID of its name");
    }
    return std::move(entries_);
  }

 private:
  // A request has a header and one operation, and a v2 request has fewer than 20 fields.
  static constexpr int kMaxRequestFields = 1024;

  // Buffers the next field, which is valid until the next call, and counts it against the limit.
  StatusOr<wire::Field> TakeField(const FieldStream::Prefix& prefix) {
    const bool gives_up = on_large_ == OnLarge::kGiveUp;
    const uint64_t limit = gives_up ? kSmallSegmentBytes : kMaxSegmentBytesBesidesLastData;
    if (prefix.value_bytes > limit || taken_bytes_ + prefix.value_bytes > limit) {
      incomplete_ = gives_up;
      return Invalid(StrCat("it exceeds ", limit, " bytes without the data of its last entry"));
    }
    ASSIGN_OR_RETURN(const std::optional<wire::Field> field, fields_.Take(prefix));
    if (!field) return Invalid("a field is malformed");
    taken_bytes_ += field->encoded.size();
    return *field;
  }

  Status AddLargeEntry(const FieldStream::Prefix& entry) {
    if (entry.value_bytes > 2 * kMaxEntryDataBytes) return LastEntryTooLarge();
    fields_.Enter(entry);
    const uint64_t end = fields_.offset() + entry.value_bytes;
    std::string other_fields;
    std::optional<std::string> data;
    while (fields_.offset() < end) {
      ASSIGN_OR_RETURN(const std::optional<FieldStream::Prefix> prefix, fields_.Peek());
      if (!prefix) break;
      if (prefix->tag == kDataTag && !data) {
        ASSIGN_OR_RETURN(data, ReadLargeData(*prefix));
      } else {
        ASSIGN_OR_RETURN(const wire::Field field, TakeField(*prefix));
        if (field.tag == kDataTag) return LastEntryMalformed();
        other_fields.append(field.encoded);
      }
    }
    if (fields_.offset() != end) return LastEntryMalformed();
    RETURN_IF_ERROR(AddEntry(other_fields));
    entries_.back().entry.data = SharedBytes(std::move(data).value_or(""));
    return absl::OkStatus();
  }

  StatusOr<std::string> ReadLargeData(const FieldStream::Prefix& prefix) {
    if (prefix.value_bytes > kMaxEntryDataBytes) return LastEntryTooLarge();
    fields_.Enter(prefix);
    std::string data;
    if (on_large_ == OnLarge::kSkip) {
      incomplete_ = true;
      RETURN_IF_ERROR(SkipRequest(prefix.value_bytes));
      return data;
    }
    data.reserve(prefix.value_bytes);
    ASSIGN_OR_RETURN(const bool whole, fields_.Consume(prefix.value_bytes, &data));
    if (!whole) return LastEntryMalformed();
    return data;
  }

  // Fails unless the next `size` bytes are a Protobuf message, as every applied entry is.
  Status SkipRequest(uint64_t size) {
    const uint64_t end = fields_.offset() + size;
    for (int count = 0; count < kMaxRequestFields && fields_.offset() < end; ++count) {
      ASSIGN_OR_RETURN(const std::optional<FieldStream::Prefix> prefix, fields_.Peek());
      if (!prefix || prefix->value_bytes > end - fields_.offset()) break;
      if (prefix->tag >> 3 == 0) {
        RETURN_IF_ERROR(TakeField({}).status());
        continue;
      }
      fields_.Enter(*prefix);
      RETURN_IF_ERROR(fields_.Consume(prefix->value_bytes, nullptr).status());
    }
    return fields_.offset() == end ? absl::OkStatus() : LastEntryMalformed();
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
  Status LastEntryMalformed() const {
    return Invalid(StrCat("entry ", name_.last.value(), " is malformed"));
  }
  Status LastEntryTooLarge() const {
    return Invalid(StrCat("entry ", name_.last.value(), " exceeds ", kMaxEntryDataBytes, " bytes"));
  }

  FieldStream fields_;
  const std::string& path_;
  const SegmentName& name_;
  const OnLarge on_large_;
  uint64_t taken_bytes_ = 0;
  bool incomplete_ = false;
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
  {
    ASSIGN_OR_RETURN(const auto reader, EnvelopeReader::Open(store, keys, path));
    SegmentDecoder decoder(*reader, path, name, SegmentDecoder::OnLarge::kSkip);
    StatusOr<std::vector<TimedEntry>> entries = decoder.Decode();
    if (!entries.ok() || !decoder.incomplete()) return entries;
  }
  ASSIGN_OR_RETURN(const auto reader, EnvelopeReader::Open(store, keys, path));
  return SegmentDecoder(*reader, path, name, SegmentDecoder::OnLarge::kLoad).Decode();
}

StatusOr<std::vector<TimedEntry>> ReadSegmentIfSmall(ObjectStore& store, const KeyRing& keys,
                                                     std::string_view timeline,
                                                     const SegmentName& name) {
  const std::string path = name.Path(timeline);
  ASSIGN_OR_RETURN(const auto reader, EnvelopeReader::Open(store, keys, path));
  SegmentDecoder decoder(*reader, path, name, SegmentDecoder::OnLarge::kGiveUp);
  StatusOr<std::vector<TimedEntry>> entries = decoder.Decode();
  if (decoder.incomplete()) return std::vector<TimedEntry>();
  return entries;
}

}  // namespace kvorum::backup

#include "features/audit/record.h"

#include <absl/strings/escaping.h>
#include <absl/time/time.h>

#include <algorithm>
#include <utility>

#include "base/control_character.h"
#include "base/json_string.h"
#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::audit {
namespace {

constexpr size_t kTypicalLineBytes = 320;

bool IsPrintable(std::string_view text) {
  while (!text.empty()) {
    const Rune rune = DecodeRune(text);
    if (!rune.valid || IsControlCharacter(rune.code)) return false;
    text.remove_prefix(rune.bytes);
  }
  return true;
}

std::string_view NameOf(KeyOp::Kind kind) {
  if (kind == KeyOp::Kind::kPut) return "put";
  return kind == KeyOp::Kind::kDelete ? "delete" : "read";
}

void AppendOp(std::string* out, const KeyOp& op) {
  StrAppend(out, R"({"op":")", NameOf(op.kind), "\"");
  AppendBytesField(out, "key", op.key);
  if (!op.range_end.empty()) AppendBytesField(out, "range_end", op.range_end);
  if (op.lease != 0) AppendLeaseField(out, op.lease);
  if (op.deleted != 0) StrAppend(out, R"(,"deleted":)", op.deleted);
  out->push_back('}');
}

std::string EncodeCommonFields(const Record& record) {
  std::string out;
  out.reserve(kTypicalLineBytes);
  const auto add = [&out](std::string_view name, std::string_view value) {
    if (!value.empty()) AppendNameField(&out, name, value);
  };
  add("type", record.type);
  if (record.caller != nullptr) {
    add("user", record.caller->user);
    add("certificate", record.caller->certificate_name);
    add("address", record.caller->address);
  }
  add("method", record.caller != nullptr ? record.caller->method : record.subject.method);
  if (record.request_id != 0)
    StrAppend(&out, R"(,"request":")", absl::Hex(record.request_id), "\"");
  StrAppend(&out, R"(,"revision":)", record.revision.value());
  add("result", record.result);
  out.append(record.subject.fields);
  return out;
}

}  // namespace

void Gap::Merge(const Gap& other) {
  from = std::min(from, other.from);
  to = std::max(to, other.to);
  first_revision = std::min(first_revision, other.first_revision);
  last_revision = std::max(last_revision, other.last_revision);
  records += other.records;
}

void AppendBytesField(std::string* out, std::string_view name, std::string_view bytes) {
  if (std::ranges::all_of(bytes, NeedsNoEscape)) {
    StrAppend(out, ",\"", name, "\":\"", bytes, "\"");
  } else if (IsPrintable(bytes)) {
    StrAppend(out, ",\"", name, "\":");
    AppendJsonString(out, bytes, JsonDialect::kZap);
  } else {
    StrAppend(out, ",\"", name, "_base64\":\"", absl::Base64Escape(ToAbsl(bytes)), "\"");
  }
}

void AppendNameField(std::string* out, std::string_view name, std::string_view bytes) {
  AppendBytesField(out, name, bytes.substr(0, kMaxNameBytes));
  if (bytes.size() > kMaxNameBytes) StrAppend(out, ",\"", name, "_truncated\":true");
}

void AppendLeaseField(std::string* out, int64_t lease) {
  StrAppend(out, R"(,"lease":")", absl::Hex(static_cast<uint64_t>(lease), absl::kZeroPad16), "\"");
}

std::string FormatRecordTime(WallTime time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::FromChrono(time), absl::UTCTimeZone());
}

RecordLine EncodeLine(const Record& record, size_t first_op) {
  const std::vector<KeyOp>& ops = record.subject.ops;
  size_t next = first_op;
  std::string line = EncodeCommonFields(record);
  if (!ops.empty()) {
    line.append(R"(,"keys":[)");
    do {
      AppendOp(&line, ops[next++]);
      line.push_back(',');
    } while (next < ops.size() && line.size() < kLineTargetBytes);
    line.back() = ']';
  }
  line.append(next < ops.size() ? ",\"more\":true}\n" : "}\n");
  return {.text = std::move(line), .next_op = next};
}

std::string EncodeGap(std::string_view reason, const Gap& gap) {
  std::string line = StrCat(R"(,"type":"gap","reason":")", reason, R"(","from":")",
                            FormatRecordTime(gap.from), R"(","to":")", FormatRecordTime(gap.to),
                            R"(","first_revision":)", gap.first_revision.value());
  if (gap.last_revision != Revision(0)) {
    StrAppend(&line, R"(,"last_revision":)", gap.last_revision.value());
  }
  if (gap.records != 0) StrAppend(&line, R"(,"lost":)", gap.records);
  line.append("}\n");
  return line;
}

}  // namespace kvorum::audit

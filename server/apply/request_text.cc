#include "server/apply/request_text.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace kvorum::server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

void AppendMessage(const Message& message, std::string* out);

// Returns true once further text would be truncated. Stopping early bounds the cost of a large txn,
// which matters because this runs on the apply thread.
bool IsFull(const std::string& out) { return out.size() > kMaxRequestTextBytes; }

std::string Quoted(const std::string& text) {
  const absl::string_view start = absl::string_view(text).substr(0, kMaxRequestTextBytes + 1);
  return absl::StrCat("\"", absl::Utf8SafeCHexEscape(start), "\"");
}

// Formats a field of any scalar type. `index` is -1 unless the field is repeated.
std::string ScalarText(const Message& message, const FieldDescriptor* field, int index) {
  const Reflection* const r = message.GetReflection();
  const bool one = index < 0;
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return absl::StrCat(one ? r->GetInt32(message, field)
                              : r->GetRepeatedInt32(message, field, index));
    case FieldDescriptor::CPPTYPE_INT64:
      return absl::StrCat(one ? r->GetInt64(message, field)
                              : r->GetRepeatedInt64(message, field, index));
    case FieldDescriptor::CPPTYPE_UINT32:
      return absl::StrCat(one ? r->GetUInt32(message, field)
                              : r->GetRepeatedUInt32(message, field, index));
    case FieldDescriptor::CPPTYPE_UINT64:
      return absl::StrCat(one ? r->GetUInt64(message, field)
                              : r->GetRepeatedUInt64(message, field, index));
    case FieldDescriptor::CPPTYPE_BOOL:
      return (one ? r->GetBool(message, field) : r->GetRepeatedBool(message, field, index))
                 ? "true"
                 : "false";
    case FieldDescriptor::CPPTYPE_ENUM: {
      const int number =
          one ? r->GetEnumValue(message, field) : r->GetRepeatedEnumValue(message, field, index);
      const auto* const value = field->enum_type()->FindValueByNumber(number);
      return value != nullptr ? std::string(value->name()) : absl::StrCat(number);
    }
    default:  // Strings and bytes. etcd's requests have no floating-point fields.
      return Quoted(one ? r->GetString(message, field)
                        : r->GetRepeatedString(message, field, index));
  }
}

bool IsSecret(const FieldDescriptor* field) {
  return field->name() == "password" || field->name() == "hashedPassword" ||
         field->name() == "simple_token";
}

// Returns true for values that clients store or compare with stored values.
bool IsValue(const FieldDescriptor* field) {
  return field->name() == "value" && field->type() == FieldDescriptor::TYPE_BYTES;
}

void AppendField(const Message& message, const FieldDescriptor* field, int index,
                 std::string* out) {
  const Reflection* const r = message.GetReflection();
  if (IsValue(field)) {
    absl::StrAppend(out, "value_size:", r->GetString(message, field).size());
  } else if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) {
    absl::StrAppend(out, field->name(), ":", ScalarText(message, field, index));
  } else {
    absl::StrAppend(out, field->name(), ":{");
    AppendMessage(
        index < 0 ? r->GetMessage(message, field) : r->GetRepeatedMessage(message, field, index),
        out);
    *out += '}';
  }
}

void AppendFields(const Message& message, std::string* out) {
  const Reflection* const r = message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  r->ListFields(message, &fields);
  // Go prints fields in declaration order, not by number, so an entry's header comes first.
  std::sort(fields.begin(), fields.end(),
            [](const auto* a, const auto* b) { return a->index() < b->index(); });
  const char* separator = "";
  for (const FieldDescriptor* field : fields) {
    if (IsSecret(field)) continue;
    const int count = field->is_repeated() ? r->FieldSize(message, field) : 1;
    for (int i = 0; i < count && !IsFull(*out); ++i) {
      *out += std::exchange(separator, " ");
      AppendField(message, field, field->is_repeated() ? i : -1, out);
    }
  }
}

template <typename Messages>
void AppendList(const char* name, const Messages& messages, std::string* out) {
  absl::StrAppend(out, name, ":<");
  const char* separator = "";
  for (const Message& message : messages) {
    if (IsFull(*out)) return;
    *out += std::exchange(separator, " ");
    AppendMessage(message, out);
  }
  *out += '>';
}

void AppendNested(const char* name, const Message& message, std::string* out) {
  absl::StrAppend(out, name, ":<");
  AppendMessage(message, out);
  *out += '>';
}

void AppendOp(const etcdserverpb::RequestOp& op, std::string* out) {
  if (op.has_request_put()) {
    AppendNested("request_put", op.request_put(), out);
  } else if (op.has_request_txn()) {
    AppendNested("request_txn", op.request_txn(), out);
  } else {
    AppendFields(op, out);
  }
}

// A txn and its operations have their own format.
void AppendMessage(const Message& message, std::string* out) {
  if (const auto* op = dynamic_cast<const etcdserverpb::RequestOp*>(&message)) {
    AppendOp(*op, out);
  } else if (const auto* txn = dynamic_cast<const etcdserverpb::TxnRequest*>(&message)) {
    AppendList("compare", txn->compare(), out);
    AppendList(" success", txn->success(), out);
    AppendList(" failure", txn->failure(), out);
  } else {
    AppendFields(message, out);
  }
}

std::string Bounded(std::string text) {
  if (text.size() <= kMaxRequestTextBytes) return text;
  text.resize(kMaxRequestTextBytes);
  return text + "...";
}

}  // namespace

std::string RequestText(const Message& request) {
  std::string text;
  AppendMessage(request, &text);
  return Bounded(std::move(text));
}

std::string EntryText(const etcdserverpb::InternalRaftRequest& entry) {
  std::string text;
  const bool has_own_form =
      entry.has_put() || entry.has_txn() || entry.has_lease_grant() || entry.has_lease_revoke();
  if (!has_own_form) {
    AppendFields(entry, &text);
    return Bounded(std::move(text));
  }
  AppendNested("header", entry.header(), &text);
  text += ' ';
  if (entry.has_put()) {
    AppendNested("put", entry.put(), &text);
  } else if (entry.has_txn()) {
    AppendNested("txn", entry.txn(), &text);
  } else if (entry.has_lease_grant()) {
    absl::StrAppendFormat(&text, "lease_grant:<ttl:%d-second id:%016x>", entry.lease_grant().ttl(),
                          entry.lease_grant().id());
  } else {
    absl::StrAppendFormat(&text, "lease_revoke:<id:%016x>", entry.lease_revoke().id());
  }
  return Bounded(std::move(text));
}

}  // namespace kvorum::server

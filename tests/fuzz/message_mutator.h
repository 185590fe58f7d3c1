#pragma once
// A structure-aware mutator that makes one change to a protobuf message. libFuzzer's byte-level
// mutations rarely keep the nested lengths valid.

#include <google/protobuf/message.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <limits>
#include <random>
#include <string>
#include <vector>

extern "C" size_t LLVMFuzzerMutate(uint8_t* data, size_t size, size_t max_size);

namespace kvorum {

class MessageMutator {
 public:
  explicit MessageMutator(unsigned seed) : random_(seed) {}

  // Returns a random number less than `limit`, which must not be 0.
  size_t Below(size_t limit) { return random_() % limit; }

  // Mutates `message`, preferring fields that are set. If `top` is true, it adds no fields to
  // `message` itself.
  void Change(google::protobuf::Message* message, bool top) {
    using google::protobuf::FieldDescriptor;
    const auto* const descriptor = message->GetDescriptor();
    const auto& reflection = *message->GetReflection();
    std::vector<const FieldDescriptor*> set;
    reflection.ListFields(*message, &set);
    if (descriptor->field_count() == 0 || (top && set.empty())) return;
    const bool any = !top && (set.empty() || Below(3) == 0);
    const FieldDescriptor* const field =
        any ? descriptor->field(static_cast<int>(Below(descriptor->field_count())))
            : set[Below(set.size())];
    if (field->is_repeated()) return ChangeList(message, field);
    if (!top && Below(8) == 0) return reflection.ClearField(message, field);
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
      return Change(reflection.MutableMessage(message, field), /*top=*/false);
    }
    SetScalar(message, field);
  }

 private:
  using Field = google::protobuf::FieldDescriptor;

  // Mutates a repeated field. In client requests, these hold only messages or strings.
  void ChangeList(google::protobuf::Message* message, const Field* field) {
    const auto& reflection = *message->GetReflection();
    const int size = reflection.FieldSize(*message, field);
    const bool messages = field->cpp_type() == Field::CPPTYPE_MESSAGE;
    const size_t choice = Below(4);
    if (size > 0 && choice == 0) return reflection.RemoveLast(message, field);
    if (size > 1 && choice == 1) return reflection.SwapElements(message, field, 0, size - 1);
    if (messages && (size == 0 || choice == 2)) {
      auto* const added = reflection.AddMessage(message, field);
      if (size > 0) added->CopyFrom(reflection.GetRepeatedMessage(*message, field, size - 1));
      return Change(added, /*top=*/false);
    }
    if (messages) {
      const int at = static_cast<int>(Below(static_cast<size_t>(size)));
      return Change(reflection.MutableRepeatedMessage(message, field, at), /*top=*/false);
    }
    if (field->cpp_type() == Field::CPPTYPE_STRING) reflection.AddString(message, field, Text(""));
  }

  void SetScalar(google::protobuf::Message* message, const Field* field) {
    const auto& reflection = *message->GetReflection();
    switch (field->cpp_type()) {
      case Field::CPPTYPE_BOOL:
        return reflection.SetBool(message, field, !reflection.GetBool(*message, field));
      case Field::CPPTYPE_ENUM:
        return reflection.SetEnumValue(message, field, static_cast<int>(Below(6)));
      case Field::CPPTYPE_INT64:
        return reflection.SetInt64(message, field, Number());
      case Field::CPPTYPE_UINT64:
        return reflection.SetUInt64(message, field, static_cast<uint64_t>(Number()));
      case Field::CPPTYPE_STRING:
        return reflection.SetString(message, field, Text(reflection.GetString(*message, field)));
      default:
        return;
    }
  }

  int64_t Number() {
    constexpr int64_t kFurther[] = {-1, 1000, std::numeric_limits<int64_t>::min(),
                                    std::numeric_limits<int64_t>::max()};
    const size_t choice = Below(12 + std::size(kFurther));
    return choice < 12 ? static_cast<int64_t>(choice) : kFurther[choice - 12];
  }

  // Returns a short string (likely to collide with others), a long string (which small mutations
  // would rarely produce), or a mutation of `text`.
  std::string Text(std::string text) {
    if (Below(2) == 0) return std::string(1, "\0abcdz"[Below(6)]);
    if (Below(3) == 0) return text.append(Below(300), 'x');
    const size_t size = text.size();
    text.resize(size + 16);
    text.resize(LLVMFuzzerMutate(reinterpret_cast<uint8_t*>(text.data()), size, text.size()));
    return text;
  }

  std::minstd_rand random_;
};

}  // namespace kvorum

#include "api/http/pprof_file.h"

#include <absl/debugging/symbolize.h>

#include <cstring>
#include <map>
#include <sstream>
#include <vector>

#include "api/wire/gzip.h"
#include "base/strings.h"
#include "base/varint.h"

namespace kvorum::api {
namespace {

// A protobuf message, written field by field.
class PprofMessage {
 public:
  void Add(int field, uint64_t value) {
    AppendVarint(&bytes_, static_cast<uint64_t>(field) << 3);
    AppendVarint(&bytes_, value);
  }
  void Add(int field, std::string_view bytes) {
    AppendVarint(&bytes_, static_cast<uint64_t>(field) << 3 | 2);
    AppendVarint(&bytes_, bytes.size());
    bytes_ += bytes;
  }
  void Add(int field, const PprofMessage& message) { Add(field, message.bytes()); }
  std::string_view bytes() const { return bytes_; }

 private:
  std::string bytes_;
};

// An executable memory mapping.
struct MappedCode {
  uint64_t id = 0;  // ID in the profile, starting at 1.
  uint64_t end = 0;
  std::string file;
};

class PprofWriter {
 public:
  PprofWriter(std::string_view files, uint64_t period_ns) {
    String("");
    profile_.Add(1, ValueType("samples", "count"));
    profile_.Add(1, ValueType("cpu", "nanoseconds"));
    profile_.Add(11, ValueType("cpu", "nanoseconds"));
    profile_.Add(12, period_ns);
    std::istringstream lines{std::string(files)};
    for (std::string line; std::getline(lines, line);) AddCode(line);
  }

  void AddTime(WallTime begin, Duration took) {
    profile_.Add(9, static_cast<uint64_t>(Duration(begin.time_since_epoch()).count()));
    profile_.Add(10, static_cast<uint64_t>(took.count()));
  }
  void AddSample(uint64_t count, uint64_t time_ns, const std::vector<uint64_t>& stack) {
    PprofMessage sample;
    // Subtracts 1 from return addresses, which may point into the next statement or function.
    for (size_t i = 0; i < stack.size(); ++i) sample.Add(1, Location(stack[i] - (i == 0 ? 0 : 1)));
    sample.Add(2, count);
    sample.Add(2, time_ns);
    profile_.Add(2, sample);
  }
  std::string Finish() {
    for (const std::string& text : string_list_) profile_.Add(6, text);
    return std::string(profile_.bytes());
  }

 private:
  uint64_t String(const std::string& text) {
    const auto [at, added] = strings_.emplace(text, strings_.size());
    if (added) string_list_.push_back(text);
    return at->second;
  }
  PprofMessage ValueType(const char* type, const char* unit) {
    PprofMessage message;
    message.Add(1, String(type));
    message.Add(2, String(unit));
    return message;
  }
  // Parses a line like "55d6c1d70000-55d6c2675000 r-xp 00364000 00:00 10059828 /usr/bin/kvorum".
  void AddCode(const std::string& line) {
    std::istringstream fields(line);
    uint64_t begin = 0;
    uint64_t offset = 0;
    char dash = 0;
    MappedCode code{.id = code_.size() + 1};
    std::string mode, device, inode;
    fields >> std::hex >> begin >> dash >> code.end >> mode >> offset >> device >> inode >>
        code.file;
    if (mode.find('x') == std::string::npos) return;
    PprofMessage mapping;
    mapping.Add(1, code.id);
    mapping.Add(2, begin);
    mapping.Add(3, code.end);
    mapping.Add(4, offset);
    mapping.Add(5, String(code.file));
    mapping.Add(7, 1);  // The field has_functions.
    profile_.Add(3, mapping);
    code_.emplace(begin, std::move(code));
  }
  const MappedCode* CodeAt(uint64_t address) const {
    auto at = code_.upper_bound(address);
    return at == code_.begin() || address >= (--at)->second.end ? nullptr : &at->second;
  }
  uint64_t Location(uint64_t address) {
    const auto [at, added] = locations_.emplace(address, locations_.size() + 1);
    if (!added) return at->second;
    const MappedCode* const code = CodeAt(address);
    char symbol[1024];
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    const bool known = absl::Symbolize(reinterpret_cast<void*>(address), symbol, sizeof(symbol));
    const std::string file = code == nullptr ? "?" : code->file.substr(code->file.rfind('/') + 1);
    PprofMessage line;
    line.Add(1, Function(known ? std::string(symbol) : StrCat("[", file, "]")));
    PprofMessage location;
    location.Add(1, at->second);
    if (code != nullptr) location.Add(2, code->id);
    location.Add(3, address);
    location.Add(4, line);
    profile_.Add(4, location);
    return at->second;
  }
  uint64_t Function(const std::string& name) {
    const auto [at, added] = functions_.emplace(name, functions_.size() + 1);
    if (!added) return at->second;
    PprofMessage function;
    function.Add(1, at->second);
    function.Add(2, String(name));
    profile_.Add(5, function);
    return at->second;
  }

  PprofMessage profile_;
  std::map<uint64_t, MappedCode> code_;  // By start address.
  std::map<uint64_t, uint64_t> locations_;
  std::map<std::string, uint64_t> functions_;
  std::map<std::string, uint64_t> strings_;
  std::vector<std::string> string_list_;
};

struct RecordedStack {
  uint64_t count = 0;
  std::vector<uint64_t> frames;
};

// Consumes the next stack from `recorded`. A count of 0 marks the end.
RecordedStack TakeStack(std::string_view* recorded) {
  const auto take = [recorded] {
    uint64_t word = 0;
    if (recorded->size() < sizeof(word)) return word;
    std::memcpy(&word, recorded->data(), sizeof(word));
    recorded->remove_prefix(sizeof(word));
    return word;
  };
  RecordedStack stack{.count = take()};
  for (uint64_t left = take(); left > 0 && !recorded->empty(); --left) {
    stack.frames.push_back(take());
  }
  return stack;
}

}  // namespace

std::string ToPprofFile(std::string_view recorded, WallTime begin, Duration took) {
  const RecordedStack head = TakeStack(&recorded);  // version, period in us, padding
  const uint64_t period_ns = head.frames.size() < 2 ? 0 : 1000 * head.frames[1];
  std::vector<RecordedStack> stacks;
  for (RecordedStack next = TakeStack(&recorded); next.count > 0; next = TakeStack(&recorded)) {
    stacks.push_back(std::move(next));
  }
  PprofWriter writer(recorded, period_ns);
  writer.AddTime(begin, took);
  for (const RecordedStack& stack : stacks) {
    writer.AddSample(stack.count, stack.count * period_ns, stack.frames);
  }
  return Gzip(writer.Finish());
}

}  // namespace kvorum::api

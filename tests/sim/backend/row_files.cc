#include "tests/sim/backend/row_files.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/strings.h"
#include "base/varint.h"

namespace kvorum::sim {
namespace {

constexpr size_t kChecksumBytes = 8;

StatusOr<std::vector<uint64_t>> ListRowFiles(Env& env, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(directory));
  std::vector<uint64_t> numbers;
  for (const std::string& name : names) {
    uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    if (name == RowFileName(number)) numbers.push_back(number);
  }
  return numbers;
}

void AppendField(std::string* out, std::string_view field) {
  AppendVarint(out, field.size());
  out->append(field);
}

std::optional<std::string> ReadField(std::string_view* in) {
  uint64_t size = 0;
  if (!ReadVarint(in, &size) || size > in->size()) return std::nullopt;
  std::string field(in->substr(0, size));
  in->remove_prefix(size);
  return field;
}

std::optional<Rows> DecodeRows(std::string_view bytes) {
  if (bytes.size() < kChecksumBytes) return std::nullopt;
  std::string_view body = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (ReadBigEndian64(bytes.substr(body.size())) != Crc32c(0, body)) return std::nullopt;
  Rows rows;
  while (!body.empty()) {
    std::optional<std::string> key = ReadField(&body);
    std::optional<std::string> value = ReadField(&body);
    if (!key || !value) return std::nullopt;
    rows.emplace_hint(rows.end(), *std::move(key), SharedBytes(*std::move(value)));
  }
  return rows;
}

}  // namespace

std::string RowFileName(uint64_t number) { return StrCat(number, ".sst"); }

std::string EncodeRows(const Rows& rows) {
  std::string bytes;
  for (const auto& [key, value] : rows) {
    AppendField(&bytes, key);
    AppendField(&bytes, value.view());
  }
  AppendBigEndian64(&bytes, Crc32c(0, bytes));
  return bytes;
}

StatusOr<RowFile> ReadRowFile(Env& env, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, ListRowFiles(env, directory));
  if (numbers.empty()) return absl::NotFoundError(StrCat(directory, " has no row file"));
  const uint64_t number = *std::ranges::max_element(numbers);
  const std::string path = JoinPath(directory, RowFileName(number));
  ASSIGN_OR_RETURN(const std::string bytes, env.ReadFile(path));
  std::optional<Rows> rows = DecodeRows(bytes);
  if (!rows) return absl::DataLossError(StrCat(path, " is corrupt"));
  return RowFile{.number = number, .rows = *std::move(rows)};
}

Status WriteRowFile(Env& env, const std::string& directory, uint64_t number, const Rows& rows) {
  const std::string path = JoinPath(directory, RowFileName(number));
  const std::string temporary = path + ".tmp";
  if (const Status written = env.WriteFile(temporary, EncodeRows(rows)); !written.ok()) {
    env.RemoveFile(temporary).IgnoreError();
    return written;
  }
  RETURN_IF_ERROR(env.Rename(temporary, path));
  RETURN_IF_ERROR(env.SyncDir(directory));
  // An obsolete file only wastes space, and the next call tries again to remove it.
  for (const uint64_t other : ListRowFiles(env, directory).value_or(std::vector<uint64_t>())) {
    if (other < number) env.RemoveFile(JoinPath(directory, RowFileName(other))).IgnoreError();
  }
  return absl::OkStatus();
}

}  // namespace kvorum::sim

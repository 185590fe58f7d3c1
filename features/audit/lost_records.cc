#include "features/audit/lost_records.h"

#include <algorithm>
#include <vector>

#include "features/audit/log_file.h"

namespace kvorum::audit {
namespace {

constexpr size_t kMaxLookBehindBytes = 2 * ReverseReader::kMaxLineBytes;

}  // namespace

Gap GapAfterLastRecord(Env& env, const std::string& path, LogPosition position) {
  StatusOr<ReverseReader> reader = ReverseReader::Open(env, path, position);
  for (size_t scanned = 0; reader.ok() && scanned < kMaxLookBehindBytes;) {
    const std::string_view line = reader->Next().value_or(std::string_view());
    if (line.empty()) break;
    if (IsIntact(line) && HasCurrentRevision(PeekText(line, "type"))) {
      return {.from = PeekTime(line, "time").value_or(WallTime()),
              .first_revision = Revision(PeekNumber(line, "revision"))};
    }
    scanned += line.size();
  }
  return {.from = WallTime(), .first_revision = Revision(1)};
}

StatusOr<std::optional<LogPosition>> FindLossBeforeFile(Env& env, const Options& options,
                                                        uint64_t number,
                                                        std::string_view first_line) {
  using Loss = std::optional<LogPosition>;
  const Loss missing_file = LogPosition{.file = number, .offset = 0};
  ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, ListFileNumbers(env, options.path));
  // The files of earlier releases do not name their predecessor.
  const auto named = static_cast<uint64_t>(PeekNumber(first_line, kPreviousFileField));
  const auto self = std::lower_bound(numbers.begin(), numbers.end(), number);
  if (self == numbers.begin()) {
    const bool at_limit = options.max_files > 0 && numbers.size() > options.max_files;
    return named == 0 || at_limit ? Loss() : missing_file;
  }
  const uint64_t previous = *(self - 1);
  if (previous != (named == 0 ? number - 1 : named)) return missing_file;
  const StatusOr<FileInfo> info = env.Stat(RotatedPath(options.path, previous));
  if (absl::IsNotFound(info.status())) return missing_file;
  RETURN_IF_ERROR(info.status());
  const auto bytes = static_cast<uint64_t>(PeekNumber(first_line, kPreviousBytesField));
  if (named == 0 ? info->size > 0 : info->size == bytes) return Loss();
  // Any of its lines may have been removed.
  return Loss(LogPosition{.file = previous, .offset = 0});
}

}  // namespace kvorum::audit

#include "features/backup/catalog/bootstrap_record.h"

#include <algorithm>

#include "base/strings.h"
#include "features/backup/format/layout.h"
#include "features/backup/format/names.h"

namespace kvorum::backup {
namespace {

constexpr char kBeforeAnyTimeline[] = "0";  // It sorts before every timeline.

}  // namespace

std::string BootstrapRecordDirectory(const std::string& settings) {
  return StrCat(kLayoutDirectory, "/bootstrap/", settings);
}

Status WriteBootstrapRecord(ObjectStore& store, const std::string& settings,
                            const std::vector<std::string>& timelines) {
  const std::string path = StrCat(BootstrapRecordDirectory(settings), "/",
                                  timelines.empty() ? kBeforeAnyTimeline : timelines.back());
  ASSIGN_OR_RETURN(const auto writer, store.NewWriter(path, /*expected_bytes=*/0));
  return writer->Commit();
}

StatusOr<bool> HasCreatedCluster(ObjectStore& store, const std::string& settings,
                                 const std::vector<std::string>& timelines) {
  if (timelines.empty()) return false;
  ASSIGN_OR_RETURN(const auto records, store.List(BootstrapRecordDirectory(settings), ""));
  return std::ranges::any_of(records, [&timelines](const ListedObject& record) {
    return (record.name == kBeforeAnyTimeline || TimelineStart(record.name)) &&
           record.name < timelines.back();
  });
}

}  // namespace kvorum::backup

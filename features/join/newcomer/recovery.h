#pragma once
// Recovery is one run of `kvorumutl recover-from-backup`. It decides when a waiting member may
// found a cluster alone, from the backup and despite --cluster-exists. Restorer carries that out.
// docs/design/auto-join.md explains why two runs exclude each other.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "features/join/backup_source.h"
#include "features/join/protocol/survey.h"
#include "server/datadir/local_request.h"

namespace kvorum::join {

class Recovery {
 public:
  // The timeline must stay unchanged for this long. A busy cluster uploads every second.
  static constexpr Duration kQuietTime = std::chrono::seconds(10);

  enum class Action { kSurvey, kRestore, kWait, kFound };

  Recovery(std::shared_ptr<server::LocalRequest> request, std::unique_ptr<BackupSource> backup)
      : request_(std::move(request)), backup_(std::move(backup)) {}

  // Returns the next action or the refusal, and may block on the backup and the operator. `file` is
  // the result of kRestore. `is_listed` tells whether the list of members leads to this host.
  // REQUIRES: `peers` were surveyed since the last call, and after State::recovering was published.
  StatusOr<Action> Next(const Responses& peers, bool is_listed,
                        const std::optional<RestoredFile>& file, const Clock& clock);

  const std::shared_ptr<server::LocalRequest>& request() const { return request_; }
  BackupSource& backup() const { return *backup_; }
  const std::string& point() const { return point_; }

 private:
  std::shared_ptr<server::LocalRequest> request_;
  std::unique_ptr<BackupSource> backup_;
  std::string point_;
  // The first result of BackupSource::DescribeTimelines.
  std::map<std::string, std::string> timelines_;
  TimePoint quiet_until_;
  std::set<std::string> reported_;  // The risks that the operator has seen.
};

}  // namespace kvorum::join

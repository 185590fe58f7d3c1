#pragma once
// RemoteKey implements KeySource with the Range and Watch RPCs.

#include <set>
#include <string>

#include "cmd/kvorumctl/client/session.h"
#include "cmd/kvorumctl/history/query.h"
#include "cmd/kvorumctl/history/revisions.h"

namespace kvorum::ctl::history {

class RemoteKey final : public KeySource {
 public:
  // The subject of an element of a replay. Only kMergedDeletes lets it stand for several keys.
  enum class Rows { kOneKey, kMergedDeletes, kEachKey };

  // `session` must be open, and must outlive this object.
  RemoteKey(Session& session, const Query& query);

  StatusOr<State> Get(int64_t revision) override;
  // Fails if the replay takes longer than the command timeout.
  StatusOr<Events> Replay(int64_t first, int64_t last, size_t limit) override;
  // Returns the keys that `revision` deleted. Fails if there are none.
  StatusOr<std::set<std::string>> DeletedAt(int64_t revision);

 private:
  StatusOr<Events> Watch(int64_t first, int64_t last, size_t limit, Rows rows);

  Session& session_;
  const std::string key_;
  const std::string range_end_;  // Empty for a single key.
};

}  // namespace kvorum::ctl::history

#pragma once
// Flags of etcd 3.4 to 3.6 whose feature no longer exists. etcd 3.7 rejects all of them.
//
// A value that is harmless to ignore gets a warning, so that an existing unit file keeps working. A
// value that enables a removed feature is an error on the command line. In a variable or in the
// configuration file it only gets a warning, because etcd 3.7 starts with it there.

#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

struct RemovedFlag {
  std::string_view name;
  bool is_bool = false;
  std::string_view reason;
  // The only harmless value; nullopt if every value is harmless.
  std::optional<std::string_view> off = std::nullopt;
};

std::span<const RemovedFlag> RemovedFlags();

// Returns OK if `value` can be ignored, Unimplemented if it enables a removed feature, and
// InvalidArgument if it is malformed.
Status CheckRemovedFlag(const RemovedFlag& flag, std::string_view value);

// Returns the warning that `setting` (the flag, its variable or its key) is ignored.
LogLine IgnoredSettingWarning(const RemovedFlag& flag, std::string_view setting);

}  // namespace kvorum::flags

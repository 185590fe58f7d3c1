#pragma once
// `hashkv` prints the hash of a bbolt file's key history, which members compare to detect
// corruption.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command HashKvCommand();

}  // namespace kvorum::utl

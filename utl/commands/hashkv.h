#pragma once
// `hashkv` prints the hash of a bbolt file's key history, which members compare to detect
// corruption.

#include "utl/cli/command.h"

namespace kvorum::utl {

Command HashKvCommand();

}  // namespace kvorum::utl

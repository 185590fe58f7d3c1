#pragma once
// The ID of the member under test.

#include "base/types.h"

namespace kvorum::server {

inline constexpr MemberId kSelf(1);

}  // namespace kvorum::server

#pragma once
// Converts a gperftools profile (cpu_profile.h) into the file that `go tool pprof` reads, including
// function names, because that tool resolves few C++ symbols itself.
//
// Follows google/pprof proto/profile.proto, gperftools docs/cpuprofile-fileformat.

#include <string>
#include <string_view>

#include "base/clock.h"

namespace kvorum::api {

// `recorded` must come from this process, because symbols are looked up in its files, which takes
// up to a second. `begin` and `took` give the period of the profile.
std::string ToPprofFile(std::string_view recorded, WallTime begin, Duration took);

}  // namespace kvorum::api

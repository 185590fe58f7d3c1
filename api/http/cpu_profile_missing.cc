// Replaces cpu_profile.cc in sanitizer builds.

#include "api/http/cpu_profile.h"

namespace kvorum::api {

bool CpuProfile::Available() { return false; }

bool CpuProfile::Running() { return false; }

CpuProfile::CpuProfile(int file) : file_(file) {}

CpuProfile::~CpuProfile() = default;

StatusOr<std::unique_ptr<CpuProfile>> CpuProfile::Begin() {
  return absl::UnimplementedError("CPU profiling is not available in a sanitizer build");
}

uint64_t CpuProfile::size_bytes() const { return 0; }

StatusOr<std::string> CpuProfile::End() { return std::string(); }

}  // namespace kvorum::api

// An LD_PRELOAD library that simulates a host with 192 CPUs. It also replaces /proc/self/cgroup and
// /proc/self/mountinfo with the files of the same names in $LARGE_HOST_PROC.

#include <dlfcn.h>
#include <sched.h>
#include <sys/sysinfo.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

namespace {

constexpr int kCpus = 192;

}  // namespace

// std::thread::hardware_concurrency() calls this.
extern "C" int get_nprocs() noexcept { return kCpus; }

extern "C" int sched_getaffinity(pid_t, size_t size, cpu_set_t* mask) noexcept {
  CPU_ZERO_S(size, mask);
  for (int cpu = 0; cpu < kCpus; ++cpu) CPU_SET_S(cpu, size, mask);
  return 0;
}

// std::ifstream calls this on Debian 12.
extern "C" FILE* fopen64(const char* path, const char* mode) {
  static const auto real =
      reinterpret_cast<FILE* (*)(const char*, const char*)>(dlsym(RTLD_NEXT, "fopen64"));
  const std::string_view name = path;
  const char* const proc = std::getenv("LARGE_HOST_PROC");
  const bool replaced = name == "/proc/self/cgroup" || name == "/proc/self/mountinfo";
  if (!replaced || proc == nullptr) return real(path, mode);
  return real(std::string(proc).append(name.substr(name.rfind('/'))).c_str(), mode);
}

// std::ifstream calls this on Debian 13.
extern "C" FILE* fopen(const char* path, const char* mode) { return fopen64(path, mode); }

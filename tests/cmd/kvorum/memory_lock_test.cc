#include "cmd/kvorum/memory_lock.h"

#include <gtest/gtest.h>
#include <linux/capability.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>

namespace kvorum {
namespace {

void DropCapabilities() {
  __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {};
  if (syscall(SYS_capset, &header, none) != 0) std::abort();
}

// Returns a field of /proc/self/status, or "" if it is missing.
std::string OfThisProcess(const std::string& name) {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with(name + ":")) return line.substr(name.size() + 1);
  }
  return "";
}

long LockedKilobytes() { return std::atol(OfThisProcess("VmLck").c_str()); }

bool MayLockAnything() {
  rlimit limit = {};
  getrlimit(RLIMIT_MEMLOCK, &limit);
  const uint64_t capabilities = std::strtoull(OfThisProcess("CapEff").c_str(), nullptr, 16);
  return limit.rlim_max == RLIM_INFINITY || (capabilities >> CAP_IPC_LOCK & 1) != 0;
}

// Each of these runs in its own process, so that memory locks and limits do not affect other tests.
[[noreturn]] void LockUnderALimit() {
  const rlimit limit = {.rlim_cur = 1 << 20, .rlim_max = 1 << 20};
  setrlimit(RLIMIT_MEMLOCK, &limit);
  DropCapabilities();
  const Status status = LockMemory();
  std::fprintf(stderr, "%s", std::string(status.message()).c_str());
  std::exit(status.ok() ? 0 : 3);
}

[[noreturn]] void LockAndUse() {
  if (!LockMemory().ok()) std::exit(3);
  const long before = LockedKilobytes();
  const std::string used(64 << 20, 'x');
  std::exit(before > 0 && LockedKilobytes() >= before + (64 << 10) && used.back() == 'x' ? 0 : 4);
}

TEST(MemoryLockTest, IsRefusedUnderALimit) {
  EXPECT_EXIT(LockUnderALimit(), ::testing::ExitedWithCode(3), "LimitMEMLOCK=infinity");
}

TEST(MemoryLockTest, AlsoLocksFutureAllocations) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "the sanitizers turn mlockall into nothing";
#endif
  if (!MayLockAnything()) GTEST_SKIP() << "locked memory is limited here";
  EXPECT_EXIT(LockAndUse(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace kvorum

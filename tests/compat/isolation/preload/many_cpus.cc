// An LD_PRELOAD library that makes std::thread::hardware_concurrency() report 64 CPUs, so that a
// server sizes its thread pools as it would on a large host.

#include <sys/sysinfo.h>

extern "C" int get_nprocs() noexcept { return 64; }

// Fuzzes the configuration file parser.
#include <sys/mman.h>
#include <unistd.h>

#include <string>

#include "base/check.h"
#include "cmd/kvorum/flags/flags.h"
#include "tests/fuzz/target.h"

namespace kvorum::flags::config_file_fuzz {

KVORUM_FUZZ(config_file, bytes) {
  const int file = memfd_create("etcd.conf.yml", 0);  // Avoids disk I/O.
  CHECK(file >= 0 && write(file, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
  const std::string path = "/proc/self/fd/" + std::to_string(file);
  const Outcome outcome = ParseFlags({"kvorum", "--config-file=" + path}, {});
  CHECK(outcome.config.has_value() || outcome.exit_code != 0);
  close(file);
}

}  // namespace kvorum::flags::config_file_fuzz

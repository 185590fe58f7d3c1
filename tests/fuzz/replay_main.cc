// Replays a corpus without libFuzzer, as a regression test:
//
//   fuzz_replay TARGET DIRECTORY...
//
// Passes each file in the directories to the target, once unchanged and once with each of its first
// bytes mutated.
#include <iostream>
#include <map>
#include <string>

#include "base/check.h"
#include "base/files/env.h"
#include "tests/fuzz/target.h"

namespace kvorum {
namespace replayer {
namespace {

constexpr size_t kChangedBytesMax = 256;

std::map<std::string, FuzzTarget>& Targets() {
  static auto* const targets = new std::map<std::string, FuzzTarget>;
  return *targets;
}

// Returns the number of files.
size_t Replay(FuzzTarget target, const std::string& directory) {
  const auto names = PosixEnv().List(directory);
  CHECK_OK(names.status());
  for (const std::string& name : *names) {
    auto input = PosixEnv().ReadFile(JoinPath(directory, name));
    CHECK_OK(input.status());
    std::cout << name << "\n" << std::flush;  // A failure aborts the process.
    target(*input);
    for (size_t i = 0; i < input->size() && i < kChangedBytesMax; ++i) {
      (*input)[i] ^= 0x55;
      target(*input);
      (*input)[i] ^= 0x55;
    }
  }
  return names->size();
}

}  // namespace
}  // namespace replayer

bool RegisterFuzzTarget(const char* name, FuzzTarget target) {
  CHECK(replayer::Targets().emplace(name, target).second) << "two targets are named " << name;
  return true;
}

}  // namespace kvorum

int main(int argc, char** argv) {
  const auto& targets = kvorum::replayer::Targets();
  if (argc < 3 || !targets.contains(argv[1])) {
    std::cerr << "usage: fuzz_replay TARGET DIRECTORY...\nThe targets are:";
    for (const auto& [name, target] : targets) std::cerr << " " << name;
    std::cerr << "\n";
    return 2;
  }
  size_t inputs = 0;
  for (int i = 2; i < argc; ++i) inputs += kvorum::replayer::Replay(targets.at(argv[1]), argv[i]);
  return inputs > 0 ? 0 : 1;
}

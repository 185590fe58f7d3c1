#include "tests/e2e/halting_disk.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace kvorum::e2e {
namespace {

constexpr char kHalted[] = "halted before ";

}  // namespace

HaltingDisk::HaltingDisk(std::string file, std::string where, std::string from, int limit)
    : file_(std::move(file)),
      where_(std::move(where)),
      from_(std::move(from)),
      draws_{{.kinds = "any", .limit = limit}, {.kinds = "names", .limit = limit}} {}

std::vector<std::string> HaltingDisk::env() const {
  return {std::string("LD_PRELOAD=") + HALTING_LIBRARY, "HALTING_DISK_FILE=" + file_};
}

void HaltingDisk::Arm(std::mt19937_64* random) {
  ++arms_;
  std::filesystem::remove(file_ + ".count");
  last().number = 1 + static_cast<int>((*random)() % static_cast<uint64_t>(last().limit));
  // Renames the file into place, so that the process never reads a partial file.
  std::ofstream(file_ + ".new") << last().number << " " << last().kinds << " " << from_ << " "
                                << where_ << "\n";
  std::filesystem::rename(file_ + ".new", file_);
}

void HaltingDisk::Disarm() { std::filesystem::remove(file_); }

std::optional<std::string> HaltingDisk::HaltedAt(Process& process) {
  const std::string output = process.output();
  const size_t at = output.rfind(kHalted);
  if (at == std::string::npos) return std::nullopt;
  const size_t begin = at + sizeof(kHalted) - 1;
  return output.substr(begin, output.find('\n', at) - begin);
}

// A step that was not reached reveals the number of steps. The next run may have more.
void HaltingDisk::Learn(bool reached) {
  Draw& draw = last();
  if (reached) {
    draw.limit += 1 + draw.limit / 64;
  } else {
    draw.limit = 1;
    std::ifstream(file_ + ".count") >> draw.limit;
    draw.limit = std::max(1, draw.limit);
  }
}

std::optional<std::string> HaltingDisk::Await(Process& process, const std::string& end) {
  process.WaitForAnyOutput({kHalted, end}, std::chrono::minutes(2));
  std::optional<std::string> halted = HaltedAt(process);
  Disarm();
  Learn(halted.has_value());
  return halted;
}

}  // namespace kvorum::e2e

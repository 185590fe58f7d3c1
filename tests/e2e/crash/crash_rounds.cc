#include "tests/e2e/crash/crash_rounds.h"

#include <cstdlib>
#include <fstream>
#include <iostream>
#include <thread>

namespace kvorum::e2e {

namespace fs = std::filesystem;

std::mt19937_64 SeededRandom() {
  uint64_t seed = std::random_device()();
  if (const char* given = std::getenv("KVORUM_SEED")) seed = std::strtoull(given, nullptr, 10);
  std::cout << "KVORUM_SEED=" << seed << std::endl;
  return std::mt19937_64(seed);
}

std::string RandomBytes(std::mt19937_64* random, size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>((*random)());
  return bytes;
}

bool Comes(const std::function<bool()>& condition, std::chrono::seconds timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

uint64_t BytesBelow(const fs::path& path, const std::string& extension) {
  uint64_t bytes = 0;
  std::error_code ignored;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(path)) {
    if (!extension.empty() && entry.path().extension() != extension) continue;
    if (!entry.is_regular_file(ignored)) continue;
    const uint64_t size = entry.file_size(ignored);
    if (!ignored) bytes += size;
  }
  return bytes;
}

std::vector<std::string> Leftovers(const std::string& data_dir) {
  std::vector<std::string> found;
  const fs::path member = fs::path(data_dir) / "member";
  std::string current;
  std::ifstream(member / "STORE") >> current;
  for (const fs::directory_entry& entry : fs::directory_iterator(member)) {
    const std::string name = entry.path().filename();
    const bool permanent =
        name == "STORE" || name == "LOCK" || name == "DIRECTORY-IDS" || name == "GENERATION";
    if (!permanent && name != "wal" && name != "snap" && name != current) found.push_back(name);
  }
  for (const fs::directory_entry& entry : fs::directory_iterator(member / "snap")) {
    const std::string name = entry.path().filename();
    if (!name.ends_with(".snap")) found.push_back("snap/" + name);
  }
  for (const fs::directory_entry& entry : fs::directory_iterator(data_dir)) {
    const std::string name = entry.path().filename();
    if (name != "member") found.push_back("../" + name);
  }
  return found;
}

}  // namespace kvorum::e2e

#include "base/metrics/process_metrics.h"

#include <absl/strings/numbers.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/metrics/jemalloc.h"

namespace kvorum::metrics {
namespace {

// Fields of the stat file of a process or thread. The field numbers are those of proc(5).
struct Stat {
  std::string name;         // Field 2.
  double user_ticks = 0;    // Field 14.
  double system_ticks = 0;  // Field 15.
  double start_ticks = 0;   // Field 22, in ticks since boot.
  double virtual_bytes = 0;
  double resident_pages = 0;
};

std::string ReadFile(const std::string& path) {
  std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

std::optional<Stat> ReadStat(const std::string& path) {
  const std::string text = ReadFile(path);
  const size_t name_begin = text.find('(') + 1;
  const size_t name_end = text.rfind(')');  // The name may itself contain ')'.
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream fields(text.substr(name_end + 1));
  Stat stat{.name = text.substr(name_begin, name_end - name_begin)};
  std::string field;
  for (int number = 3; number <= 24 && fields >> field; ++number) {
    double* const wanted = number == 14   ? &stat.user_ticks
                           : number == 15 ? &stat.system_ticks
                           : number == 22 ? &stat.start_ticks
                           : number == 23 ? &stat.virtual_bytes
                           : number == 24 ? &stat.resident_pages
                                          : nullptr;
    if (wanted != nullptr && !absl::SimpleAtod(field, wanted)) return std::nullopt;
  }
  return stat;
}

// Returns the host's boot time in seconds since the Unix epoch.
double BootTime() {
  std::ifstream file("/proc/stat");
  std::string word;
  double seconds = 0;
  while (file >> word) {
    if (word == "btime") file >> seconds;
  }
  return seconds;
}

std::vector<std::string> NamesIn(const char* folder) {
  std::error_code error;
  std::vector<std::string> names;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    names.push_back(at->path().filename().string());
  }
  return names;
}

double SoftLimit(__rlimit_resource resource) {
  rlimit limit = {};
  getrlimit(resource, &limit);
  return static_cast<double>(limit.rlim_cur);
}

// Returns the value of `column` in the "IpExt:" table of /proc/self/net/netstat.
std::optional<double> IpTraffic(std::string_view column) {
  std::istringstream lines(ReadFile("/proc/self/net/netstat"));
  std::string names;
  std::string values;
  while (std::getline(lines, names) && std::getline(lines, values)) {
    if (!names.starts_with("IpExt:")) continue;
    std::istringstream name_words(names);
    std::istringstream value_words(values);
    std::string name;
    std::string value;
    while (name_words >> name && value_words >> value) {
      double number = 0;
      if (name == column && absl::SimpleAtod(value, &number)) return number;
    }
  }
  return std::nullopt;
}

void CollectStat(Samples* samples) {
  const std::optional<Stat> stat = ReadStat("/proc/self/stat");
  if (!stat) return;
  const auto ticks_per_second = static_cast<double>(sysconf(_SC_CLK_TCK));
  samples->AddCounter("process_cpu_seconds_total",
                      "Total user and system CPU time spent in seconds.",
                      (stat->user_ticks + stat->system_ticks) / ticks_per_second);
  samples->AddGauge("process_virtual_memory_bytes", "Virtual memory size in bytes.",
                    stat->virtual_bytes);
  samples->AddGauge("process_resident_memory_bytes", "Resident memory size in bytes.",
                    stat->resident_pages * static_cast<double>(sysconf(_SC_PAGESIZE)));
  samples->AddGauge("process_start_time_seconds",
                    "Start time of the process since unix epoch in seconds.",
                    stat->start_ticks / ticks_per_second + BootTime());
}

// Sums CPU time by thread name. The sums never decrease, because exited threads remain included.
class ThreadTimes {
 public:
  void Collect(Samples* samples) {
    const std::lock_guard lock(mutex_);
    std::map<Thread, double> now;
    for (const std::string& id : NamesIn("/proc/self/task")) {
      const std::optional<Stat> stat = ReadStat("/proc/self/task/" + id + "/stat");
      if (!stat) continue;
      const Thread thread = {id, stat->start_ticks};
      const auto before = ticks_.find(thread);
      const double ticks = stat->user_ticks + stat->system_ticks;
      totals_[stat->name] += ticks - (before == ticks_.end() ? 0 : before->second);
      now[thread] = ticks;
    }
    ticks_ = std::move(now);
    const auto ticks_per_second = static_cast<double>(sysconf(_SC_CLK_TCK));
    for (const auto& [name, ticks] : totals_) {
      samples->AddCounter(
          "kvorum_thread_cpu_seconds_total",
          "Total CPU time in seconds, by thread name. The name identifies the thread's role.",
          ticks / ticks_per_second, {{"thread", name}});
    }
  }

 private:
  // The ID, which can be reused, and the start time.
  using Thread = std::pair<std::string, double>;

  std::mutex mutex_;
  std::map<Thread, double> ticks_;        // Each thread's CPU time at the last scrape.
  std::map<std::string, double> totals_;  // Totals by thread name.
};

void CollectAllocator(Samples* samples) {
  if (mallctl == nullptr) return;
  uint64_t epoch = 1;  // Writing any value refreshes jemalloc's statistics.
  size_t size = sizeof(epoch);
  mallctl("epoch", &epoch, &size, &epoch, size);
  size_t bytes = 0;
  size = sizeof(bytes);
  if (mallctl("stats.allocated", &bytes, &size, nullptr, 0) != 0) return;
  samples->AddGauge("kvorum_memory_allocated_bytes",
                    "Bytes of memory allocated by the server. Most resident memory beyond this is "
                    "free memory that the allocator retains.",
                    static_cast<double>(bytes));
}

}  // namespace

void CollectProcess(Samples* samples) {
  static ThreadTimes& thread_times = *new ThreadTimes;
  CollectStat(samples);
  thread_times.Collect(samples);
  CollectAllocator(samples);
  const auto open = static_cast<double>(NamesIn("/proc/self/fd").size());
  const double limit = SoftLimit(RLIMIT_NOFILE);
  samples->AddGauge("process_open_fds", "Number of open file descriptors.", open);
  samples->AddGauge("process_max_fds", "Maximum number of open file descriptors.", limit);
  samples->AddGauge("os_fd_used", "The number of used file descriptors.", open);
  samples->AddGauge("os_fd_limit", "The file descriptor limit.", limit);
  samples->AddGauge("process_virtual_memory_max_bytes",
                    "Maximum amount of virtual memory available in bytes.", SoftLimit(RLIMIT_AS));
  if (const auto received = IpTraffic("InOctets")) {
    samples->AddCounter("process_network_receive_bytes_total",
                        "Number of bytes received by the process over the network.", *received);
  }
  if (const auto sent = IpTraffic("OutOctets")) {
    samples->AddCounter("process_network_transmit_bytes_total",
                        "Number of bytes sent by the process over the network.", *sent);
  }
}

}  // namespace kvorum::metrics

#include "tests/tidy/rules.h"

#include <algorithm>
#include <cctype>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace kvorum::tidy {
namespace {

constexpr size_t kColumnsMax = 100;
constexpr size_t kContractLinesMin = 10;

struct Include {
  std::string_view path;
  size_t line;
};

bool EndsWith(std::string_view s, std::string_view end) { return s.ends_with(end); }

bool IsUnder(std::string_view path, std::string_view folder) {
  return path.starts_with(folder) && path.size() > folder.size() && path[folder.size()] == '/';
}

bool IsAnyOf(std::string_view s, const std::vector<std::string_view>& all) {
  return std::find(all.begin(), all.end(), s) != all.end();
}

bool IsCpp(const SourceFile& f) { return EndsWith(f.path, ".cc") || EndsWith(f.path, ".h"); }

bool IsTest(const SourceFile& f) { return IsUnder(f.path, "tests"); }

std::string_view Folder(std::string_view path) {
  const size_t slash = path.rfind('/');
  return slash == std::string_view::npos ? std::string_view() : path.substr(0, slash);
}

std::string_view FileName(std::string_view path) { return path.substr(path.rfind('/') + 1); }

std::string_view TrimLeft(std::string_view s) {
  while (!s.empty() && std::isspace(static_cast<unsigned char>(s.front()))) s.remove_prefix(1);
  return s;
}

std::vector<Include> Includes(const SourceFile& f) {
  std::vector<Include> all;
  size_t number = 0;
  for (std::string_view line : Lines(f.text)) {
    ++number;
    line = TrimLeft(line);
    if (!line.starts_with('#')) continue;
    line = TrimLeft(line.substr(1));
    if (!line.starts_with("include")) continue;
    line = TrimLeft(line.substr(std::string_view("include").size()));
    if (line.empty() || (line.front() != '"' && line.front() != '<')) continue;
    const size_t end = line.find(line.front() == '"' ? '"' : '>', 1);
    if (end != std::string_view::npos) all.push_back({line.substr(1, end - 1), number});
  }
  return all;
}

// Maps each folder to the other folders whose headers it may include.
const std::map<std::string_view, std::vector<std::string_view>>& AllowedFolders() {
  static const std::map<std::string_view, std::vector<std::string_view>> allowed = {
      {"base", {}},
      {"proto", {}},
      {"raft", {"base", "proto"}},
      {"wal", {"base", "proto"}},
      {"mvcc", {"base", "proto"}},
      {"net", {"base", "proto"}},
      {"server", {"base", "proto", "raft", "wal", "mvcc", "net"}},
      {"api", {"base", "proto", "raft", "wal", "mvcc", "net", "server"}},
      {"features", {"base", "proto", "raft", "wal", "mvcc", "net", "server", "api"}},
      {"cmd/cli", {"base", "proto"}},
      {"cmd/kvorum", {"base", "proto", "wal", "mvcc", "net", "server", "api", "features"}},
      {"cmd/kvorumctl",
       {"base", "proto", "mvcc", "net", "features/console", "features/health", "cmd/cli"}},
      {"cmd/kvorumutl",
       {"base", "proto", "wal", "mvcc", "net", "server", "features/backup", "cmd/cli"}},
  };
  return allowed;
}

// Returns the key of AllowedFolders that contains `path`, or "".
std::string_view LayerOf(std::string_view path) {
  for (const auto& [layer, lower] : AllowedFolders()) {
    if (IsUnder(path, layer)) return layer;
  }
  return {};
}

// Returns "features/x" for a file of that feature, or "".
std::string_view FeatureOf(std::string_view path) {
  constexpr std::string_view kRoot = "features/";
  return path.starts_with(kRoot) ? path.substr(0, path.find('/', kRoot.size()))
                                 : std::string_view();
}

// Features know each other only in these cases. cmd/kvorum/features.cc connects the others.
bool FeatureMayInclude(std::string_view feature, std::string_view path) {
  return FeatureOf(path).empty() || FeatureOf(path) == feature ||
         (feature == "features/console" && FeatureOf(path) == "features/health") ||
         (feature == "features/recovery" &&
          IsAnyOf(FeatureOf(path), {"features/backup", "features/join"})) ||
         (feature == "features/usage" && path == "features/prefix_quota/options.h");
}

// Lists the subfolders of each folder that has any, lowest first. A subfolder that has its own list
// counts as one folder in the list of its parent.
const std::map<std::string_view, std::vector<std::string_view>>& SubfolderOrders() {
  static const std::map<std::string_view, std::vector<std::string_view>> orders = {
      {"base", {"", "go", "files", "net", "metrics", "threads", "log", "failpoint"}},
      {"raft", {"quorum", "tracker", "confchange", ""}},
      {"wal", {"", "snap"}},
      {"mvcc", {"", "backend", "boltfile", "index", "usage", "store", "watch"}},
      {"mvcc/backend", {"", "files", "history", "directory", "engine"}},
      {"net",
       {"tls", "tls/files", "tls/x509", "tls/verify", "tls/session", "tls/inspect", "protojson",
        "http", "dial"}},
      {"net/http", {"", "client"}},
      {"server", {"",          "extension", "wait",       "membership", "lease",    "alarm",
                  "auth",      "peer",      "datadir",    "state",      "apply",    "takeover",
                  "bootstrap", "discovery", "stages",     "space",      "health",   "snapshot",
                  "calls",     "jobs",      "compaction", "corruption", "versions", "etcdserver"}},
      {"server/peer", {"", "codec", "link", "messages", "snapshots", "requests", "transport"}},
      {"api",
       {"", "async", "wire", "listener", "transport", "tracing", "rpc", "services", "http",
        "http/gateway", "main"}},
      {"features/backup", {"store", "s3", "format", "catalog", "", "restore", "upload"}},
      {"features/join", {"", "protocol", "newcomer", "service"}},
      {"cmd/kvorum", {"flags", ""}},
      {"cmd/kvorum/flags", {"syntax", ""}},
      {"cmd/kvorumctl",
       {"client", "restore", "status", "history", "top", "console", "bug_report", "commands", ""}},
      {"cmd/kvorumutl", {"database", "commands", ""}},
  };
  return orders;
}

// Returns the folder of `path` relative to `root`, which must contain it.
std::string_view SubfolderOf(std::string_view path, std::string_view root) {
  for (const auto& [inner, order] : SubfolderOrders()) {
    if (IsUnder(inner, root) && IsUnder(path, inner)) return inner.substr(root.size() + 1);
  }
  return Folder(path.substr(root.size() + 1));
}

// A library and the paths that may use it. A folder ends in '/', and any other path is a file name
// prefix.
struct LibraryBoundary {
  std::string_view library;
  std::vector<std::string_view> include_prefixes;
  std::vector<std::string_view> places;
};

const std::vector<LibraryBoundary>& LibraryBoundaries() {
  static const std::vector<LibraryBoundary> boundaries = {
      {"RocksDB", {"rocksdb/"}, {"mvcc/backend/"}},
      {"spdlog", {"spdlog/", "base/log/log_sink.h"}, {"base/log"}},
      {"Beast", {"boost/beast"}, {"net/http/"}},
      {"gRPC",
       {"grpc/", "grpcpp/", "grpc++/"},
       {"api/", "cmd/kvorumctl/client/", "features/relay/", "net/dial/", "server/discovery/"}},
      {"OpenSSL",
       {"openssl/", "boost/asio/ssl"},
       {"net/tls/", "server/auth/", "base/constant_time.h", "base/sha",
        "features/backup/s3/signature", "features/backup/format/cipher"}},
      {"expat", {"expat"}, {"features/backup/s3/xml"}},
      {"zstd", {"zstd"}, {"features/backup/format/"}},
      // These headers declare OpenSSL's types.
      {"OpenSSL",
       {"net/tls/x509/certificate.h", "net/tls/x509/chain.h", "net/tls/session/key_usage.h",
        "net/tls/x509/signature.h", "net/tls/files/system_cas.h", "net/tls/session/client_hello.h",
        "net/tls/session/material.h", "net/tls/x509/names.h", "net/tls/files/pem.h",
        "net/tls/session/session_impl.h", "net/tls/session/reloader.h",
        "net/tls/session/socket_bio.h", "net/tls/session/open_sessions.h"},
       {"net/tls/"}},
      {"OpenSSL", {"net/tls/openssl_ptr.h"}, {"net/tls/", "server/auth/"}},
      {"nghttp2", {"nghttp2/"}, {"api/http/", "api/transport/"}},
      {"prometheus-cpp", {"prometheus/"}, {"base/metrics"}},
      {"c-ares", {"ares"}, {"net/dial/srv_lookup.cc", "net/tls/verify/reverse_lookup.cc"}},
      {"libyaml", {"yaml.h"}, {"cmd/kvorum/flags/syntax/yaml"}},
      {"libprofiler", {"gperftools/"}, {"api/http/cpu_profile"}},
  };
  return boundaries;
}

// Returns the width of a line in columns. UTF-8 continuation bytes do not count.
size_t Columns(std::string_view line) {
  return static_cast<size_t>(std::count_if(line.begin(), line.end(), [](char c) {
    return (static_cast<unsigned char>(c) & 0xC0) != 0x80;
  }));
}

// Returns true if code[at] starts a call of `name` as a free or std:: function, not as a member.
bool IsFreeCall(std::string_view code, size_t at, std::string_view name) {
  if (!IsWordAt(code, at, name)) return false;
  const std::string_view after = TrimLeft(code.substr(at + name.size()));
  if (!after.starts_with('(')) return false;
  const std::string_view before = code.substr(0, at);
  if (before.ends_with('.') || before.ends_with("->")) return false;
  if (before.ends_with("::")) {
    return before.ends_with("std::") || before.size() == 2 ||
           !IsIdentifierChar(before[before.size() - 3]);
  }
  // "Duration time(...)" is a declaration. A call follows an operator or a statement keyword.
  size_t i = before.size();
  while (i > 0 && std::isspace(static_cast<unsigned char>(before[i - 1]))) --i;
  if (i == 0 || !IsIdentifierChar(before[i - 1])) return i == 0 || before[i - 1] != '>';
  return before.substr(0, i).ends_with("return");
}

void FindCalls(const SourceFile& f, std::string_view code, std::string_view name,
               std::string_view why, Findings* out) {
  for (size_t at : FindWord(code, name)) {
    if (IsFreeCall(code, at, name)) {
      out->push_back({f.path, LineOf(code, at), std::string(name) + "(): " + std::string(why)});
    }
  }
}

void FindWords(const SourceFile& f, std::string_view code, std::string_view word,
               std::string_view why, Findings* out) {
  for (size_t at : FindWord(code, word)) {
    out->push_back({f.path, LineOf(code, at), std::string(word) + ": " + std::string(why)});
  }
}

// Returns true if the method call whose name starts at code[at] is a statement of its own.
bool IsCallStatement(std::string_view code, size_t at) {
  int depth = 0;
  // Skips the object, such as "a.b(c)->".
  for (; at > 0; --at) {
    const char c = code[at - 1];
    if (c == ')') ++depth;
    if (c == '(' && --depth < 0) return false;  // an argument or a condition
    const bool in_object =
        IsIdentifierChar(c) || std::string_view("(.->:[]").find(c) != std::string_view::npos;
    if (depth == 0 && !in_object) break;
  }
  while (at > 0 && std::isspace(static_cast<unsigned char>(code[at - 1]))) --at;
  return at == 0 || std::string_view(";{})").find(code[at - 1]) != std::string_view::npos ||
         code.substr(0, at).ends_with("else");
}

using ListsByFolder = std::map<std::string, const SourceFile*, std::less<>>;

// Returns true if the CMakeLists.txt of a sibling folder lists the file as "../folder/file".
bool IsNamedBeside(const ListsByFolder& lists, std::string_view path) {
  const std::string_view above = Folder(Folder(path));
  if (above.empty()) return false;
  const std::string name = "../" + std::string(path.substr(above.size() + 1));
  return std::any_of(lists.begin(), lists.end(), [&](const auto& list) {
    return Folder(list.first) == above && !FindWord(list.second->text, name).empty();
  });
}

}  // namespace

Findings CheckLayers(const SourceFile& file) {
  Findings found;
  const std::string_view layer = LayerOf(file.path);
  if (!IsCpp(file) || layer.empty()) return found;
  const std::vector<std::string_view>& lower = AllowedFolders().at(layer);
  for (const Include& include : Includes(file)) {
    const std::string_view target = LayerOf(include.path);
    const bool is_lower = std::any_of(lower.begin(), lower.end(),
                                      [&](auto folder) { return IsUnder(include.path, folder); });
    if (IsUnder(include.path, "tests")) {
      found.push_back({file.path, include.line, "includes a test"});
    } else if (!target.empty() && target != layer && !is_lower) {
      found.push_back({file.path, include.line,
                       std::string(layer) + "/ may not see " + std::string(include.path)});
    } else if (layer == "features" && !FeatureMayInclude(FeatureOf(file.path), include.path)) {
      found.push_back(
          {file.path, include.line, "includes another feature: " + std::string(include.path)});
    }
  }
  return found;
}

Findings CheckSubfolderOrder(const SourceFile& file) {
  Findings found;
  for (const auto& [root, order] : SubfolderOrders()) {
    if (!IsCpp(file) || !IsUnder(file.path, root)) continue;
    const auto place = std::find(order.begin(), order.end(), SubfolderOf(file.path, root));
    if (place == order.end()) {
      return {{file.path, 0, "add this folder to SubfolderOrders() in tests/tidy/rules.cc"}};
    }
    for (const Include& include : Includes(file)) {
      if (IsUnder(include.path, root) &&
          std::find(place + 1, order.end(), SubfolderOf(include.path, root)) != order.end()) {
        found.push_back(
            {file.path, include.line,
             std::string(Folder(file.path)) + "/ may not include " + std::string(include.path)});
      }
    }
  }
  return found;
}

Findings CheckCoreNamesNoFeature(const SourceFile& file) {
  // These hold the names of the conditions, two error texts and a key of the peer protocol.
  static const std::vector<std::string_view> exempt = {
      "api/wire/errors.cc", "server/conditions.cc", "server/conditions.h", "server/error_text.cc",
      "server/peer/handler.h"};
  // "backup", "usage", "activity" and "health" alone have other meanings in the member.
  static const std::vector<std::string_view> names = {
      "activityrecorder", "activitysample", "audit",        "autojoin",
      "automaintenance",  "backup::",       "backupurl",    "console",
      "continuousbackup", "diagnos",        "features/",    "join::",
      "joinport",         "leaderpriority", "leadership::", "leasekeysservice",
      "measureusage",     "prefixquota",    "relay",        "traffic::",
      "trafficservice",   "usageservice"};
  Findings found;
  if (!IsUnder(file.path, "server") && !IsUnder(file.path, "api")) return found;
  if (IsAnyOf(file.path, exempt)) return found;
  size_t number = 0;
  for (const std::string_view line : Lines(file.text)) {
    ++number;
    std::string folded;  // Lower case, and without separators.
    for (const char c : line) {
      if (c == ' ' || c == '_' || c == '-') continue;
      folded += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    }
    for (const std::string_view name : names) {
      if (folded.find(name) == std::string::npos) continue;
      found.push_back({file.path, number, "names a feature: " + std::string(name)});
    }
  }
  return found;
}

Findings CheckLibraryBoundaries(const SourceFile& file) {
  Findings found;
  if (!IsCpp(file) || IsTest(file)) return found;
  for (const Include& include : Includes(file)) {
    for (const LibraryBoundary& boundary : LibraryBoundaries()) {
      const bool stub = boundary.library == "gRPC" && EndsWith(include.path, ".grpc.pb.h");
      const bool named =
          stub || std::any_of(boundary.include_prefixes.begin(), boundary.include_prefixes.end(),
                              [&](auto p) { return include.path.starts_with(p); });
      const bool at_home = std::any_of(boundary.places.begin(), boundary.places.end(),
                                       [&](auto p) { return file.path.starts_with(p); });
      if (named && !at_home) {
        found.push_back({file.path, include.line,
                         std::string(boundary.library) +
                             " does not belong here: " + std::string(include.path)});
      }
    }
  }
  return found;
}

Findings CheckRaftIsPure(const SourceFile& file) {
  static const std::vector<std::string_view> headers = {"thread",
                                                        "mutex",
                                                        "shared_mutex",
                                                        "condition_variable",
                                                        "future",
                                                        "atomic",
                                                        "semaphore",
                                                        "barrier",
                                                        "latch",
                                                        "stop_token",
                                                        "coroutine",
                                                        "chrono",
                                                        "ctime",
                                                        "time.h",
                                                        "sys/time.h",
                                                        "random",
                                                        "fstream",
                                                        "filesystem",
                                                        "cstdio",
                                                        "stdio.h",
                                                        "unistd.h",
                                                        "fcntl.h",
                                                        "iostream",
                                                        "absl/synchronization/mutex.h",
                                                        "absl/time/clock.h",
                                                        "base/clock.h",
                                                        "base/files/env.h",
                                                        "base/threads/bounded_queue.h",
                                                        "base/log/log.h"};
  static const std::vector<std::string_view> calls = {
      "time",  "clock", "gettimeofday", "clock_gettime", "rand",      "srand",  "random",
      "fopen", "open",  "sleep",        "usleep",        "nanosleep", "printf", "getenv"};
  static const std::vector<std::string_view> words = {
      "thread_local", "system_clock", "steady_clock", "random_device", "mt19937", "this_thread",
      "jthread",      "ifstream",     "ofstream",     "cout",          "cerr"};
  constexpr std::string_view kWhy = "raft/ has no thread, clock, random source or file of its own";
  Findings found;
  if (!IsCpp(file) || !IsUnder(file.path, "raft")) return found;
  for (const Include& include : Includes(file)) {
    if (IsAnyOf(include.path, headers)) {
      found.push_back(
          {file.path, include.line, std::string(include.path) + ": " + std::string(kWhy)});
    }
  }
  const std::string code = CodeView(file.text);
  for (std::string_view name : calls) FindCalls(file, code, name, kWhy, &found);
  for (std::string_view word : words) FindWords(file, code, word, kWhy, &found);
  return found;
}

Findings CheckContract(const SourceFile& file) {
  static const std::vector<std::string_view> main_headers = {
      "raft/raft.h",         "wal/wal.h",           "mvcc/mvcc.h",
      "server/server.h",     "net/tls/tls.h",       "api/api.h",
      "cmd/kvorumutl/utl.h", "cmd/kvorumctl/ctl.h", "features/console/site.h"};
  if (!IsAnyOf(file.path, main_headers)) return {};
  size_t comment_lines = 0;
  for (std::string_view line : Lines(file.text)) {
    if (line.starts_with("#pragma once") || line.empty()) continue;
    if (!line.starts_with("//")) break;
    ++comment_lines;
  }
  if (comment_lines >= kContractLinesMin) return {};
  return {{file.path, 1,
           "opens with " + std::to_string(comment_lines) + " lines of contract, want at least " +
               std::to_string(kContractLinesMin)}};
}

Findings CheckPragmaOnce(const SourceFile& file) {
  if (!EndsWith(file.path, ".h")) return {};
  for (std::string_view line : Lines(file.text)) {
    if (line == "#pragma once") return {};
  }
  return {{file.path, 1, "no #pragma once"}};
}

Findings CheckLineLength(const SourceFile& file) {
  Findings found;
  size_t number = 0;
  if (EndsWith(file.path, ".go")) return found;  // gofmt formats Go files.
  for (std::string_view line : Lines(file.text)) {
    ++number;
    if (const size_t n = Columns(line); n > kColumnsMax) {
      found.push_back({file.path, number, std::to_string(n) + " columns"});
    }
  }
  return found;
}

Findings CheckNoTabs(const SourceFile& file) {
  Findings found;
  size_t number = 0;
  if (EndsWith(file.path, ".go")) return found;
  for (std::string_view line : Lines(file.text)) {
    ++number;
    if (line.find('\t') != std::string_view::npos) found.push_back({file.path, number, "tab"});
  }
  return found;
}

Findings CheckTodos(const SourceFile& file) {
  // The markers are split, so that this file passes its own rule.
  static const std::string todo = std::string("TO") + "DO";
  static const std::vector<std::string> other_marks = {std::string("FIX") + "ME",
                                                       std::string("XX") + "X"};
  Findings found;
  // CommentView does not parse CMake comments, so CMake files are scanned whole.
  const std::string comments =
      FileName(file.path) == "CMakeLists.txt" ? file.text : CommentView(file.text);
  for (size_t at : FindWord(comments, todo)) {
    std::string_view rest = std::string_view(comments).substr(at + todo.size());
    bool has_issue = rest.starts_with("(#");
    if (has_issue) {
      rest.remove_prefix(2);
      const size_t digits = std::min(rest.find_first_not_of("0123456789"), rest.size());
      has_issue = digits > 0 && rest.substr(digits).starts_with(")");
    }
    if (!has_issue) found.push_back({file.path, LineOf(comments, at), todo + " without (#issue)"});
  }
  for (const std::string& mark : other_marks) {
    for (size_t at : FindWord(comments, mark)) {
      // NOLINTNEXTLINE(performance-inefficient-string-concatenation)
      found.push_back({file.path, LineOf(comments, at), mark + ": write " + todo + "(#issue)"});
    }
  }
  return found;
}

Findings CheckNoWallClockTimeouts(const SourceFile& file) {
  struct Ban {
    std::string_view why;
    std::vector<std::string_view> words;
    std::vector<std::string_view> calls;  // of free functions
    std::vector<std::string_view> exempt_files;
  };
  static const std::vector<Ban> bans = {
      {.why = "waits on the wall clock; use base/threads/cond_var.h or base/threads/notification.h",
       .words = {"WaitWithTimeout",
                 "WaitWithDeadline",
                 "AwaitWithTimeout",
                 "AwaitWithDeadline",
                 "LockWhenWithTimeout",
                 "LockWhenWithDeadline",
                 "ReaderLockWhenWithTimeout",
                 "ReaderLockWhenWithDeadline",
                 "WriterLockWhenWithTimeout",
                 "WriterLockWhenWithDeadline",
                 "WaitForNotificationWithTimeout",
                 "WaitForNotificationWithDeadline",
                 "pthread_cond_timedwait",
                 "pthread_mutex_timedlock",
                 "pthread_rwlock_timedrdlock",
                 "pthread_rwlock_timedwrlock",
                 "pthread_timedjoin_np",
                 "sem_timedwait",
                 "cnd_timedwait",
                 "mtx_timedlock",
                 "gpr_cv_wait",
                 "gpr_event_wait",
                 "deadline_timer",
                 "system_timer",
                 "high_resolution_timer",
                 "NewGenericRateLimiter"},
       .calls = {},
       .exempt_files = {"base/threads/tsan_absl_mutex.cc"}},
      {.why = "gRPC's timers wait on the wall clock; use net/dial/rpc_timeout.h",
       .words = {"set_deadline", "WaitForConnected", "WaitForStateChange", "NotifyOnStateChange",
                 "grpc::Alarm"},
       .calls = {},
       .exempt_files = {"net/dial/rpc_timeout.h"}},
      {.why = "reads the wall clock; use Clock::Now(), or Clock::WallNow() for timestamps",
       .words = {"system_clock", "high_resolution_clock", "absl::Now", "GetCurrentTimeNanos",
                 "CLOCK_REALTIME", "CLOCK_REALTIME_COARSE", "CLOCK_TAI", "GPR_CLOCK_REALTIME",
                 "FUTEX_CLOCK_REALTIME"},
       .calls = {"time", "gettimeofday", "timespec_get"},
       // The clock itself, certificate validity, and the Date header of HTTP.
       .exempt_files = {"base/clock.h", "base/system_clock.cc", "net/tls/x509/chain.cc",
                        "net/tls/session/self_signed.cc", "net/http/message.cc"}},
  };
  Findings found;
  if (!IsCpp(file) || IsTest(file)) return found;
  const std::string with_includes = CodeView(file.text);
  std::string code;
  for (std::string_view line : Lines(with_includes)) {
    if (!line.starts_with("#include")) code += line;
    code += '\n';
  }
  for (const Ban& ban : bans) {
    if (IsAnyOf(file.path, ban.exempt_files)) continue;
    for (std::string_view word : ban.words) FindWords(file, code, word, ban.why, &found);
    for (std::string_view name : ban.calls) FindCalls(file, code, name, ban.why, &found);
  }
  return found;
}

Findings CheckProtobufResults(const SourceFile& file) {
  Findings found;
  if (!IsCpp(file) || IsTest(file) || file.path == "base/serialize.h") return found;
  const std::string code = CodeView(file.text);
  for (std::string_view word : {"SerializeAsString", "SerializePartialAsString", "ParseFromArray",
                                "ParsePartialFromArray", "SerializeToArray"}) {
    FindWords(file, code, word, "mishandles 2 GiB or more; use base/serialize.h", &found);
  }
  for (std::string_view word :
       {"ParseFromString", "ParsePartialFromString", "MergeFromString", "ParseFromCodedStream",
        "MergeFromCodedStream", "ParseFromZeroCopyStream", "SerializeToString", "AppendToString",
        "SerializePartialToString", "SerializeToCodedStream", "SerializeToZeroCopyStream"}) {
    for (size_t at : FindWord(code, word)) {
      if (!IsCallStatement(code, at)) continue;
      found.push_back({file.path, LineOf(code, at), std::string(word) + ": its result is ignored"});
    }
  }
  return found;
}

Findings CheckNoSleepInTests(const SourceFile& file) {
  constexpr std::string_view kWhy = "a test waits for a condition";
  Findings found;
  if (!IsTest(file)) return found;
  const std::string code = CodeView(file.text);
  if (EndsWith(file.path, ".go")) {
    for (size_t at = code.find("time.Sleep("); at != std::string::npos;
         at = code.find("time.Sleep(", at + 1)) {
      found.push_back({file.path, LineOf(code, at), "time.Sleep: " + std::string(kWhy)});
    }
    return found;
  }
  if (!IsCpp(file)) return found;
  for (std::string_view word : {"sleep_for", "sleep_until", "SleepFor"}) {
    FindWords(file, code, word, kWhy, &found);
  }
  for (std::string_view name : {"sleep", "usleep", "nanosleep", "clock_nanosleep"}) {
    FindCalls(file, code, name, kWhy, &found);
  }
  return found;
}

Findings CheckNamedByCMake(const std::vector<SourceFile>& files) {
  ListsByFolder lists;
  for (const SourceFile& f : files) {
    if (FileName(f.path) == "CMakeLists.txt") lists.emplace(Folder(f.path), &f);
  }
  Findings found;
  for (const SourceFile& f : files) {
    if (!EndsWith(f.path, ".cc") && !EndsWith(f.path, ".proto")) continue;
    std::string_view folder = Folder(f.path);
    for (bool named = false; !named; folder = Folder(folder)) {
      if (const auto list = lists.find(folder); list != lists.end()) {
        const size_t prefix = folder.empty() ? 0 : folder.size() + 1;
        std::string_view name = std::string_view(f.path).substr(prefix);
        // A name without its extension also counts, because proto/ lists its files that way.
        std::string_view stem = name.substr(0, name.rfind('.'));
        named = !FindWord(list->second->text, name).empty() ||
                (EndsWith(f.path, ".proto") && !FindWord(list->second->text, stem).empty());
      }
      if (!named && folder.empty()) {
        if (IsNamedBeside(lists, f.path)) break;
        found.push_back({f.path, 0, "no CMakeLists.txt names this file"});
        break;
      }
    }
  }
  return found;
}

Findings CheckHeadersAreIncluded(const std::vector<SourceFile>& files) {
  std::set<std::string_view> included;
  for (const SourceFile& f : files) {
    for (const Include& include : Includes(f)) {
      if (include.path != f.path) included.insert(include.path);
    }
  }
  Findings found;
  for (const SourceFile& f : files) {
    if (EndsWith(f.path, ".h") && !included.contains(f.path)) {
      found.push_back({f.path, 0, "nothing includes this header"});
    }
  }
  return found;
}

}  // namespace kvorum::tidy

// An LD_PRELOAD library that stops a process at a given disk operation (see
// tests/e2e/halting_disk.h). Once the file $HALTING_DISK_FILE exists, its four words select the
// operation:
//
//   <number> any|names <from> <where>
//
// Starting at the first modification of a path that matches <from>, the library counts
// modifications of paths that match <where>. With `names`, plain writes are not counted. Before the
// <number>th, the process prints the operation to standard error and stops. The file
// $HALTING_DISK_FILE.count holds the count so far.

#include <dlfcn.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <csignal>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <sstream>
#include <string>

namespace {

struct Order {
  int number = 0;
  int reached = 0;
  bool names_only = false;
  bool begun = false;
  std::string from;
  std::string where;
};

// Returns the real libc function with this name.
template <typename Function>
Function Real(const char* name) {
  return reinterpret_cast<Function>(dlsym(RTLD_NEXT, name));
}

std::string PathOf(int fd) {
  char path[4096];
  const std::string link = "/proc/self/fd/" + std::to_string(fd);
  const ssize_t length = readlink(link.c_str(), path, sizeof(path));
  return length <= 0 ? "" : std::string(path, static_cast<size_t>(length));
}

std::string PathAt(int dir, const char* name) {
  return dir == AT_FDCWD || name[0] == '/' ? name : PathOf(dir) + "/" + name;
}

// These two functions use raw system calls to bypass the wrappers below.
void WriteCount(int count) {
  static const long fd = syscall(SYS_openat, AT_FDCWD,
                                 (std::getenv("HALTING_DISK_FILE") + std::string(".count")).c_str(),
                                 O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
  const std::string text = std::to_string(count) + "\n";
  if (syscall(SYS_pwrite64, fd, text.data(), text.size(), 0) < 0) std::abort();
}

std::string ReadOrderFile(const char* file) {
  char text[8192];
  const long fd = syscall(SYS_openat, AT_FDCWD, file, O_RDONLY | O_CLOEXEC, 0);
  if (fd < 0) return "";
  const ssize_t length = read(static_cast<int>(fd), text, sizeof(text));
  close(static_cast<int>(fd));
  return length <= 0 ? "" : std::string(text, static_cast<size_t>(length));
}

bool ReadOrder(Order* order) {
  const char* const file = std::getenv("HALTING_DISK_FILE");
  if (file == nullptr) return false;
  std::istringstream words(ReadOrderFile(file));
  std::string kinds;
  if (!(words >> order->number >> kinds >> order->from >> order->where)) return false;
  order->names_only = kinds == "names";
  return true;
}

bool Like(const std::string& path, const std::string& pattern) {
  return fnmatch(pattern.c_str(), path.c_str(), 0) == 0;
}

// Counts an operation. Returns true if the process must stop before it.
bool Count(const std::string& path, bool is_write) {
  static std::mutex mutex;
  static bool ordered = false;
  static Order order;
  std::lock_guard lock(mutex);
  if (!ordered) ordered = ReadOrder(&order);
  if (!ordered || order.reached == order.number) return false;
  order.begun = order.begun || Like(path, order.from);
  if (!order.begun || !Like(path, order.where)) return false;
  if (is_write && order.names_only) return false;
  WriteCount(++order.reached);
  return order.reached == order.number;
}

enum class Kind { kNames, kWrite };

void Step(const char* what, const std::string& path, Kind kind = Kind::kNames) {
  // The disk probe writes for as long as a member is idle. If it counted, a member that finished
  // its work before the chosen operation would stop some seconds later.
  if (Like(path, "*/kvorum-probe.tmp*")) return;
  if (!Count(path, kind == Kind::kWrite)) return;
  const std::string line = std::string("halted before ") + what + " " + path + "\n";
  if (write(STDERR_FILENO, line.data(), line.size()) < 0) std::abort();
  raise(SIGSTOP);
}

}  // namespace

extern "C" {

int openat(int dir, const char* name, int flags, ...) {
  static const auto real = Real<int (*)(int, const char*, int, ...)>("openat");
  if ((flags & O_CREAT) == 0) return real(dir, name, flags);
  va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = va_arg(arguments, mode_t);
  va_end(arguments);
  Step("open", PathAt(dir, name));
  return real(dir, name, flags, mode);
}

int mkdirat(int dir, const char* name, mode_t mode) {
  static const auto real = Real<int (*)(int, const char*, mode_t)>("mkdirat");
  Step("mkdir", PathAt(dir, name));
  return real(dir, name, mode);
}

int renameat(int from_dir, const char* from, int to_dir, const char* to) {
  static const auto real = Real<int (*)(int, const char*, int, const char*)>("renameat");
  Step("rename", PathAt(to_dir, to));
  return real(from_dir, from, to_dir, to);
}

int unlinkat(int dir, const char* name, int flags) {
  static const auto real = Real<int (*)(int, const char*, int)>("unlinkat");
  Step((flags & AT_REMOVEDIR) != 0 ? "rmdir" : "unlink", PathAt(dir, name));
  return real(dir, name, flags);
}

int ftruncate(int fd, off_t size) {
  static const auto real = Real<int (*)(int, off_t)>("ftruncate");
  Step("ftruncate", PathOf(fd));
  return real(fd, size);
}

int fallocate(int fd, int mode, off_t offset, off_t length) {
  static const auto real = Real<int (*)(int, int, off_t, off_t)>("fallocate");
  Step("fallocate", PathOf(fd));
  return real(fd, mode, offset, length);
}

int fsync(int fd) {
  static const auto real = Real<int (*)(int)>("fsync");
  Step("fsync", PathOf(fd));
  return real(fd);
}

int fdatasync(int fd) {
  static const auto real = Real<int (*)(int)>("fdatasync");
  Step("fdatasync", PathOf(fd));
  return real(fd);
}

ssize_t pwrite(int fd, const void* bytes, size_t count, off_t offset) {
  static const auto real = Real<ssize_t (*)(int, const void*, size_t, off_t)>("pwrite");
  Step("pwrite", PathOf(fd), Kind::kWrite);
  return real(fd, bytes, count, offset);
}

ssize_t pwritev(int fd, const iovec* vector, int count, off_t offset) {
  static const auto real = Real<ssize_t (*)(int, const iovec*, int, off_t)>("pwritev");
  Step("pwritev", PathOf(fd), Kind::kWrite);
  return real(fd, vector, count, offset);
}

}  // extern "C"

#pragma once
// `CHECK(condition) << "details"` aborts the process if an internal invariant is violated. It is
// enabled in every build. Never use it for input from a client, a peer or the disk; return a Status
// for that.
//
// A failure writes one fatal line in zap's JSON format and a stack trace to stderr, and calls
// abort(). CHECK works on any thread, even before logging is configured.

#include <sstream>

namespace kvorum::check_internal {

class Failure {
 public:
  Failure(const char* file, int line, const char* condition);
  [[noreturn]] ~Failure();
  std::ostream& stream() { return stream_; }

 private:
  std::ostringstream stream_;
  const char* file_;
  int line_;
};

// Gives both branches of CHECK's conditional the type void. `&` has lower precedence than `<<`.
struct Voidify {
  void operator&(std::ostream&) {}
};

}  // namespace kvorum::check_internal

#define CHECK(condition)                            \
  __builtin_expect(static_cast<bool>(condition), 1) \
      ? (void)0                                     \
      : ::kvorum::check_internal::Voidify() &       \
            ::kvorum::check_internal::Failure(__FILE__, __LINE__, #condition).stream()

#define CHECK_EQ(a, b) CHECK((a) == (b)) << "[" << (a) << " vs. " << (b) << "] "
#define CHECK_NE(a, b) CHECK((a) != (b)) << "[" << (a) << " vs. " << (b) << "] "
#define CHECK_LE(a, b) CHECK((a) <= (b)) << "[" << (a) << " vs. " << (b) << "] "
#define CHECK_LT(a, b) CHECK((a) < (b)) << "[" << (a) << " vs. " << (b) << "] "
#define CHECK_GE(a, b) CHECK((a) >= (b)) << "[" << (a) << " vs. " << (b) << "] "
#define CHECK_GT(a, b) CHECK((a) > (b)) << "[" << (a) << " vs. " << (b) << "] "
// Aborts unless `expr`, a Status, is OK.
#define CHECK_OK(expr)                                           \
  do {                                                           \
    const ::absl::Status& kvorum_check_ok_ = (expr);             \
    CHECK(kvorum_check_ok_.ok()) << kvorum_check_ok_.ToString(); \
  } while (false)

#include "server/fatal.h"

#include <unistd.h>

#include <cstdlib>
#include <utility>

namespace kvorum::server {
namespace {

std::function<void(std::string_view)>& TestHandler() {
  static auto* const handler = new std::function<void(std::string_view)>;
  return *handler;
}

std::function<bool()>& MustStayUp() {
  static auto* const predicate = new std::function<bool()>;
  return *predicate;
}

}  // namespace

void SetMustStayUp(std::function<bool()> must_stay_up) { MustStayUp() = std::move(must_stay_up); }

void SetFatalHandlerForTest(std::function<void(std::string_view msg)> handler) {
  TestHandler() = std::move(handler);
}

void Fatal(std::string_view msg, log::Fields fields, std::source_location where) {
  if (MustStayUp() && MustStayUp()()) {
    log::Write(log::Level::kError, msg, fields, where);
    for (;;) pause();
  }
  log::Write(log::Level::kFatal, msg, fields, where);
  if (TestHandler()) TestHandler()(msg);
  std::_Exit(EXIT_FAILURE);
}

}  // namespace kvorum::server

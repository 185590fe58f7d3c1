#pragma once
// Carries a command of kvorumutl to the server that runs in a data directory. The server executes
// it, because it has the settings and the TLS keys, and owns the files. The tool prints the
// server's text, and passes on the operator's answers.
//
// The tool listens on a Unix socket in member/, and deletes it once the server has connected. A
// request therefore needs write access to that directory, and cannot arrive over the network. It is
// never stored: a socket that was left behind or copied has no listener.
//
// A tool that is interrupted or has exited cancels its request, until the server commits it. The
// commit is a packet, which the kernel refuses once the tool has shut its socket down. Both ends
// therefore agree on the outcome, and the tool need not wait for a busy server.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::server {

struct LocalCommand {
  std::string name;
  std::map<std::string, std::string> flags = {};  // By name, without dashes.

  // These return an empty string or 0 for a missing flag.
  std::string Text(const std::string& flag) const;
  uint64_t Number(const std::string& flag) const;
};

// The server's end. Any thread may use it, but only one at a time, except for state().
class LocalRequest {
 public:
  enum class State { kOpen, kCancelled, kCommitted };

  virtual ~LocalRequest() = default;
  virtual const LocalCommand& command() const = 0;
  // Prints a line. It never blocks, and does nothing if the tool has exited.
  virtual void Say(std::string_view line) = 0;
  // Blocks until the operator agrees. Fails if they decline, the tool exits or the listener stops.
  virtual Status Confirm(std::string_view question) = 0;
  virtual State state() const = 0;
  // Passes the point of no return, and tells the operator. Fails if the request is cancelled.
  virtual Status Commit() = 0;
  // Ends the tool. If the request is destroyed first, the tool reports an unknown outcome.
  virtual void Finish(const Status& result) = 0;
};

// Returns the error with which a cancelled request ends.
Status RequestCancelled();

// Looks for a request once a second. The process must hold the lock of the directory.
class LocalRequestListener {
 public:
  // Runs on the listener's thread, for one request at a time. It may block, and keep the request.
  using Handler = std::function<void(const std::shared_ptr<LocalRequest>&)>;

  LocalRequestListener(std::string member_dir, Handler handler);
  ~LocalRequestListener();  // Cancels the request of a running handler, and waits for it.

 private:
  struct Impl;
  const std::unique_ptr<Impl> impl_;
};

struct LocalTerminal {
  std::function<void(const std::string& line)> print;
  std::function<bool(const std::string& question)> confirm;
  std::function<bool()> interrupted = [] { return false; };
};

// The tool's end. Returns the result of the command, or Unavailable if no server connects in
// time. After an interruption, it returns Cancelled only if the server can no longer commit.
Status SendLocalRequest(const std::string& member_dir, const LocalCommand& command,
                        const LocalTerminal& terminal, Duration timeout);

}  // namespace kvorum::server

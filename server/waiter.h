#pragma once
// The completion mechanism for asynchronous requests, such as those that wait for an entry to be
// applied, for a read index or for a pool thread.
//
// The caller embeds a Waiter in its own frame, passes its address to the server and suspends.
// Exactly one Resume follows, on any thread, unless the server returned the waiter immediately or
// an Abandon call for it returned true. The server never accesses a waiter after passing it to its
// Resumer.

#include <cstdint>
#include <span>

#include "server/errors.h"

namespace kvorum::server {

class Waiter;

// Resumes waiters on the thread where they should continue. Must be thread-safe and outlive the
// server.
class Resumer {
 public:
  Resumer();
  virtual ~Resumer() = default;
  // Resumes this resumer's waiters from one completed batch. Must not block.
  virtual void Resume(std::span<Waiter* const> batch) = 0;
  // Increases in the order of construction, which unlike an address is the same in every run.
  uint64_t serial() const { return serial_; }

 private:
  const uint64_t serial_;
};

// The client's end of a request.
class Requester {
 public:
  virtual ~Requester() = default;
  // Returns true if the client has cancelled the request or disconnected. Thread-safe.
  virtual bool cancelled() const = 0;
};

class Waiter {
 public:
  explicit Waiter(Resumer& resumer) : resumer_(&resumer) {}
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  Resumer& resumer() const { return *resumer_; }

  // Set before Resume.
  Error error = Error::kOk;

 protected:
  ~Waiter() = default;

 private:
  Resumer* resumer_;
};

// Resumes a single waiter with `error`. Mostly used for requests that are rejected up front.
void ResumeOne(Waiter* waiter, Error error);

// Groups `waiters` by their resumer and resumes each group once, oldest resumer first. Reorders
// `waiters`.
void ResumeAll(std::span<Waiter*> waiters);

}  // namespace kvorum::server

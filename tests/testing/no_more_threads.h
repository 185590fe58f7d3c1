#pragma once
// Makes thread creation fail in this process for the lifetime of a NoMoreThreads object.

#include <pthread.h>

#include "base/check.h"

namespace kvorum {

// Sets a default stack size larger than the address space, which causes the same error as reaching
// the host's thread limit.
class NoMoreThreads {
 public:
  NoMoreThreads() {
    pthread_attr_t huge;
    CHECK_EQ(pthread_getattr_default_np(&usual_), 0);
    CHECK_EQ(pthread_getattr_default_np(&huge), 0);
    CHECK_EQ(pthread_attr_setstacksize(&huge, size_t{1} << 50), 0);
    CHECK_EQ(pthread_setattr_default_np(&huge), 0);
    pthread_attr_destroy(&huge);
  }
  ~NoMoreThreads() {
    CHECK_EQ(pthread_setattr_default_np(&usual_), 0);
    pthread_attr_destroy(&usual_);
  }
  NoMoreThreads(const NoMoreThreads&) = delete;
  NoMoreThreads& operator=(const NoMoreThreads&) = delete;

 private:
  pthread_attr_t usual_;
};

}  // namespace kvorum

#pragma once
// The figures that an activity sample counts. proto/activity.proto defines their meaning.

#include <cstdint>
#include <string_view>

namespace kvorum::activity {

struct Counts {
  int64_t writes = 0;
  int64_t write_bytes = 0;
  int64_t reads = 0;
  int64_t read_bytes = 0;
  int64_t events = 0;
  int64_t event_bytes = 0;

  Counts& operator+=(const Counts& other) {
    writes += other.writes;
    write_bytes += other.write_bytes;
    reads += other.reads;
    read_bytes += other.read_bytes;
    events += other.events;
    event_bytes += other.event_bytes;
    return *this;
  }
  bool operator==(const Counts&) const = default;
};

// One operation or event. A range is attributed to its first key.
struct Access {
  std::string_view key;
  Counts counts;
};

struct Client {
  std::string_view user;
  std::string_view certificate_name;
  std::string_view address;
};

}  // namespace kvorum::activity

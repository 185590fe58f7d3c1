#pragma once
// Helpers for tests that drive a log sink directly.

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/sink.h>

#include <memory>
#include <string_view>

#include "base/log/log_sink.h"

namespace kvorum::log {

// Makes `sink` write the payload of each message unchanged, with no header or newline.
inline void UseBarePayloads(spdlog::sinks::sink& sink) {
  sink.set_formatter(
      std::make_unique<spdlog::pattern_formatter>("%v", spdlog::pattern_time_type::utc, ""));
}

inline void LogPayload(spdlog::sinks::sink& sink, std::string_view payload) {
  sink.log(MakeMessage("", Level::kInfo, payload));
}

}  // namespace kvorum::log

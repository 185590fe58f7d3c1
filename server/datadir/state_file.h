#pragma once
// StateFile reads and writes a small file in member/. Changes are atomic, and durable on return.
// A damaged file counts as missing, and the server log gives the consequence.
//
// Not thread-safe. All methods block.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "server/data_file.h"

namespace kvorum::server {

class StateFile {
 public:
  // `env` and `kind` must outlive this.
  StateFile(Env& env, const std::string& member_dir, const DataFile& kind)
      : env_(env), kind_(kind), path_(JoinPath(member_dir, kind.name())) {}

  const std::string& path() const { return path_; }
  bool Exists() const { return env_.Exists(path_); }

  // Returns nullopt if the file is missing.
  StatusOr<std::optional<std::string>> Read() const;
  // Also returns nullopt if `parse` does, which means that the file is damaged.
  template <typename T>
  StatusOr<std::optional<T>> Read(std::optional<T> (*parse)(const std::string&)) const {
    ASSIGN_OR_RETURN(const std::optional<std::string> bytes, Read());
    std::optional<T> value = bytes ? parse(*bytes) : std::nullopt;
    if (bytes && !value) LogIgnored(absl::DataLossError("it is damaged or has an unknown format"));
    return value;
  }
  // Like Read, but treats an unreadable file as damaged.
  template <typename T>
  std::optional<T> TryRead(std::optional<T> (*parse)(const std::string&)) const {
    const StatusOr<std::optional<T>> value = Read(parse);
    if (!value.ok()) LogIgnored(value.status());
    return value.value_or(std::nullopt);
  }

  Status Write(std::string_view bytes) const;
  // Returns false after a failure, and logs the first of consecutive failures.
  bool TryWrite(std::string_view bytes);
  // Returns OK if the file is missing.
  Status Remove() const;

 private:
  void LogIgnored(const Status& cause) const;

  Env& env_;
  const DataFile& kind_;
  const std::string path_;
  bool failing_ = false;
};

enum class NewHistory { kRestore, kNewWal };

// Durably removes the state files that describe an earlier history, among those of the member and
// `extension_files`. Call it before the step that begins the new one, so that a crash repeats it.
Status RemoveFormerState(Env& env, const std::string& member_dir,
                         std::vector<DataFiles> extension_files, NewHistory cause);

}  // namespace kvorum::server

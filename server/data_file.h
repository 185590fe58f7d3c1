#pragma once
// DataFile declares one kind of file or directory in a data directory.
//
// datadir/core_files.h lists those of the member, and files.h those of a feature. The table in
// docs/files.md is generated from these lists, and the accident suite rejects a file that it lacks.

#include <span>
#include <string_view>

namespace kvorum::server {

struct DataFile {
  // A shell pattern, relative to the data directory. "member/wal" also stands for --wal-dir. The
  // prefix "**/" stands for the data directory, member, member/wal and member/snap.
  std::string_view path;
  std::string_view owner;  // The component that writes it.
  std::string_view contents;
  // The consequence of damage. It is empty if the member never reads the contents.
  std::string_view if_damaged = {};
  // If false, the first start on a restore removes this state file, which is still there if the
  // restore was copied over member/. So does the creation of a WAL, unless `survives_replacement`.
  bool survives_restore = true;
  // If false, it is set aside with the old data when the member replaces itself.
  bool survives_replacement = false;

  // True for a directory with old data, which only the operator deletes.
  bool set_aside = false;
  // An optional gauge that counts these directories.
  struct Gauge {
    const char* name = nullptr;
    const char* help = nullptr;
    bool is_boolean = false;
  } gauge = {};

  constexpr std::string_view name() const { return path.substr(path.rfind('/') + 1); }
  // Returns true if it declares `entry` of `dir`, which is "" or a relative path such as "member/".
  bool Matches(std::string_view dir, std::string_view entry) const;
};

using DataFiles = std::span<const DataFile>;

}  // namespace kvorum::server

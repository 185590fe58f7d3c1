#pragma once
// A backend write batch that only records its contents, so that a test can inspect them.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "mvcc/backend/backend.h"

namespace kvorum {

class RowBatch final : public mvcc::Batch {
 public:
  void Put(mvcc::Bucket bucket, std::string_view key, std::string_view value) override {
    rows.insert_or_assign({bucket, std::string(key)}, std::string(value));
  }
  void Delete(mvcc::Bucket bucket, std::string_view key) override {
    rows.erase({bucket, std::string(key)});
  }
  StatusOr<std::optional<std::string>> Get(mvcc::Bucket bucket, std::string_view key) override {
    const auto it = rows.find({bucket, std::string(key)});
    return it == rows.end() ? std::nullopt : std::optional(it->second);
  }
  bool empty() const override { return rows.empty(); }

  std::map<std::pair<mvcc::Bucket, std::string>, std::string> rows;
};

}  // namespace kvorum

#include "server/peer/digest_report.h"

#include <algorithm>
#include <iterator>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "server/peer/identity.h"

namespace kvorum::server::peer {
namespace {

constexpr std::string_view kPartNames[kDigestParts] = {"revision", "compact-revision", "keys",
                                                       "values",   "history",          "leases",
                                                       "auth",     "members",          "term"};

// Returns true if `row` is an array of `size` elements that begins with an index after `previous`.
template <typename T>
bool IsNextRow(const nlohmann::json& row, size_t size, const std::vector<T>& previous) {
  return row.is_array() && row.size() == size && row[0].is_number_unsigned() &&
         (previous.empty() || previous.back().index < Index(row[0].get<uint64_t>()));
}

bool ParseCheckpoints(const nlohmann::json& names, const nlohmann::json& rows,
                      std::vector<DigestCheckpoint>* checkpoints) {
  if (!names.is_array() || !rows.is_array()) return false;
  std::vector<size_t> parts;  // The part in each column.
  for (const nlohmann::json& name : names) {
    if (!name.is_string()) return false;
    parts.push_back(std::ranges::find(kPartNames, name.get<std::string>()) - kPartNames);
  }
  for (const nlohmann::json& row : rows) {
    if (!IsNextRow(row, 1 + parts.size(), *checkpoints)) return false;
    DigestCheckpoint checkpoint{.index = Index(row[0].get<uint64_t>())};
    for (size_t i = 0; i < parts.size(); ++i) {
      if (parts[i] >= kCheckpointParts || row[1 + i].is_null()) continue;
      if (!row[1 + i].is_number_unsigned()) return false;
      checkpoint.parts[parts[i]] = row[1 + i].get<uint64_t>();
    }
    checkpoints->push_back(checkpoint);
  }
  return true;
}

bool ParseTerms(const nlohmann::json& rows, std::vector<raft::EntryId>* terms) {
  if (!rows.is_array()) return false;
  for (const nlohmann::json& row : rows) {
    if (!IsNextRow(row, 2, *terms) || !row[1].is_number_unsigned()) return false;
    terms->push_back(
        {.term = Term(row[1].get<uint64_t>()), .index = Index(row[0].get<uint64_t>())});
  }
  return true;
}

}  // namespace

std::string_view NameOf(DigestPart part) { return kPartNames[static_cast<size_t>(part)]; }

std::optional<uint64_t> DigestReport::At(Index index, DigestPart part) const {
  if (part == DigestPart::kTerm) {
    const auto after = std::ranges::upper_bound(terms, index, {}, &raft::EntryId::index);
    if (after == terms.begin() || index > applied()) return std::nullopt;
    return std::prev(after)->term.value();
  }
  const auto found = std::ranges::lower_bound(checkpoints, index, {}, &DigestCheckpoint::index);
  if (found == checkpoints.end() || found->index != index) return std::nullopt;
  return found->parts[static_cast<size_t>(part)];
}

std::string EncodeDigestReport(const DigestReport& report) {
  std::string json = StrCat(R"({"member":")", HexId(report.member), R"(","parts":[)");
  const auto separator = [&json] { return json.back() == '[' ? "" : ","; };
  for (size_t i = 0; i < kCheckpointParts; ++i) {
    StrAppend(&json, separator(), "\"", kPartNames[i], "\"");
  }
  json += R"(],"checkpoints":[)";
  for (const DigestCheckpoint& checkpoint : report.checkpoints) {
    StrAppend(&json, separator(), "[", checkpoint.index.value());
    for (const std::optional<uint64_t>& part : checkpoint.parts) {
      json += part ? StrCat(",", *part) : ",null";
    }
    json += "]";
  }
  json += R"(],"terms":[)";
  for (const raft::EntryId& first : report.terms) {
    StrAppend(&json, separator(), "[", first.index.value(), ",", first.term.value(), "]");
  }
  return json + "]}";
}

std::optional<DigestReport> ParseDigestReport(std::string_view json) {
  nlohmann::json parsed = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (!parsed.is_object() || !parsed["member"].is_string()) return std::nullopt;
  const std::optional<uint64_t> member = ParseHexId(parsed["member"].get<std::string>());
  if (!member) return std::nullopt;
  DigestReport report{.member = MemberId(*member)};
  if (!ParseCheckpoints(parsed["parts"], parsed["checkpoints"], &report.checkpoints) ||
      !ParseTerms(parsed["terms"], &report.terms)) {
    return std::nullopt;
  }
  return report;
}

}  // namespace kvorum::server::peer

#include "wal/find_metadata.h"

#include <utility>
#include <vector>

#include "wal/decoder.h"
#include "wal/replay.h"
#include "wal/segment.h"

namespace kvorum::wal {
namespace {

StatusOr<Metadata> MetadataOf(Env& env, const std::string& dir, const SegmentName& name) {
  ASSIGN_OR_RETURN(const auto segments, OpenSegments(env, dir, {name}, SegmentAccess::kRead));
  ASSIGN_OR_RETURN(auto inputs, DecoderInputs(segments));
  Decoder decoder(std::move(inputs));
  Record record;
  ASSIGN_OR_RETURN(const bool found, decoder.Next(&record));
  if (!found || record.type != RecordType::kMetadata) {
    return absl::DataLossError("wal: no metadata record");
  }
  return DecodeMetadata(record.data);
}

StatusOr<bool> ScanForTermAbove(Env& env, const std::string& dir, Term term) {
  ASSIGN_OR_RETURN(const std::vector<SegmentName> names, ListSegments(env, dir));
  ASSIGN_OR_RETURN(const auto segments, OpenSegments(env, dir, names, SegmentAccess::kRead));
  ASSIGN_OR_RETURN(auto inputs, DecoderInputs(segments));
  Decoder decoder(std::move(inputs));
  for (Record record;;) {
    ASSIGN_OR_RETURN(const bool found, decoder.Next(&record));
    if (!found) return false;
    if (record.type != RecordType::kState) continue;
    ASSIGN_OR_RETURN(const HardState state, DecodeState(record.data));
    if (state.term > term) return true;
  }
}

}  // namespace

bool HasTermAbove(Env& env, const std::string& dir, Term term) {
  return ScanForTermAbove(env, dir, term).value_or(false);
}

std::optional<Metadata> FindMetadata(Env& env, const std::string& dir) {
  const StatusOr<std::vector<SegmentName>> names = ListSegments(env, dir);
  if (!names.ok()) return std::nullopt;
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    const StatusOr<Metadata> metadata = MetadataOf(env, dir, *name);
    if (metadata.ok()) return *metadata;
  }
  return std::nullopt;
}

}  // namespace kvorum::wal

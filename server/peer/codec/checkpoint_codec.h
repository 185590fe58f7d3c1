#pragma once
// Encodes and decodes format 1 of the checkpoint transfer (checkpoint_format.md).
//
// Threads: the functions are pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/peer/checkpoint.h"

namespace kvorum::server::peer {

inline constexpr std::string_view kCheckpointFormat = "1";
inline constexpr std::string_view kCheckpointFormatsPath = "/raft/checkpoint";
inline constexpr std::string_view kCheckpointOfferPath = "/raft/checkpoint/1/offer";
inline constexpr std::string_view kCheckpointFilesPath = "/raft/checkpoint/1/files";

// With SST files of 16 MiB, this allows 2 TiB.
inline constexpr size_t kMaxCheckpointFiles = 1 << 17;

inline constexpr int kHttpUnprocessable = 422;
inline constexpr int kHttpUnavailable = 503;
inline constexpr int kHttpInsufficientStorage = 507;

// The result lacks the length that precedes it in a request.
std::string EncodeOffer(const CheckpointOffer& offer);
// Returns InvalidArgument for malformed input. It does not validate the names of the files.
StatusOr<CheckpointOffer> DecodeOffer(std::string_view bytes);

// The response to an offer: how many bytes of each file the recipient has.
std::string EncodeOffsets(const std::vector<uint64_t>& offsets);
// Sets the offsets of `offer`. Returns InvalidArgument, and changes nothing, if they do not fit it.
Status DecodeOffsets(std::string_view bytes, CheckpointOffer* offer);
// Returns Aborted unless the offsets in `offer` equal `offsets`.
Status CheckOffsets(const CheckpointOffer& offer, const std::vector<uint64_t>& offsets);

// Returns the HTTP status with which the recipient reports `error`.
int CheckpointErrorStatus(const Status& error);

}  // namespace kvorum::server::peer

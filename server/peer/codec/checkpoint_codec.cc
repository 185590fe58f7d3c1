#include "server/peer/codec/checkpoint_codec.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/strings.h"
#include "base/varint.h"
#include "net/http/message.h"
#include "server/peer/codec/codec.h"

namespace kvorum::server::peer {
namespace {

constexpr size_t kOfferChecksumBytes = 8;
constexpr uint64_t kMaxOfferedNameBytes = 64;
// The sum of all sizes cannot overflow.
constexpr uint64_t kMaxOfferedFileBytes = uint64_t{1} << 40;

Status MalformedOffer(std::string_view part) {
  return absl::InvalidArgumentError(StrCat("the checkpoint offer has an invalid ", part));
}

bool ReadOfferString(std::string_view* in, std::string_view* text) {
  uint64_t length = 0;
  if (!ReadVarint(in, &length) || length > in->size()) return false;
  *text = in->substr(0, length);
  in->remove_prefix(length);
  return true;
}

bool ReadOfferedFile(std::string_view* in, CheckpointOffer::File* file) {
  std::string_view name;
  if (!ReadOfferString(in, &name) || name.size() > kMaxOfferedNameBytes) return false;
  file->name = name;
  return ReadVarint(in, &file->bytes) && ReadVarint(in, &file->offset) &&
         file->bytes <= kMaxOfferedFileBytes && file->offset <= file->bytes;
}

}  // namespace

std::string EncodeOffer(const CheckpointOffer& offer) {
  std::string bytes;
  AppendVarint(&bytes, MessageSize(offer.message));
  AppendMessage(&bytes, offer.message);
  AppendVarint(&bytes, offer.origin);
  AppendVarint(&bytes, offer.files.size());
  for (const CheckpointOffer::File& file : offer.files) {
    AppendVarint(&bytes, file.name.size());
    bytes += file.name;
    AppendVarint(&bytes, file.bytes);
    AppendVarint(&bytes, file.offset);
  }
  AppendBigEndian64(&bytes, Crc32c(0, bytes));
  return bytes;
}

StatusOr<CheckpointOffer> DecodeOffer(std::string_view bytes) {
  if (bytes.size() < kOfferChecksumBytes) return MalformedOffer("length");
  std::string_view in = bytes.substr(0, bytes.size() - kOfferChecksumBytes);
  if (ReadBigEndian64(bytes.substr(in.size())) != Crc32c(0, in)) return MalformedOffer("checksum");
  CheckpointOffer offer;
  std::string_view message;
  if (!ReadOfferString(&in, &message)) return MalformedOffer("message");
  ASSIGN_OR_RETURN(offer.message, DecodeMessage(message));
  if (offer.message.type != raft::MessageType::kSnap || offer.message.snapshot == nullptr) {
    return MalformedOffer("message");
  }
  uint64_t count = 0;
  if (!ReadVarint(&in, &offer.origin) || !ReadVarint(&in, &count) || count == 0 ||
      count > kMaxCheckpointFiles) {
    return MalformedOffer("number of files");
  }
  for (; count > 0; --count) {
    if (!ReadOfferedFile(&in, &offer.files.emplace_back())) return MalformedOffer("file");
  }
  if (!in.empty()) return MalformedOffer("length");
  return offer;
}

std::string EncodeOffsets(const std::vector<uint64_t>& offsets) {
  std::string bytes;
  for (const uint64_t offset : offsets) AppendVarint(&bytes, offset);
  return bytes;
}

Status DecodeOffsets(std::string_view bytes, CheckpointOffer* offer) {
  std::vector<CheckpointOffer::File> files = offer->files;
  const bool valid = std::ranges::all_of(files, [&bytes](CheckpointOffer::File& file) {
    return ReadVarint(&bytes, &file.offset) && file.offset <= file.bytes;
  });
  if (!valid || !bytes.empty()) {
    return absl::InvalidArgumentError("the response to the checkpoint offer is malformed");
  }
  offer->files = std::move(files);
  return absl::OkStatus();
}

Status CheckOffsets(const CheckpointOffer& offer, const std::vector<uint64_t>& offsets) {
  if (std::ranges::equal(offer.files, offsets, {}, &CheckpointOffer::File::offset)) {
    return absl::OkStatus();
  }
  return absl::AbortedError("the stored part of the checkpoint has changed since the offer");
}

int CheckpointErrorStatus(const Status& error) {
  if (absl::IsResourceExhausted(error)) return kHttpInsufficientStorage;
  if (absl::IsAborted(error)) return http::kConflict;
  return absl::IsUnavailable(error) ? kHttpUnavailable : kHttpUnprocessable;
}

}  // namespace kvorum::server::peer

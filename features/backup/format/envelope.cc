#include "features/backup/format/envelope.h"

#include <absl/strings/escaping.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/files/read_only_file.h"
#include "base/random.h"
#include "base/strings.h"
#include "features/backup/format/cipher.h"
#include "features/backup/format/layout.h"

namespace kvorum::backup {
namespace {

constexpr std::string_view kEnvelopeMagic = "KVBACKUP";
constexpr size_t kCrcBytes = 4;
// A word is a 32-bit number and its checksum. Because sizes are words, a damaged size is not
// mistaken for a truncated object.
constexpr size_t kWordBytes = 4 + kCrcBytes;
constexpr size_t kMaxHeaderBytes = 0xffff;
constexpr size_t kMaxKeyIdBytes = 0xff;
constexpr size_t kSaltBytes = 32;

constexpr uint32_t kFinalFrame = uint32_t{1} << 31;
constexpr size_t kFrameTextBytes = 1 << 20;
constexpr size_t kMaxPayloadBytes = kFrameTextBytes + (4 << 10);
static_assert(ZSTD_COMPRESSBOUND(kFrameTextBytes) <= kMaxPayloadBytes);
// The leader compresses every write. Level 1 makes JSON a fifth smaller than this level does, but
// uses twice the CPU time on values that do not compress, such as encrypted ones.
constexpr int kCompressionLevel = -3;

uint32_t Load32(std::string_view bytes) {
  uint32_t value = 0;
  std::memcpy(&value, bytes.data(), sizeof(value));  // base/bytes.h requires little-endian.
  return value;
}

std::string Bytes32(uint32_t value) { return {reinterpret_cast<const char*>(&value), 4}; }
std::string WithCrc(std::string_view bytes) { return StrCat(bytes, Bytes32(Crc32c(0, bytes))); }

Status ObjectError(absl::StatusCode code, std::string_view path, std::string_view what) {
  return {code, StrCat("backup object ", path, " ", what)};
}

Status Modified(std::string_view path, std::string_view how) {
  return ObjectError(absl::StatusCode::kDataLoss, path, StrCat("was modified: ", how));
}

struct EnvelopeHeader {
  std::string key_id;  // Empty without encryption, and then so is the salt.
  std::string salt;
  std::string path;

  std::string Encode() const {
    return StrCat(std::string(1, static_cast<char>(key_id.size())), key_id, salt, path);
  }
};

// Binds each frame to the header, to its word and to its position, by a trailer that is a GCM tag
// or a chained checksum.
class FrameSeal {
 public:
  // `key` is null for an unencrypted object.
  static StatusOr<FrameSeal> New(const EnvelopeHeader& header, const Key* key) {
    FrameSeal seal;
    seal.header_ = header.Encode();
    seal.crc_ = Crc32c(0, seal.header_);
    if (key != nullptr) {
      ASSIGN_OR_RETURN(const std::string object_key,
                       DeriveKey(key->secret, header.salt, "kvorum backup object 1", kKeyBytes));
      ASSIGN_OR_RETURN(seal.cipher_, FrameCipher::New(object_key));
    }
    return seal;
  }

  size_t trailer_bytes() const { return cipher_ ? FrameCipher::kTagBytes : kCrcBytes; }

  // In both functions, `frame` is the payload and the trailer, and changes in place.
  Status Seal(uint32_t word, std::span<char> frame) {
    if (cipher_) return cipher_->Encrypt(header_ + Bytes32(word), frame);
    std::ranges::copy(NextCrc(word, frame), frame.last(kCrcBytes).begin());
    return absl::OkStatus();
  }
  [[nodiscard]] bool Unseal(uint32_t word, std::span<char> frame) {
    if (cipher_) return cipher_->Decrypt(header_ + Bytes32(word), frame);
    return std::ranges::equal(NextCrc(word, frame), frame.last(kCrcBytes));
  }

 private:
  // The chain skips stored checksums, because the CRC of any bytes and their CRC is a constant.
  std::string NextCrc(uint32_t word, std::span<const char> frame) {
    crc_ = Crc32c(Crc32c(crc_, Bytes32(word)), {frame.data(), frame.size() - kCrcBytes});
    return Bytes32(crc_);
  }

  std::string header_;
  std::unique_ptr<FrameCipher> cipher_;
  uint32_t crc_ = 0;
};

class FrameWriter final : public EnvelopeWriter {
 public:
  static StatusOr<std::unique_ptr<FrameWriter>> New(ObjectStore& store, const KeyRing& keys,
                                                    const std::string& path,
                                                    uint64_t expected_bytes) {
    const Key* const key = keys.keys.empty() ? nullptr : &keys.keys.front();
    EnvelopeHeader header = {.path = path};
    if (key != nullptr) {
      CHECK(!key->id.empty() && key->id.size() <= kMaxKeyIdBytes);
      header.key_id = key->id;
      header.salt = SecretBytes(kSaltBytes);
    }
    const std::string encoded = header.Encode();
    CHECK(encoded.size() <= kMaxHeaderBytes) << path;
    ASSIGN_OR_RETURN(FrameSeal seal, FrameSeal::New(header, key));
    ASSIGN_OR_RETURN(std::unique_ptr<ObjectWriter> object, store.NewWriter(path, expected_bytes));
    auto writer = std::make_unique<FrameWriter>(std::move(object), std::move(seal));
    RETURN_IF_ERROR(writer->Write(StrCat(
        kEnvelopeMagic, WithCrc(Bytes32(encoded.size() << 16 | kLayout)), WithCrc(encoded))));
    return writer;
  }

  FrameWriter(std::unique_ptr<ObjectWriter> object, FrameSeal seal)
      : object_(std::move(object)), seal_(std::move(seal)) {}

  Status Append(std::string_view bytes) override {
    if (status_.ok()) status_ = WriteFullFrames(&bytes);
    if (status_.ok()) pending_.append(bytes);
    return status_;
  }

  StatusOr<uint64_t> Commit() override {
    RETURN_IF_ERROR(std::exchange(status_, absl::FailedPreconditionError("the writer is closed")));
    return CommitWith(pending_);
  }

  // Writes and commits a whole object without copying it.
  StatusOr<uint64_t> WriteWhole(std::string_view bytes) {
    RETURN_IF_ERROR(WriteFullFrames(&bytes));
    return CommitWith(bytes);
  }

 private:
  // Consumes `bytes` until the rest fits in the pending frame, which may be the final frame.
  Status WriteFullFrames(std::string_view* bytes) {
    while (pending_.size() + bytes->size() > kFrameTextBytes) {
      std::string_view text = bytes->substr(0, kFrameTextBytes - pending_.size());
      bytes->remove_prefix(text.size());
      if (!pending_.empty()) text = pending_.append(text);
      RETURN_IF_ERROR(WriteFrame(text, /*flags=*/0));
      pending_.clear();
    }
    return absl::OkStatus();
  }

  StatusOr<uint64_t> CommitWith(std::string_view text) {
    RETURN_IF_ERROR(WriteFrame(text, kFinalFrame));
    RETURN_IF_ERROR(object_->Commit());
    return stored_bytes_;
  }

  Status WriteFrame(std::string_view text, uint32_t flags) {
    if (zstd_ == nullptr) return absl::ResourceExhaustedError("cannot allocate a zstd context");
    const size_t bound = ZSTD_compressBound(text.size());
    frame_.resize(kWordBytes + bound + seal_.trailer_bytes());
    char* const payload = frame_.data() + kWordBytes;
    const size_t size =
        ZSTD_compressCCtx(zstd_.get(), payload, bound, text.data(), text.size(), kCompressionLevel);
    if (ZSTD_isError(size) != 0) {
      return absl::InternalError(StrCat("zstd cannot compress: ", ZSTD_getErrorName(size)));
    }
    const uint32_t word = static_cast<uint32_t>(size) | flags;
    std::ranges::copy(WithCrc(Bytes32(word)), frame_.begin());
    RETURN_IF_ERROR(seal_.Seal(word, {payload, size + seal_.trailer_bytes()}));
    return Write({frame_.data(), kWordBytes + size + seal_.trailer_bytes()});
  }

  Status Write(std::string_view bytes) {
    stored_bytes_ += bytes.size();
    return object_->Append(bytes);
  }

  const std::unique_ptr<ObjectWriter> object_;
  FrameSeal seal_;
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> zstd_{ZSTD_createCCtx(),
                                                                   &ZSTD_freeCCtx};
  std::string pending_;  // The plain text of the next frame.
  std::string frame_;
  uint64_t stored_bytes_ = 0;
  Status status_;  // After a failure, the object must not be committed.
};

// Reads the parts of a stored object, and names the object in its errors.
class StoredObject {
 public:
  static StatusOr<StoredObject> Open(ObjectStore& store, const std::string& path) {
    StoredObject object;
    object.path_ = path;
    ASSIGN_OR_RETURN(object.reader_, object.NameIfMissing(store.NewReader(path)));
    return object;
  }

  const std::string& path() const { return path_; }

  StatusOr<std::string> ReadExactly(size_t size) {
    ASSIGN_OR_RETURN(std::string bytes, ReadUpTo(size));
    if (bytes.size() < size) return Truncated();
    return bytes;
  }

  StatusOr<uint32_t> ReadWord() {
    ASSIGN_OR_RETURN(const std::string bytes, ReadChecked(kWordBytes - kCrcBytes));
    return Load32(bytes);
  }

  StatusOr<EnvelopeHeader> ReadHeader() {
    ASSIGN_OR_RETURN(const std::string magic, ReadUpTo(kEnvelopeMagic.size()));
    if (!kEnvelopeMagic.starts_with(magic)) {
      return Modified(path_, "it does not start like a backup object");
    }
    if (magic.size() < kEnvelopeMagic.size()) return Truncated();
    ASSIGN_OR_RETURN(const uint32_t word, ReadWord());
    const uint32_t layout = word & 0xffff;
    if (layout > kLayout) {
      return ObjectError(absl::StatusCode::kUnimplemented, path_,
                         StrCat("has the newer layout ", layout, "; upgrade kvorum to read it"));
    }
    ASSIGN_OR_RETURN(const std::string bytes, ReadChecked(word >> 16));
    const size_t id_bytes = bytes.empty() ? 0 : static_cast<uint8_t>(bytes[0]);
    const size_t salt_bytes = id_bytes == 0 ? 0 : kSaltBytes;
    if (layout != kLayout || bytes.size() < 1 + id_bytes + salt_bytes) {
      return Modified(path_, "its header is malformed");
    }
    EnvelopeHeader header = {.key_id = bytes.substr(1, id_bytes),
                             .salt = bytes.substr(1 + id_bytes, salt_bytes),
                             .path = bytes.substr(1 + id_bytes + salt_bytes)};
    if (header.path != path_) {
      return ObjectError(absl::StatusCode::kDataLoss, path_,
                         StrCat("was swapped with another object: its header names ",
                                absl::CHexEscape(header.path.substr(0, 256))));
    }
    return header;
  }

  Status CheckEnd() {
    ASSIGN_OR_RETURN(const std::string rest, ReadUpTo(1));
    return rest.empty() ? absl::OkStatus() : Modified(path_, "bytes follow its final frame");
  }

 private:
  template <typename T>
  StatusOr<T> NameIfMissing(StatusOr<T> result) const {
    if (!absl::IsNotFound(result.status())) return result;
    return ObjectError(absl::StatusCode::kNotFound, path_, "is missing");
  }

  StatusOr<std::string> ReadUpTo(size_t size) {
    ASSIGN_OR_RETURN(std::string bytes, NameIfMissing(reader_->Read(size)));
    offset_ += bytes.size();
    return bytes;
  }

  // Reads `size` bytes and the checksum that follows them.
  StatusOr<std::string> ReadChecked(size_t size) {
    ASSIGN_OR_RETURN(std::string bytes, ReadExactly(size + kCrcBytes));
    const uint32_t crc = Load32(std::string_view(bytes).substr(size));
    bytes.resize(size);
    if (crc != Crc32c(0, bytes)) {
      return Modified(path_, StrCat("the checksum at offset ", offset_ - kCrcBytes, " is wrong"));
    }
    return bytes;
  }

  Status Truncated() const {
    return ObjectError(absl::StatusCode::kDataLoss, path_,
                       StrCat("is truncated: it ends after ", offset_, " bytes"));
  }

  std::string path_;
  std::unique_ptr<ObjectReader> reader_;
  uint64_t offset_ = 0;
};

// Returns the key of an object, or null if the object is unencrypted and the ring accepts that.
StatusOr<const Key*> FindObjectKey(const KeyRing& keys, const EnvelopeHeader& header) {
  const auto denied = [&](std::string_view what) {
    return ObjectError(absl::StatusCode::kPermissionDenied, header.path, what);
  };
  if (header.key_id.empty()) {
    if (keys.keys.empty() || keys.accept_unencrypted) return nullptr;
    return denied(
        "is not encrypted, although a key was given; if it predates the encryption, use kvorumutl "
        "with --allow-unencrypted");
  }
  const auto found = std::ranges::find(keys.keys, header.key_id, &Key::id);
  if (found != keys.keys.end()) return &*found;
  constexpr size_t kNamedKeys = 3;
  std::string known;
  for (size_t i = 0; i < std::min(keys.keys.size(), kNamedKeys); ++i) {
    StrAppend(&known, known.empty() ? "" : ", ", keys.keys[i].id);
  }
  if (keys.keys.size() > kNamedKeys)
    StrAppend(&known, " and ", keys.keys.size() - kNamedKeys, " more");
  return denied(StrCat("is encrypted with key ", absl::CHexEscape(header.key_id),
                       known.empty() ? ", but no key was given with --backup-key-file"
                                     : ", but the wrong key was given: the key file has only ",
                       known));
}

// Returns the declared size of a payload, or more than kFrameTextBytes if it has none.
uint64_t TextBytesOf(std::string_view payload) {
  return ZSTD_getFrameContentSize(payload.data(), payload.size());
}

class FrameDecompressor {
 public:
  explicit FrameDecompressor(std::string path) : path_(std::move(path)) {}

  Status Run(uint64_t frame, std::string_view payload, std::string* text) {
    if (zstd_ == nullptr) return absl::ResourceExhaustedError("cannot allocate a zstd context");
    text->resize(std::min<uint64_t>(TextBytesOf(payload), kFrameTextBytes));
    const size_t size = ZSTD_decompressDCtx(zstd_.get(), text->data(), text->size(), payload.data(),
                                            payload.size());
    if (size == text->size()) return absl::OkStatus();
    return Modified(path_, StrCat("frame ", frame, " cannot be decompressed"));
  }

 private:
  const std::string path_;
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> zstd_{ZSTD_createDCtx(),
                                                                   &ZSTD_freeDCtx};
};

// Keeps payloads in a local file, and decompresses them on demand.
class SpooledObject final : public ReadOnlyFile {
 public:
  SpooledObject(std::unique_ptr<File> spool, std::string path)
      : spool_(std::move(spool)), decompressor_(std::move(path)) {}

  Status Append(std::string_view payload) {
    const End last = ends_.back();
    ends_.push_back(
        {last.text + TextBytesOf(payload), last.spool + payload.size(), Crc32c(0, payload)});
    return spool_->WriteAt(last.spool, payload);
  }
  StatusOr<uint64_t> Size() override { return ends_.back().text; }
  StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    size_t done = 0;
    while (done < out.size() && offset + done < ends_.back().text) {
      const size_t frame =
          std::ranges::upper_bound(ends_, offset + done, {}, &End::text) - ends_.begin();
      ASSIGN_OR_RETURN(const std::string_view text, TextOf(frame));
      done += text.copy(&out[done], out.size() - done, offset + done - ends_[frame - 1].text);
    }
    return done;
  }

 private:
  struct End {
    uint64_t text;
    uint64_t spool;
    uint32_t crc;
  };

  StatusOr<std::string_view> TextOf(size_t frame) {
    auto& [cached, text] = cache_[frame % cache_.size()];
    if (cached == frame) return text;
    cached = 0;
    payload_.resize(ends_[frame].spool - ends_[frame - 1].spool);
    RETURN_IF_ERROR(spool_->ReadAt(ends_[frame - 1].spool, payload_).status());
    if (Crc32c(0, payload_) != ends_[frame].crc) {
      return absl::InternalError("the downloaded copy is damaged; check the local disk");
    }
    RETURN_IF_ERROR(decompressor_.Run(frame, payload_, &text));
    cached = frame;
    return text;
  }

  const std::unique_ptr<File> spool_;
  FrameDecompressor decompressor_;
  std::vector<End> ends_ = {End()};  // Frames are numbered from 1.
  std::string payload_;
  // A scan of a bbolt file reads each branch page first, which lies a few frames after its leaves.
  std::array<std::pair<size_t, std::string>, 12> cache_;
};

class FrameReader final : public EnvelopeReader {
 public:
  FrameReader(StoredObject object, FrameSeal seal)
      : object_(std::move(object)), seal_(std::move(seal)) {}

  StatusOr<std::string> Next() override {
    RETURN_IF_ERROR(status_);
    if (ended_) return std::string();
    StatusOr<std::string> text = ReadFrame();
    status_ = text.status();
    return text;
  }

  StatusOr<std::unique_ptr<File>> Download(
      std::unique_ptr<File> spool, const std::function<Status(uint64_t)>& on_progress) override {
    CHECK_EQ(frames_, 0u);
    auto file = std::make_unique<SpooledObject>(std::move(spool), object_.path());
    for (;;) {
      RETURN_IF_ERROR(on_progress(*file->Size()));
      if (ended_) return file;
      ASSIGN_OR_RETURN(const std::string payload, ReadPayload());
      RETURN_IF_ERROR(file->Append(payload));
    }
  }

 private:
  StatusOr<std::string> ReadFrame() {
    ASSIGN_OR_RETURN(const std::string payload, ReadPayload());
    std::string text;
    RETURN_IF_ERROR(decompressor_.Run(frames_, payload, &text));
    return text;
  }

  StatusOr<std::string> ReadPayload() {
    ++frames_;
    ASSIGN_OR_RETURN(const uint32_t word, object_.ReadWord());
    const size_t size = word & ~kFinalFrame;
    if (size > kMaxPayloadBytes) return BadFrame("is too large");
    ASSIGN_OR_RETURN(std::string payload, object_.ReadExactly(size + seal_.trailer_bytes()));
    if (!seal_.Unseal(word, payload)) return BadFrame("fails its integrity check");
    ended_ = (word & kFinalFrame) != 0;
    if (ended_) RETURN_IF_ERROR(object_.CheckEnd());
    payload.resize(size);
    // The first check keeps the input away from the decoders of zstd's legacy formats.
    if (!payload.starts_with(Bytes32(ZSTD_MAGICNUMBER)) ||
        ZSTD_findFrameCompressedSize(payload.data(), payload.size()) != payload.size()) {
      return BadFrame("is not one zstd frame");
    }
    const uint64_t bytes = TextBytesOf(payload);
    if (bytes > kFrameTextBytes) return BadFrame("does not declare a size of at most 1 MiB");
    if (bytes == 0 && !ended_) return BadFrame("is empty");
    return payload;
  }

  Status BadFrame(std::string_view what) const {
    return Modified(object_.path(), StrCat("frame ", frames_, " ", what));
  }

  StoredObject object_;
  FrameSeal seal_;
  FrameDecompressor decompressor_{object_.path()};
  uint64_t frames_ = 0;
  bool ended_ = false;
  Status status_;  // Repeats a failure, so that a later call cannot report a verified end.
};

}  // namespace

StatusOr<std::unique_ptr<EnvelopeWriter>> EnvelopeWriter::Create(ObjectStore& store,
                                                                 const KeyRing& keys,
                                                                 const std::string& path,
                                                                 uint64_t expected_bytes) {
  return FrameWriter::New(store, keys, path, expected_bytes);
}

StatusOr<std::unique_ptr<EnvelopeReader>> EnvelopeReader::Open(ObjectStore& store,
                                                               const KeyRing& keys,
                                                               const std::string& path) {
  ASSIGN_OR_RETURN(StoredObject object, StoredObject::Open(store, path));
  ASSIGN_OR_RETURN(const EnvelopeHeader header, object.ReadHeader());
  ASSIGN_OR_RETURN(const Key* const key, FindObjectKey(keys, header));
  ASSIGN_OR_RETURN(FrameSeal seal, FrameSeal::New(header, key));
  return std::make_unique<FrameReader>(std::move(object), std::move(seal));
}

StatusOr<uint64_t> WriteObject(ObjectStore& store, const KeyRing& keys, const std::string& path,
                               std::string_view bytes) {
  ASSIGN_OR_RETURN(const auto writer, FrameWriter::New(store, keys, path, bytes.size()));
  return writer->WriteWhole(bytes);
}

StatusOr<std::string> ReadObject(ObjectStore& store, const KeyRing& keys, const std::string& path,
                                 uint64_t max_bytes) {
  ASSIGN_OR_RETURN(const auto reader, EnvelopeReader::Open(store, keys, path));
  std::string bytes;
  while (true) {
    ASSIGN_OR_RETURN(const std::string chunk, reader->Next());
    if (chunk.empty()) return bytes;
    if (chunk.size() > max_bytes - bytes.size()) {
      return ObjectError(absl::StatusCode::kDataLoss, path,
                         StrCat("holds more than the limit of ", max_bytes, " bytes"));
    }
    bytes.append(chunk);
  }
}

StatusOr<std::string> ReadKeyId(ObjectStore& store, const std::string& path) {
  ASSIGN_OR_RETURN(StoredObject object, StoredObject::Open(store, path));
  ASSIGN_OR_RETURN(const EnvelopeHeader header, object.ReadHeader());
  return header.key_id;
}

}  // namespace kvorum::backup

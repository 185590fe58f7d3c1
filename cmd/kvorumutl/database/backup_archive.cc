#include "cmd/kvorumutl/database/backup_archive.h"

#include <zlib.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "base/files/missing_space.h"
#include "base/random.h"
#include "base/strings.h"
#include "cmd/cli/progress.h"

namespace kvorum::utl {
namespace {

constexpr std::string_view kGzipMagic = "\x1f\x8b";
constexpr size_t kArchiveChunkBytes = 256 << 10;
constexpr size_t kTarBlockBytes = 512;
// Limits the extended headers before the snapshot, and the padding after it. tar pads to 10 KiB.
constexpr size_t kTarOverheadBytesMax = 256 << 10;

Status DamagedArchive(std::string_view cause) {
  return absl::DataLossError(StrCat("the archive is damaged: ", cause));
}

Status UnexpectedArchive(std::string_view cause) {
  return absl::InvalidArgumentError(
      StrCat(cause, "; expected a .tar.gz archive with one snapshot, as kvorum-backup writes it"));
}

// Decompresses a file that holds one gzip stream. zlib verifies the CRC and length at its end.
class GzipReader {
 public:
  explicit GzipReader(File& file) : file_(file) {
    constexpr int kGzipOnly = 16;
    CHECK_EQ(inflateInit2(&stream_, MAX_WBITS + kGzipOnly), Z_OK);
  }
  ~GzipReader() { inflateEnd(&stream_); }
  GzipReader(const GzipReader&) = delete;
  GzipReader& operator=(const GzipReader&) = delete;

  // Returns the next `size` bytes, or fewer at the verified end of the stream.
  StatusOr<std::string> Read(size_t size) {
    std::string output(size, '\0');
    stream_.next_out = reinterpret_cast<Bytef*>(output.data());
    stream_.avail_out = static_cast<uInt>(size);
    while (stream_.avail_out > 0 && !finished_) RETURN_IF_ERROR(Inflate());
    output.resize(size - stream_.avail_out);
    return output;
  }

 private:
  Status FillInput() {
    if (stream_.avail_in > 0) return absl::OkStatus();
    ASSIGN_OR_RETURN(const size_t count, file_.ReadAt(offset_, input_));
    offset_ += count;
    stream_.next_in = reinterpret_cast<Bytef*>(input_.data());
    stream_.avail_in = static_cast<uInt>(count);
    return absl::OkStatus();
  }

  Status Inflate() {
    RETURN_IF_ERROR(FillInput());
    const int result = inflate(&stream_, Z_NO_FLUSH);
    if (result == Z_OK) return absl::OkStatus();
    if (result == Z_BUF_ERROR) return DamagedArchive("the file is truncated");
    if (result != Z_STREAM_END) {
      return DamagedArchive(StrCat("gzip: ", stream_.msg ? stream_.msg : zError(result)));
    }
    finished_ = true;
    RETURN_IF_ERROR(FillInput());
    return stream_.avail_in == 0 ? absl::OkStatus()
                                 : DamagedArchive("data follows the gzip stream");
  }

  File& file_;
  z_stream stream_ = {};
  std::string input_ = std::string(kArchiveChunkBytes, '\0');
  uint64_t offset_ = 0;
  bool finished_ = false;
};

bool IsAllZeros(std::string_view bytes) { return bytes.find_first_not_of('\0') == bytes.npos; }

// Parses a numeric header field: octal digits or, as GNU tar writes sizes from 8 GiB on, the byte
// 0x80 and a big-endian number.
std::optional<uint64_t> ParseTarNumber(std::string_view field) {
  if (field.front() == '\x80' && field.size() > sizeof(uint64_t)) {
    const size_t low = field.size() - sizeof(uint64_t);
    if (!IsAllZeros(field.substr(1, low - 1))) return std::nullopt;
    return ReadBigEndian64(field.substr(low));
  }
  while (field.starts_with(' ')) field.remove_prefix(1);
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(field.begin(), field.end(), number, 8);
  if (error != std::errc() || (end != field.end() && *end != ' ' && *end != '\0')) {
    return std::nullopt;
  }
  return number;
}

struct TarHeader {
  char type = 0;
  uint64_t size = 0;
};

// The offsets are those of the POSIX ustar header, which GNU tar's own format shares.
std::optional<TarHeader> ParseTarHeader(std::string block) {
  constexpr size_t kSizeOffset = 124, kSizeBytes = 12;
  constexpr size_t kChecksumOffset = 148, kChecksumBytes = 8;
  constexpr size_t kTypeOffset = 156;
  if (block.size() != kTarBlockBytes) return std::nullopt;
  const auto size = ParseTarNumber(std::string_view(block).substr(kSizeOffset, kSizeBytes));
  const auto checksum =
      ParseTarNumber(std::string_view(block).substr(kChecksumOffset, kChecksumBytes));
  block.replace(kChecksumOffset, kChecksumBytes, kChecksumBytes, ' ');
  uint64_t sum = 0;
  for (const char byte : block) sum += static_cast<uint8_t>(byte);
  if (!size || checksum != sum) return std::nullopt;
  return TarHeader{.type = block[kTypeOffset], .size = *size};
}

size_t TarPadding(uint64_t size) { return -size % kTarBlockBytes; }

// Reads up to the contents of the first file and returns its size.
StatusOr<uint64_t> ReadTarFileSize(GzipReader& archive) {
  // pax attributes and GNU long names, which only describe the next entry.
  constexpr std::string_view kExtendedHeaderTypes = "xgL";
  for (size_t skipped = 0; skipped < kTarOverheadBytesMax;) {
    ASSIGN_OR_RETURN(const std::string block, archive.Read(kTarBlockBytes));
    if (IsAllZeros(block)) return UnexpectedArchive("the archive does not begin with a file");
    const std::optional<TarHeader> header = ParseTarHeader(block);
    if (!header) return UnexpectedArchive("the gzip stream has no valid tar header");
    if (header->type == '0' || header->type == '\0') return header->size;
    if (kExtendedHeaderTypes.find(header->type) == std::string_view::npos) {
      return UnexpectedArchive("the first entry of the archive is not a regular file");
    }
    if (header->size > kTarOverheadBytesMax) break;
    const size_t padded = header->size + TarPadding(header->size);
    RETURN_IF_ERROR(archive.Read(padded).status());
    skipped += kTarBlockBytes + padded;
  }
  return UnexpectedArchive("the extended tar headers are too large");
}

// Reads the rest of the archive, so that zlib verifies its checksum.
Status ReadTarEnd(GzipReader& archive) {
  ASSIGN_OR_RETURN(const std::string rest, archive.Read(kTarOverheadBytesMax));
  if (rest.size() < kTarOverheadBytesMax && IsAllZeros(rest)) return absl::OkStatus();
  return UnexpectedArchive("the archive holds more than one file, or is damaged");
}

StatusOr<std::unique_ptr<File>> CreateUnlinkedFile(Env& env, const std::string& dir,
                                                   uint64_t needed_bytes) {
  RETURN_IF_ERROR(CheckFreeSpace(env, dir, needed_bytes));
  const std::string path =
      JoinPath(dir, StrCat(".kvorumutl-", absl::Hex(NewSystemRandom()->Next())));
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, env.Open(path, OpenMode::kCreateNew));
  RETURN_IF_ERROR(env.RemoveFile(path));
  return file;
}

StatusOr<std::unique_ptr<File>> ExtractSnapshot(File& file, const std::string& scratch_dir,
                                                Env& env) {
  GzipReader archive(file);
  ASSIGN_OR_RETURN(const uint64_t size, ReadTarFileSize(archive));
  const std::string context = StrCat("cannot extract the snapshot to ", scratch_dir);
  StatusOr<std::unique_ptr<File>> snapshot = CreateUnlinkedFile(env, scratch_dir, size);
  RETURN_IF_ERROR(snapshot.status(), context);
  for (uint64_t offset = 0; offset < size;) {
    ASSIGN_OR_RETURN(const std::string chunk,
                     archive.Read(std::min<uint64_t>(kArchiveChunkBytes, size - offset)));
    if (chunk.empty()) return DamagedArchive("the snapshot is shorter than its tar header says");
    RETURN_IF_ERROR((*snapshot)->WriteAt(offset, chunk), context);
    offset += chunk.size();
  }
  RETURN_IF_ERROR(ReadTarEnd(archive));
  return snapshot;
}

}  // namespace

StatusOr<std::unique_ptr<File>> ExtractIfArchive(std::unique_ptr<File> file,
                                                 const std::string& path,
                                                 const std::string& scratch_dir,
                                                 const cli::CommandContext& context) {
  std::string magic(kGzipMagic.size(), '\0');
  RETURN_IF_ERROR(file->ReadAt(0, magic).status());
  if (magic != kGzipMagic) return file;
  ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
  cli::Progress progress(context, "extracting " + path, bytes);
  StatusOr<std::unique_ptr<File>> snapshot =
      ExtractSnapshot(*cli::WatchReads(*file, progress), scratch_dir, *context.env);
  RETURN_IF_ERROR(snapshot.status(), path);
  return snapshot;
}

std::string DefaultScratchDir(Env& env) {
  const char* const dir = std::getenv("TMPDIR");
  if (dir != nullptr && *dir != '\0') return dir;
  return env.Exists("/var/tmp") ? "/var/tmp" : "/tmp";
}

}  // namespace kvorum::utl

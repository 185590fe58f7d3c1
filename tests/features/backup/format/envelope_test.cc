#include "features/backup/format/envelope.h"

#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include <boost/algorithm/hex.hpp>

#include "base/random.h"
#include "base/strings.h"
#include "tests/features/backup/format/forged_object.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::backup {
namespace {

using absl::StatusCode;

constexpr size_t kMiB = 1 << 20;
const std::string kPath = "v1/x";

KeyRing RingOf(std::string_view digits) {
  std::string text;
  for (const char digit : digits) text += std::string(64, digit) + "\n";
  return digits.empty() ? KeyRing() : KeyRing::Parse(text).value();
}

std::string Incompressible(size_t size) {
  const auto random = NewSeededRandom(size);
  std::string bytes;
  while (bytes.size() < size) AppendLittleEndian64(&bytes, random->Next());
  return bytes.substr(0, size);
}

std::string Stored(const KeyRing& keys, const std::string& path, std::string_view text) {
  MemoryObjectStore store;
  CHECK_OK(WriteObject(store, keys, path, text).status());
  return store.bucket().Objects().at(path);
}

StatusOr<std::string> ReadStored(const KeyRing& keys, const std::string& stored) {
  MemoryObjectStore store;
  PutRawObject(store, kPath, stored);
  return ReadObject(store, keys, kPath, 8 * kMiB);
}

void ExpectFailure(const StatusOr<std::string>& result, StatusCode code, const std::string& text) {
  EXPECT_EQ(result.status().code(), code) << result.status();
  EXPECT_THAT(result.status().ToString(), ::testing::HasSubstr("backup object v1/x "));
  EXPECT_THAT(result.status().ToString(), ::testing::HasSubstr(text));
}

// Splits a stored object into its header and its frames.
std::vector<std::string> PartsOf(std::string_view stored, size_t trailer_bytes) {
  std::vector<std::string> parts;
  for (size_t size = 20 + (ReadLittleEndian64(stored.substr(8)) >> 16 & 0xffff);;) {
    parts.emplace_back(stored.substr(0, size));
    stored.remove_prefix(size);
    if (stored.empty()) return parts;
    size = 8 + (ReadLittleEndian64(stored) & 0x7fffffff) + trailer_bytes;
  }
}

// The parameter is true with encryption.
class EnvelopeTest : public ::testing::TestWithParam<bool> {
 protected:
  const KeyRing keys_ = RingOf(GetParam() ? "a" : "");
  MemoryObjectStore store_;
};
INSTANTIATE_TEST_SUITE_P(Encrypted, EnvelopeTest, ::testing::Bool());

TEST_P(EnvelopeTest, ADownloadStaysCompressedAndIsReadAtAnyOffset) {
  std::string text;
  for (size_t n = 0; text.size() < 14 * kMiB; ++n) StrAppend(&text, n, std::string(1000, 'v'));
  ASSERT_OK(WriteObject(store_, keys_, kPath, text));
  FaultEnv env;
  ASSERT_OK_AND_ASSIGN(const auto reader, EnvelopeReader::Open(store_, keys_, kPath));
  ASSERT_OK_AND_ASSIGN(const auto file,
                       reader->Download(*env.Open("/spool", OpenMode::kCreate),
                                        [](uint64_t) { return absl::OkStatus(); }));
  EXPECT_EQ(*file->Size(), text.size());
  EXPECT_LT(env.Stat("/spool")->size, kMiB);
  std::string part(2 * kMiB, '\0');
  for (const size_t at : {kMiB - 1, 12 * kMiB, size_t{0}, text.size(), 12 * kMiB + 5000}) {
    ASSERT_OK_AND_ASSIGN(const size_t read, file->ReadAt(at, part));
    EXPECT_TRUE(part.substr(0, read) == text.substr(at, part.size())) << at;
  }
  ASSERT_OK((*env.Open("/spool", OpenMode::kReadWrite))->WriteAt(100, "damage"));
  EXPECT_CODE(kInternal, file->ReadAt(0, part));
}

TEST_P(EnvelopeTest, RoundTripsAroundFrameBoundariesWithADeterministicSize) {
  for (const size_t size : {size_t{0}, size_t{1}, kMiB - 1, kMiB, kMiB + 1, 3 * kMiB}) {
    const std::string text = Incompressible(size);
    const size_t stored_size = Stored(keys_, kPath, text).size();
    for (const size_t step : {size_t{4099}, kMiB, kMiB + 7, 4 * kMiB}) {
      MemoryObjectStore store;
      ASSERT_OK_AND_ASSIGN(const auto writer, EnvelopeWriter::Create(store, keys_, kPath, 0));
      for (size_t at = 0; at < size; at += step) ASSERT_OK(writer->Append(text.substr(at, step)));
      ASSERT_OK(writer->Append(""));
      EXPECT_EQ(writer->Commit().value(), stored_size);
      EXPECT_FALSE(writer->Commit().ok());
      EXPECT_FALSE(writer->Append("x").ok());
      EXPECT_TRUE(ReadObject(store, keys_, kPath, size).value() == text) << size << " " << step;
    }
    EXPECT_TRUE(ReadStored(keys_, Stored(keys_, kPath, text)).value() == text) << size;
  }
}

TEST_P(EnvelopeTest, CompressesAndLimitsWhatItReads) {
  EXPECT_LT(WriteObject(store_, keys_, kPath, std::string(4 * kMiB, 'a')).value(), 4096);
  ExpectFailure(ReadObject(store_, keys_, kPath, 4 * kMiB - 1), StatusCode::kDataLoss, "limit");
}

TEST_P(EnvelopeTest, NamesEveryBitFlipAndTruncation) {
  const std::string stored = Stored(keys_, kPath, std::string(kMiB + 9, 'a'));
  for (size_t i = 0; i < stored.size(); ++i) {
    SCOPED_TRACE(i);
    ExpectFailure(ReadStored(keys_, stored.substr(0, i)), StatusCode::kDataLoss, "is truncated");
    for (int bit = 0; bit < 8; ++bit) {
      std::string flipped = stored;
      flipped[i] = static_cast<char>(flipped[i] ^ 1 << bit);
      ExpectFailure(ReadStored(keys_, flipped), StatusCode::kDataLoss, "was modified");
    }
  }
  ExpectFailure(ReadStored(keys_, stored + '\0'), StatusCode::kDataLoss, "bytes follow");
}

TEST_P(EnvelopeTest, RejectsRearrangedAndForeignFrames) {
  const std::string text = std::string(kMiB, 'a') + std::string(kMiB, 'b') + "c";
  const size_t trailer_bytes = GetParam() ? 16 : 4;
  const auto own = PartsOf(Stored(keys_, kPath, text), trailer_bytes);
  const auto other = PartsOf(Stored(keys_, "v1/y", text), trailer_bytes);
  ASSERT_EQ(own.size(), 4);
  // This word has a valid checksum, and declares the first frame to be final.
  const std::string word =
      ForgedObject("").Word((own[1].size() - 8 - trailer_bytes) | ForgedObject::kFinal).bytes();
  for (const std::string& frames :
       {own[2] + own[1] + own[3], own[1] + own[3], own[3], own[1] + own[1] + own[2] + own[3],
        own[1] + other[2] + own[3], other[1] + other[2] + other[3],
        word.substr(word.size() - 8) + own[1].substr(8)}) {
    ExpectFailure(ReadStored(keys_, own[0] + frames), StatusCode::kDataLoss, "integrity check");
  }
}

TEST_P(EnvelopeTest, NamesASwappedOrMissingObject) {
  ExpectFailure(ReadStored(keys_, Stored(keys_, "v1/y", "text")), StatusCode::kDataLoss,
                "was swapped with another object: its header names v1/y");
  ExpectFailure(ReadObject(store_, keys_, kPath, 1), StatusCode::kNotFound, "is missing");
  EXPECT_CODE(kNotFound, ReadKeyId(store_, kPath));
}

TEST_P(EnvelopeTest, AReaderRepeatsItsEndAndItsFailure) {
  const std::string stored = Stored(keys_, kPath, "text");
  PutRawObject(store_, kPath, stored);
  auto reader = EnvelopeReader::Open(store_, keys_, kPath).value();
  EXPECT_EQ(reader->Next().value(), "text");
  for (int i = 0; i < 2; ++i) EXPECT_EQ(reader->Next().value(), "");
  PutRawObject(store_, kPath, stored + "x");
  reader = EnvelopeReader::Open(store_, keys_, kPath).value();
  for (int i = 0; i < 2; ++i) EXPECT_CODE(kDataLoss, reader->Next());
}

TEST_P(EnvelopeTest, DiscardsAnUncommittedObjectAndPassesOnErrorsOfTheStore) {
  ASSERT_OK(EnvelopeWriter::Create(store_, keys_, kPath, 0).value()->Append("text"));
  EXPECT_TRUE(store_.bucket().Objects().empty());
  store_.Cancel();
  EXPECT_CODE(kCancelled, WriteObject(store_, keys_, kPath, "text"));
  EXPECT_CODE(kCancelled, ReadObject(store_, keys_, kPath, 4));
}

TEST(EnvelopeKeys, RotationKeepsOldObjectsReadable) {
  MemoryObjectStore store;
  ASSERT_OK(WriteObject(store, RingOf(""), "plain", "0"));
  ASSERT_OK(WriteObject(store, RingOf("a"), "old", "1"));
  ASSERT_OK(WriteObject(store, RingOf("ba"), "new", "2"));
  EXPECT_EQ(ReadObject(store, RingOf("ba"), "old", 1).value(), "1");
  EXPECT_EQ(ReadObject(store, RingOf("b"), "new", 1).value(), "2");
  for (const std::string path : {"plain", "old", "new"}) {
    EXPECT_EQ(ReadKeyId(store, path).value() == RingOf("ba").FirstId(), path == "new");
    EXPECT_EQ(ReadKeyId(store, path)->empty(), path == "plain");
  }
}

TEST(EnvelopeKeys, NamesAWrongOrMissingKey) {
  const std::string stored = Stored(RingOf("a"), kPath, "text");
  const std::string needed = "is encrypted with key " + RingOf("a").keys[0].id;
  ExpectFailure(ReadStored(RingOf(""), stored), StatusCode::kPermissionDenied,
                needed + ", but no key was given");
  ExpectFailure(
      ReadStored(RingOf("b"), stored), StatusCode::kPermissionDenied,
      needed + ", but the wrong key was given: the key file has only " + RingOf("b").keys[0].id);
}

TEST(EnvelopeKeys, RejectsAnUnencryptedObjectUnlessAllowed) {
  const std::string stored = Stored(RingOf(""), kPath, "text");
  KeyRing keys = RingOf("a");
  ExpectFailure(ReadStored(keys, stored), StatusCode::kPermissionDenied, "is not encrypted");
  keys.accept_unencrypted = true;
  EXPECT_EQ(ReadStored(keys, stored).value(), "text");
}

TEST(EnvelopeKeys, NeverRepeatsAKeystream) {
  const std::string text = Incompressible(kMiB);
  const auto first = PartsOf(Stored(RingOf("a"), kPath, text + text), 16);
  const auto second = PartsOf(Stored(RingOf("a"), kPath, text + text), 16);
  EXPECT_EQ(first[1].find(text.substr(100, 16)), std::string::npos);
  EXPECT_NE(first[1].substr(100, 16), first[2].substr(100, 16));
  EXPECT_NE(first[1].substr(100, 16), second[1].substr(100, 16));
}

TEST(EnvelopeKeys, AuthenticatesThePath) {
  const auto parts = PartsOf(Stored(RingOf("a"), "v1/y", "text"), 16);
  const std::string renamed = parts[0].substr(16, 1 + 16 + 32) + kPath;
  ExpectFailure(ReadStored(RingOf("a"), ForgedObject(renamed).bytes() + parts[1]),
                StatusCode::kDataLoss, "integrity check");
}

// A separate implementation of features/backup/format.md produced these bytes.
TEST(EnvelopeFormat, MatchesTheGoldenObjects) {
  const std::string header = "4b564241434b555001000500d4180ac80076312f78cb6fc443";
  EXPECT_EQ(absl::BytesToHexString(Stored({}, kPath, "hello")),
            header + "0e0000802b0190f828b52ffd200529000068656c6c6fd86feb8c");
  const std::string plain = header +
                            "0c000000d21901c528b52ffd200319000068656cc1ea0cce"
                            "0b000080609af75e28b52ffd20021100006c6f780b4e5d";
  EXPECT_EQ(ReadStored({}, boost::algorithm::unhex<std::string>(plain)).value(), "hello");

  const KeyRing keys = KeyRing::Parse("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=").value();
  const std::string encrypted =
      "4b564241434b555001003500570a44881031663539333031326364653838303832"
      "a0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9babbbcbdbebf76312f78ceee71da"
      "0c000000d21901c553160a9d233fcfef4e6390b5424fd89d333fabb0cd08514ff28797a6"
      "0b000080609af75e703585345668686c5966c5438b48f37dc07d8af8af018d29688def";
  EXPECT_EQ(ReadStored(keys, boost::algorithm::unhex<std::string>(encrypted)).value(), "hello");
}

TEST(EnvelopeFormat, NamesANewerLayout) {
  ExpectFailure(ReadStored({}, ForgedObject("anything", 2).bytes()), StatusCode::kUnimplemented,
                "newer layout 2");
}

TEST(EnvelopeFormat, RejectsHostileObjectsWithValidChecksums) {
  const auto expect = [](const ForgedObject& object, const std::string& text) {
    ExpectFailure(ReadStored({}, object.bytes()), StatusCode::kDataLoss, text);
  };
  const auto zstd = [](const std::string& hex) {
    return boost::algorithm::unhex<std::string>("28b52ffd" + hex);
  };
  const auto named = [] { return ForgedObject::Named(kPath); };
  expect(ForgedObject(""), "header is malformed");
  expect(ForgedObject("\x10short"), "header is malformed");
  expect(ForgedObject('\0' + kPath, 0), "header is malformed");
  expect(ForgedObject::Named("\x1b[2J"), "its header names \\x1b[2J");
  expect(named().Word(0xffffffff), "frame 1 is too large");
  expect(named().Frame(""), "not one zstd frame");
  expect(named().Frame(zstd("200109000061") + zstd("200109000061")), "not one zstd frame");
  expect(named().Frame(zstd("2000010000"), /*flags=*/0), "frame 1 is empty");
  // These zstd frames hold a run of 128 KiB, and declare 1 TiB, no size, and 5 bytes.
  expect(named().Frame(zstd("c038000000000001000003001061")), "does not declare a size");
  expect(named().Frame(zstd("003803001061")), "does not declare a size");
  expect(named().Frame(zstd("80380500000003001061")), "cannot be decompressed");
}

}  // namespace
}  // namespace kvorum::backup

#pragma once
// The contract of ObjectStore, as checks that each implementation's test runs on an empty store.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/random.h"
#include "base/strings.h"
#include "features/backup/store/object_store.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/run_threads.h"

namespace kvorum::backup {

// Appends `bytes` in chunks that match no buffer's size.
inline Status PutObject(ObjectStore& store, const std::string& name, std::string_view bytes) {
  constexpr size_t kChunk = 700'001;
  ASSIGN_OR_RETURN(const auto writer, store.NewWriter(name, bytes.size()));
  for (size_t i = 0; i < bytes.size(); i += kChunk) {
    RETURN_IF_ERROR(writer->Append(bytes.substr(i, kChunk)));
  }
  return writer->Commit();
}

inline StatusOr<std::string> GetObject(ObjectStore& store, const std::string& name) {
  constexpr size_t kChunk = 300'007;
  ASSIGN_OR_RETURN(const auto reader, store.NewReader(name));
  std::string bytes;
  while (true) {
    ASSIGN_OR_RETURN(const std::string chunk, reader->Read(kChunk));
    bytes += chunk;
    if (chunk.size() < kChunk) return bytes;
  }
}

// Returns the listing as "NAME:BYTES" and "DIRECTORY/", separated by spaces, or the error.
inline std::string Listing(ObjectStore& store, const std::string& directory,
                           const std::string& after = "") {
  const StatusOr<std::vector<ListedObject>> listed = store.List(directory, after);
  if (!listed.ok()) return listed.status().ToString();
  std::string text;
  for (const ListedObject& object : *listed) {
    StrAppend(&text, text.empty() ? "" : " ", object.name,
              object.is_directory ? "/" : StrCat(":", object.bytes));
  }
  return text;
}

inline std::string RandomBytes(size_t size) {
  const auto random = NewSeededRandom(size);
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random->Next());
  return bytes;
}

inline void CheckRoundTrips(ObjectStore& store) {
  for (const size_t size : {0, 1, 1 << 20, 8 << 20, (16 << 20) + 1}) {
    const std::string name = StrCat("sizes/", size);
    const std::string bytes = RandomBytes(size);
    ASSERT_OK(PutObject(store, name, bytes));
    ASSERT_OK_AND_ASSIGN(const std::string read, GetObject(store, name));
    EXPECT_TRUE(read == bytes) << name;
  }
  EXPECT_CODE(kNotFound, GetObject(store, "sizes/missing"));
  EXPECT_CODE(kNotFound, GetObject(store, "missing/missing"));
}

inline void CheckListingsAndDeletion(ObjectStore& store) {
  for (const char* name :
       {"list/b", "list/a/x", "list/a/y/z", "list/a-b", "list/a.c", "list-2/q"}) {
    ASSERT_OK(PutObject(store, name, "123"));
  }
  EXPECT_EQ(Listing(store, "list"), "a/ a-b:3 a.c:3 b:3");
  EXPECT_EQ(Listing(store, "list", "a"), "a-b:3 a.c:3 b:3");
  EXPECT_EQ(Listing(store, "list", "a-b"), "a.c:3 b:3");
  EXPECT_EQ(Listing(store, "list", "0"), "a/ a-b:3 a.c:3 b:3");
  EXPECT_EQ(Listing(store, "list", "b"), "");
  EXPECT_EQ(Listing(store, "list/a"), "x:3 y/");
  EXPECT_EQ(Listing(store, "lis"), "");
  EXPECT_EQ(Listing(store, ""), "list/ list-2/ sizes/");

  EXPECT_OK(store.Delete("list/a/x"));
  EXPECT_OK(store.Delete("list/a/x"));
  EXPECT_OK(store.Delete("missing/missing"));
  EXPECT_CODE(kNotFound, GetObject(store, "list/a/x"));
  EXPECT_EQ(Listing(store, "list/a"), "y/");
}

inline void CheckUncommittedObjectIsInvisible(ObjectStore& store) {
  {
    ASSERT_OK_AND_ASSIGN(const auto writer, store.NewWriter("v1/partial", 0));
    ASSERT_OK(writer->Append(std::string(9 << 20, 'x')));
    EXPECT_EQ(Listing(store, "v1"), "");
    EXPECT_CODE(kNotFound, GetObject(store, "v1/partial"));
  }
  EXPECT_EQ(Listing(store, "v1"), "");
}

// Writes and deletes objects in `shared/directory` from several threads.
inline void PutAndDeleteConcurrently(ObjectStore& store) {
  RunThreads(4, [&](int thread) {
    for (int i = 0; i < 10; ++i) {
      const std::string name = StrCat("shared/directory/", thread, "-", i);
      EXPECT_OK(PutObject(store, name, name));
      EXPECT_EQ(GetObject(store, name).value_or(""), name);
      EXPECT_OK(store.Delete(name));
    }
  });
}

// One object stays meanwhile. MinIO removes a directory with its last object, and can then reject a
// concurrent PUT there with AccessDenied. The uploaders retry after any error.
inline void CheckConcurrentCalls(ObjectStore& store) {
  ASSERT_OK(PutObject(store, "shared/directory/kept", ""));
  PutAndDeleteConcurrently(store);
  EXPECT_EQ(Listing(store, "shared/directory"), "kept:0");
  EXPECT_OK(store.Delete("shared/directory/kept"));
  EXPECT_EQ(Listing(store, "shared/directory"), "");
}

// S3 returns at most 1,000 names on a page.
inline void CheckLongListing(ObjectStore& store) {
  RunThreads(8, [&](int thread) {
    for (int i = thread; i < 1010; i += 8) EXPECT_OK(PutObject(store, StrCat("d/", 1000 + i), ""));
  });
  ASSERT_OK_AND_ASSIGN(const auto listed, store.List("d", "1004"));
  ASSERT_EQ(listed.size(), 1005);
  EXPECT_EQ(listed.front().name, "1005");
  EXPECT_EQ(listed.back().name, "2009");
}

// Leaves `store` cancelled.
inline void CheckContract(ObjectStore& store) {
  EXPECT_EQ(Listing(store, ""), "");
  CheckRoundTrips(store);
  CheckListingsAndDeletion(store);
  CheckUncommittedObjectIsInvisible(store);
  CheckConcurrentCalls(store);
  EXPECT_OK(store.DeleteAbandonedUploads(SystemClock().WallNow()));

  store.Cancel();
  EXPECT_CODE(kCancelled, PutObject(store, "late", "x"));
  EXPECT_CODE(kCancelled, GetObject(store, "list/b"));
  EXPECT_CODE(kCancelled, store.List("", ""));
  EXPECT_CODE(kCancelled, store.Delete("list/b"));
}

}  // namespace kvorum::backup

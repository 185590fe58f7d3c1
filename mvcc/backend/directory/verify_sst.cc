#include "mvcc/backend/directory/verify_sst.h"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <memory>

#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/small_files.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

StatusOr<std::vector<std::string>> ListLiveSstFiles(Env& env, const std::string& directory) {
  const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(env);
  rocksdb::Options options = MakeRocksDbOptions({}, rocksdb_env.get());
  if (HasTooManySstFiles(env, directory)) KeepFewFilesOpen(&options);
  std::unique_ptr<rocksdb::DB> db;
  RETURN_IF_ERROR(FromRocksDb(OpenDb(options, directory, DbAccess::kReadOnly, &db)));
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  std::vector<std::string> paths;
  for (const auto& file : files) paths.push_back(JoinPath(directory, file.relative_filename));
  std::ranges::sort(paths);
  return paths;
}

Status VerifySstFile(Env& env, const std::string& path) {
  const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(env);
  rocksdb::SstFileReader reader(MakeRocksDbOptions({}, rocksdb_env.get()));
  RETURN_IF_ERROR(FromRocksDb(reader.Open(path)));
  return FromRocksDb(reader.VerifyChecksum());
}

std::vector<std::string> FindUnreadableSstFiles(Env& env, const std::string& directory) {
  const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(env);
  std::vector<std::string> paths;
  for (const std::string& name : env.List(directory).value_or(std::vector<std::string>())) {
    if (!name.ends_with(".sst")) continue;
    const std::string path = JoinPath(directory, name);
    rocksdb::SstFileReader reader(MakeRocksDbOptions({}, rocksdb_env.get()));
    if (!reader.Open(path).ok()) paths.push_back(path);
  }
  return paths;
}

}  // namespace kvorum::mvcc

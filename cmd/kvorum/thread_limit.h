#pragma once
// Reports that a thread limit keeps the member from starting.

namespace kvorum {

// Makes the process log the cause and exit with code 1 if std::thread fails to start a thread and
// nothing handles that. RocksDB starts its threads in this way and cannot be unwound, so this is a
// terminate handler. Call it after InstallCrashHandler, which still reports all other exceptions.
void ExitAtThreadLimit();

}  // namespace kvorum

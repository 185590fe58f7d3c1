#pragma once
// The file of a listening Unix domain socket.

#include <string>

namespace kvorum {

// Removes a socket or an empty placeholder file at `path`. Anything else is kept, so a mistyped
// listen URL fails in bind() instead of deleting a file.
void RemoveSocketFile(const std::string& path);

}  // namespace kvorum

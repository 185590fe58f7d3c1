#pragma once
// Formats errno values as Go does.

#include <string>

namespace kvorum {

// Returns the text of strerror with a lower-case initial, such as "no such file or directory".
std::string GoErrno(int error);

}  // namespace kvorum

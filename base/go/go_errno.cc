#include "base/go/go_errno.h"

#include <cctype>
#include <cstring>

namespace kvorum {

std::string GoErrno(int error) {
  char buffer[128];
  std::string text = strerror_r(error, buffer, sizeof(buffer));
  if (!text.empty()) text[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[0])));
  return text;
}

}  // namespace kvorum

#include "features/backup/store/object_name.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>

#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum::backup {

bool IsNameComponent(std::string_view component) {
  if (component.empty() || component == "." || component == "..") return false;
  return std::ranges::all_of(component,
                             [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '.'; });
}

Status CheckObjectName(std::string_view name) {
  for (const absl::string_view component : absl::StrSplit(ToAbsl(name), '/')) {
    if (!IsNameComponent(ToStd(component))) {
      return absl::InvalidArgumentError("invalid object name " + GoQuote(name));
    }
  }
  return name.empty() ? absl::InvalidArgumentError("the object name is empty") : absl::OkStatus();
}

}  // namespace kvorum::backup

#pragma once
// Parses the XML of S3 responses into a tree, with expat.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::backup {

struct XmlElement {
  // Returns the first child named `child`, or an empty element if there is none.
  const XmlElement& Child(std::string_view child) const;
  // Returns the text of the first child named `child`, or "" if there is none.
  std::string Text(std::string_view child) const;

  std::string name;
  std::string text;
  std::vector<XmlElement> children;
};

// Returns the root element. Returns InvalidArgument for malformed XML, for a DTD, which could
// define entities, and for a document that is deeper or has more elements than any S3 response.
StatusOr<XmlElement> ParseXml(std::string_view document);

// Escapes `text` for use as the content of an element.
std::string EscapeXml(std::string_view text);

}  // namespace kvorum::backup

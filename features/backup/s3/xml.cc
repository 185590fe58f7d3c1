#include "features/backup/s3/xml.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/str_replace.h>
#include <expat.h>

#include <climits>
#include <utility>

#include "base/strings.h"

namespace kvorum::backup {
namespace {

constexpr size_t kMaxXmlDepth = 16;
constexpr size_t kMaxXmlElements = 200'000;

// Receives expat's events, some of which may still arrive after Reject.
struct XmlTreeBuilder {
  static void OnStart(void* data, const XML_Char* name, const XML_Char**) {
    auto& self = *static_cast<XmlTreeBuilder*>(data);
    self.open.push_back({.name = name});
    if (self.open.size() > kMaxXmlDepth || ++self.elements > kMaxXmlElements) {
      self.Reject("too many elements");
    }
  }
  static void OnEnd(void* data, const XML_Char*) {
    auto& self = *static_cast<XmlTreeBuilder*>(data);
    XmlElement element = std::move(self.open.back());
    self.open.pop_back();
    self.open.back().children.push_back(std::move(element));
  }
  static void OnText(void* data, const XML_Char* text, int size) {
    static_cast<XmlTreeBuilder*>(data)->open.back().text.append(text, size);
  }
  static void OnDoctype(void* data, const XML_Char*, const XML_Char*, const XML_Char*, int) {
    static_cast<XmlTreeBuilder*>(data)->Reject("a DTD is not allowed");
  }
  void Reject(const char* reason) {
    rejection = reason;
    XML_StopParser(parser, /*resumable=*/XML_FALSE);
  }

  XML_Parser parser;
  std::vector<XmlElement> open = {XmlElement()};  // The document, and the unclosed elements.
  size_t elements = 0;
  const char* rejection = nullptr;
};

}  // namespace

const XmlElement& XmlElement::Child(std::string_view child) const {
  static const auto* const none = new XmlElement;
  for (const XmlElement& element : children) {
    if (element.name == child) return element;
  }
  return *none;
}

std::string XmlElement::Text(std::string_view child) const { return Child(child).text; }

StatusOr<XmlElement> ParseXml(std::string_view document) {
  // A server may send white space to keep the connection alive during a slow operation.
  document.remove_prefix(std::min(document.find_first_not_of(" \t\r\n"), document.size()));
  if (document.size() > INT_MAX) return absl::InvalidArgumentError("invalid XML: too large");
  XmlTreeBuilder builder = {.parser = XML_ParserCreate(nullptr)};
  if (builder.parser == nullptr) return absl::ResourceExhaustedError("no memory to parse XML");
  const absl::Cleanup free_parser = [&builder] { XML_ParserFree(builder.parser); };
  XML_SetUserData(builder.parser, &builder);
  XML_SetElementHandler(builder.parser, XmlTreeBuilder::OnStart, XmlTreeBuilder::OnEnd);
  XML_SetCharacterDataHandler(builder.parser, XmlTreeBuilder::OnText);
  XML_SetStartDoctypeDeclHandler(builder.parser, XmlTreeBuilder::OnDoctype);
  if (XML_Parse(builder.parser, document.data(), static_cast<int>(document.size()), XML_TRUE) !=
      XML_STATUS_OK) {
    const char* const reason = builder.rejection != nullptr
                                   ? builder.rejection
                                   : XML_ErrorString(XML_GetErrorCode(builder.parser));
    return absl::InvalidArgumentError(StrCat("invalid XML: ", reason));
  }
  return std::move(builder.open.front().children.front());
}

std::string EscapeXml(std::string_view text) {
  return absl::StrReplaceAll(ToAbsl(text), {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}});
}

}  // namespace kvorum::backup

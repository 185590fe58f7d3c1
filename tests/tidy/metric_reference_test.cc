// Generates the list of kvorum's own metrics in docs/metrics.md. It reads their declarations,
// because the metrics that a running member exports depend on its flags, its history and its host.

#include <gtest/gtest.h>

#include <filesystem>
#include <iomanip>
#include <map>
#include <sstream>
#include <string>

#include "tests/testing/generated.h"
#include "tests/tidy/pages.h"

namespace kvorum::tidy {
namespace {

using HelpByMetric = std::map<std::string, std::string>;

// Reads adjacent string literals, and returns their concatenation.
std::string ReadLiterals(std::istream& in) {
  std::string text;
  for (std::string part; (in >> std::ws).peek() == '"' && in >> std::quoted(part);) text += part;
  return text;
}

// A declaration is `"kvorum_name", "Help."` or `"kvorum_name", .help = "Help."`. Any other literal
// with that prefix fails the test, so that no metric is omitted silently.
void AddDeclaredMetrics(const SourceFile& file, HelpByMetric* metrics) {
  for (size_t at = 0; (at = file.text.find("\"kvorum_", at)) != std::string::npos; ++at) {
    std::istringstream in(file.text.substr(at));
    const std::string name = ReadLiterals(in);
    std::string skipped;
    if (in.get() == ',' && (in >> std::ws).peek() == '.') std::getline(in, skipped, '=');
    const std::string help = ReadLiterals(in);
    EXPECT_TRUE(help.ends_with('.')) << file.path << ": no help sentence follows " << name;
    EXPECT_TRUE(metrics->emplace(name, help).second) << name << " is declared twice";
  }
}

TEST(MetricReferenceTest, TheGeneratedListIsCurrent) {
  const std::filesystem::path root = KVORUM_SOURCE_DIR;
  HelpByMetric metrics;
  for (const std::string& folder : kFolders) {
    if (folder == "tests") continue;
    for (const std::filesystem::path& path : FilesUnder(root / folder)) {
      if (path.extension() != ".cc" && path.extension() != ".h") continue;
      const SourceFile file = ReadSourceFile(root, path);
      // The catalog of faults only refers to metrics.
      if (file.path != "features/health/catalog.cc") AddDeclaredMetrics(file, &metrics);
    }
  }
  std::ostringstream list;
  for (const auto& [name, help] : metrics) {
    list << "- `" << name << "`: " << HelpAsMarkdown(help) << "\n";
  }
  ExpectGenerated(root / "docs/metrics.md", "from the help texts. -->\n\n", list.str());
}

}  // namespace
}  // namespace kvorum::tidy

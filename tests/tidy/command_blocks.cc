#include "tests/tidy/command_blocks.h"

#include <algorithm>
#include <regex>
#include <string>

namespace kvorum::tidy {
namespace {

// Returns the block without here-documents, comments and continuations, and with each quoted
// string reduced to one letter, or to "$(x)" if it runs a command.
std::string ShellStructure(const std::string& block) {
  static const std::regex here_document(R"(<<'?(\w+)'?([^\n]*\n)(?:[^\n]*\n)*?[ ]*\1\n)");
  static const std::regex token(R"(\\[\s\S]|'[^']*'|"(?:[^"\\]|\\[\s\S])*"|(?:^|[ ])#[^\n]*)",
                                std::regex::ECMAScript | std::regex::multiline);
  const std::string text = std::regex_replace(block, here_document, "$2");
  std::string structure;
  size_t copied = 0;
  for (std::sregex_iterator it(text.begin(), text.end(), token), end; it != end; ++it) {
    const std::string found = it->str();
    structure += it->prefix().str();
    copied = static_cast<size_t>(it->position() + it->length());
    if (found[0] == ' ' || found[0] == '#' || found == "\\\n") continue;
    structure += found[0] == '"' && found.find("$(") != std::string::npos ? "$(x)" : "x";
  }
  return structure + text.substr(copied);
}

// Returns the reason why the block can continue after an error, or an empty string.
std::string BlockProblem(const std::string& block) {
  static const std::regex preamble(
      R"(^(?:[ ]*(?:unset[ \w]*|(?:export )?(?:\w+=[^\s(;&|]*[ ]*)*)\n)*)");
  static const std::regex subshell(R"(\( set -euo pipefail\n((?:(?!\))[^\n]*\n)*)\)\s*)");
  static const std::regex joined_lines(R"((&&|\|)\s+)");
  static const std::regex separator(R"([;\n]\s*\S|\|\|)");
  static const std::regex ends_shell(R"((^|&&)\s*(set|exit|exec)\b)");
  static const std::regex piped_assignment(R"(\w=\$\([^)]*\|)");
  const std::string commands = std::regex_replace(ShellStructure(block), preamble, "",
                                                  std::regex_constants::format_first_only);
  if (std::smatch match; std::regex_match(commands, match, subshell)) {
    if (match.str(1).find("&&") == std::string::npos) return "";
    return "set -e ignores a failure before &&: put each command on its own line";
  }
  const std::string list = std::regex_replace(commands, joined_lines, "$1");
  if (std::regex_search(list, ends_shell)) return "the block can close the user's shell";
  if (std::regex_search(list, separator) || std::regex_search(list, piped_assignment)) {
    return "the block continues after an error: join its commands with &&, or put them between "
           "the lines '( set -euo pipefail' and ')'";
  }
  return "";
}

}  // namespace

Findings CheckCommandBlocks(const SourceFile& page) {
  Findings findings;
  std::string block;
  size_t number = 0;
  size_t opened_at = 0;  // Zero outside a shell block.
  size_t indent = 0;
  for (const std::string_view line : Lines(page.text)) {
    ++number;
    const size_t spaces = std::min(line.find_first_not_of(' '), line.size());
    const std::string_view text = line.substr(spaces);
    if (opened_at == 0) {
      if (text != "```sh" && text != "```bash" && text != "```shell") continue;
      opened_at = number;
      indent = spaces;
      block.clear();
    } else if (text == "```") {
      std::string problem = BlockProblem(block);
      if (!problem.empty()) findings.push_back({page.path, opened_at, std::move(problem)});
      opened_at = 0;
    } else {
      block.append(line.substr(std::min(indent, spaces))).push_back('\n');
    }
  }
  return findings;
}

}  // namespace kvorum::tidy

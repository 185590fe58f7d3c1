#include <string>
#include <string_view>

#include "tests/tidy/rules.h"

namespace kvorum::tidy {
namespace {

constexpr std::string_view kAwait = "co_await";

// Returns the offset of the first non-blank character at or after `i`, or code.size().
size_t NextSolid(std::string_view code, size_t i) {
  while (i < code.size() && IsBlank(code[i])) ++i;
  return i;
}

// Returns the offset of the last non-blank character before `i`, or npos.
size_t PreviousSolid(std::string_view code, size_t i) {
  while (i > 0 && IsBlank(code[i - 1])) --i;
  return i == 0 ? std::string_view::npos : i - 1;
}

bool IsOpen(char c) { return c == '(' || c == '[' || c == '{'; }
bool IsClose(char c) { return c == ')' || c == ']' || c == '}'; }

// Returns the offset of the bracket that closes the one at `open`, or code.size() if none does.
size_t Closing(std::string_view code, size_t open) {
  int depth = 0;
  for (size_t i = open; i < code.size(); ++i) {
    if (IsOpen(code[i])) ++depth;
    if (IsClose(code[i]) && --depth == 0) return i;
  }
  return code.size();
}

// Returns true if the [ at `i` begins a lambda rather than a subscript or an attribute.
bool IsLambda(std::string_view code, size_t i) {
  if (code[i] != '[' || code.substr(i, 2) == "[[" || (i > 0 && code[i - 1] == '[')) return false;
  const size_t before = PreviousSolid(code, i);
  if (before == std::string_view::npos) return true;
  const char c = code[before];
  if (c == ')' || c == ']' || c == '"' || c == '>') return false;
  return !IsIdentifierChar(c) || code.substr(0, before + 1).ends_with("return") ||
         code.substr(0, before + 1).ends_with(kAwait);
}

// Returns the capture list of the lambda at `open`, without its brackets.
std::string_view Captures(std::string_view code, size_t open) {
  return code.substr(open + 1, Closing(code, open) - open - 1);
}

// Returns the offset of the { that opens the body of the lambda at `open`, or npos.
size_t LambdaBody(std::string_view code, size_t open) {
  size_t i = NextSolid(code, Closing(code, open) + 1);
  while (i < code.size() && code[i] != '{') {
    if (code[i] == ';' || IsClose(code[i])) return std::string_view::npos;
    i = IsOpen(code[i]) ? Closing(code, i) + 1 : i + 1;
  }
  return i < code.size() ? i : std::string_view::npos;
}

bool HoldsCoroutineKeyword(std::string_view code) {
  return !FindWord(code, kAwait).empty() || !FindWord(code, "co_return").empty() ||
         !FindWord(code, "co_yield").empty();
}

}  // namespace

Findings CheckCoroutines(const SourceFile& file) {
  Findings found;
  if (!file.path.ends_with(".cc") && !file.path.ends_with(".h")) return found;
  const std::string text = CodeView(file.text);
  const std::string_view code = text;
  for (size_t i = code.find('['); i != std::string_view::npos; i = code.find('[', i + 1)) {
    if (!IsLambda(code, i) || Captures(code, i).empty()) continue;
    const size_t body = LambdaBody(code, i);
    if (body == std::string_view::npos) continue;
    const size_t end = Closing(code, body);
    const size_t next = NextSolid(code, end + 1);
    if (next >= code.size() || code[next] != '(') continue;
    if (HoldsCoroutineKeyword(code.substr(body, end - body))) {
      found.push_back(
          {file.path, LineOf(code, i),
           "coroutine lambda with captures called on the spot: its captures die first"});
    }
  }
  return found;
}

}  // namespace kvorum::tidy

#include "cmd/cli/command_line.h"

#include <absl/algorithm/container.h>
#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>

#include <algorithm>
#include <numeric>
#include <optional>

#include "base/go/go_quote.h"
#include "base/go/go_value.h"
#include "base/strings.h"
#include "cmd/cli/usage.h"

namespace kvorum::cli {
namespace {

// The maximum edit distance for suggesting a command in place of a mistyped name.
constexpr size_t kSuggestionDistanceMax = 2;

bool IsBoolFlag(const FlagSpec* flag) { return flag != nullptr && flag->kind == FlagKind::kBool; }

// Returns true if `word` is a flag that consumes the next word. As in cobra, unknown flags do, and
// --help is unknown until the command has been selected.
bool TakesNextWord(const CommandPath& path, std::string_view word) {
  if (!word.starts_with('-') || word.find('=') != std::string_view::npos) return false;
  const bool long_form = word.starts_with("--");
  if (!long_form && word.size() != 2) return false;
  const FlagSpec* const flag =
      long_form ? FindFlag(path, word.substr(2)) : FindShorthand(path, word[1]);
  return !IsBoolFlag(flag) || flag->name == kHelpCommand;
}

bool LooksLikeFlag(const CommandPath& path, std::string_view word) {
  return word.size() > 1 && word[0] == '-' &&
         (word[1] == '-' || FindShorthand(path, word[1]) != nullptr);
}

// Returns the position of the first word that is neither a flag nor a flag's value.
std::optional<size_t> FirstArgument(const CommandPath& path,
                                    const std::vector<std::string>& words) {
  for (size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    if (TakesNextWord(path, words[i])) {
      ++i;
    } else if (!words[i].empty() && words[i][0] != '-') {
      return i;
    }
  }
  return std::nullopt;
}

const Command* FindChild(const Command& command, std::string_view name) {
  std::vector<const Command*> beginning;
  for (const Command& child : command.commands) {
    if (child.name == name) return &child;
    if (child.name.starts_with(name)) beginning.push_back(&child);
  }
  return beginning.size() == 1 ? beginning[0] : nullptr;
}

// Returns the Levenshtein distance.
size_t Distance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 0; i < a.size(); ++i) {
    size_t diagonal = row[0];
    row[0] = i + 1;
    for (size_t j = 0; j < b.size(); ++j) {
      const size_t changed = diagonal + (a[i] == b[j] ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({changed, row[j] + 1, row[j + 1] + 1});
    }
  }
  return row.back();
}

std::string Suggestions(const Command& command, const std::string& typed) {
  const std::string lower = absl::AsciiStrToLower(typed);
  if (const auto other = command.other_programs.find(lower);
      other != command.other_programs.end()) {
    return StrCat("; use `", other->second, " ", lower, "`");
  }
  std::string list;
  for (const Command& child : command.commands) {
    if (child.name == kHelpCommand) continue;
    if (Distance(lower, child.name) <= kSuggestionDistanceMax || child.name.starts_with(lower)) {
      StrAppend(&list, "\t", child.name, "\n");
    }
  }
  return list.empty() ? "" : StrCat("\n\nDid you mean this?\n", list);
}

// Parses words into flag values and positional arguments.
class FlagParser {
 public:
  FlagParser(const CommandPath& path, const std::vector<std::string>& words)
      : path_(path), words_(words) {}

  ParsedFlags Run();

 private:
  void TakeLong(std::string_view word);
  void TakeShort(std::string_view letters);
  // Parses the first shorthand flag in `letters`, and returns the unconsumed letters.
  std::string_view TakeLetter(std::string_view letters);
  void Set(const FlagSpec& flag, std::string_view text);
  void WarnOfDoubts(const FlagSpec& flag, std::string_view text);
  // Consumes and returns the next word, or returns nullopt if there is none.
  std::optional<std::string_view> NextWord();
  void Fail(std::string text) { result_.error = std::move(text); }

  const CommandPath& path_;
  const std::vector<std::string>& words_;
  size_t next_ = 0;
  ParsedFlags result_;
};

ParsedFlags FlagParser::Run() {
  for (const FlagSpec* flag : LocalFlags(path_)) result_.values.Define(*flag);
  for (const FlagSpec* flag : InheritedFlags(path_)) result_.values.Define(*flag);
  while (next_ < words_.size() && result_.error.empty()) {
    const std::string& word = words_[next_++];
    if (word == "--") {
      result_.args.insert(result_.args.end(), words_.begin() + static_cast<ptrdiff_t>(next_),
                          words_.end());
      break;
    }
    if (word.size() < 2 || word[0] != '-') {
      result_.args.push_back(word);
    } else if (word[1] == '-') {
      TakeLong(word);
    } else {
      TakeShort(std::string_view(word).substr(1));
    }
  }
  return std::move(result_);
}

std::optional<std::string_view> FlagParser::NextWord() {
  if (next_ == words_.size()) return std::nullopt;
  return words_[next_++];
}

void FlagParser::TakeLong(std::string_view word) {
  const std::string_view name_and_value = word.substr(2);
  if (name_and_value[0] == '-' || name_and_value[0] == '=') {
    return Fail(StrCat("bad flag syntax: ", word));
  }
  const size_t equals = name_and_value.find('=');
  const std::string_view name = name_and_value.substr(0, equals);
  const FlagSpec* const flag = FindFlag(path_, name);
  if (flag == nullptr) return Fail(StrCat("unknown flag: --", name));
  const bool has_text = equals != std::string_view::npos;
  const std::string_view text = has_text ? name_and_value.substr(equals + 1) : "true";
  if (flag->may_follow_value && !result_.args.empty() && ParseGoBool(text).ok()) {
    if (!*ParseGoBool(text)) return;
    Set(*flag, result_.args.back());
    return result_.args.pop_back();
  }
  if (has_text || IsBoolFlag(flag)) return Set(*flag, text);
  const std::optional<std::string_view> value = NextWord();
  if (!value || (flag->may_follow_value && LooksLikeFlag(path_, *value))) {
    return Fail(StrCat("flag needs an argument: --", name));
  }
  Set(*flag, *value);
}

void FlagParser::TakeShort(std::string_view letters) {
  for (std::string_view rest = letters; !rest.empty() && result_.error.empty();) {
    rest = TakeLetter(rest);
  }
}

std::string_view FlagParser::TakeLetter(std::string_view letters) {
  const std::string quoted = GoQuoteByte(static_cast<unsigned char>(letters[0]));
  const FlagSpec* const flag = FindShorthand(path_, letters[0]);
  if (flag == nullptr) {
    Fail(StrCat("unknown shorthand flag: ", quoted, " in -", letters));
    return "";
  }
  const std::string_view rest = letters.substr(1);
  if (rest.size() > 1 && rest[0] == '=') {
    Set(*flag, rest.substr(1));
    return "";
  }
  if (IsBoolFlag(flag)) {
    Set(*flag, "true");
    return rest;
  }
  if (!rest.empty()) {
    Set(*flag, rest);
    return "";
  }
  const std::optional<std::string_view> value = NextWord();
  if (!value) {
    Fail(StrCat("flag needs an argument: ", quoted, " in -", letters));
  } else {
    Set(*flag, *value);
  }
  return "";
}

// Only a command's own string flags select keys or name files. Scripts repeat the others on
// purpose, to override a default.
void FlagParser::WarnOfDoubts(const FlagSpec& flag, std::string_view text) {
  if (flag.kind != FlagKind::kString || !absl::c_linear_search(LocalFlags(path_), &flag)) return;
  if (result_.values.changed(flag.name) && result_.values.Text(flag.name) != text) {
    result_.warnings.push_back(
        StrCat("--", flag.name, " is given more than once, and only the last value counts"));
  }
  const bool is_destination = flag.directory || flag.name == "output";
  const size_t scheme_end = text.find("://");
  const bool is_url = scheme_end != std::string_view::npos && scheme_end + 1 == text.find('/');
  if (is_destination && (is_url || text.starts_with("~/"))) {
    result_.warnings.push_back(StrCat("--", flag.name, " takes a local path, so ", GoQuote(text),
                                      " is relative to the current directory"));
  }
}

void FlagParser::Set(const FlagSpec& flag, std::string_view text) {
  WarnOfDoubts(flag, text);
  const Status status = result_.values.Set(flag, text);
  if (status.ok()) return;
  const std::string name =
      flag.shorthand.empty() ? "--" + flag.name : StrCat("-", flag.shorthand, ", --", flag.name);
  Fail(StrCat("invalid argument ", GoQuote(text), " for \"", name,
              "\" flag: ", ToStd(status.message())));
}

}  // namespace

Found FindCommand(const Command& root, const std::vector<std::string>& words) {
  Found found{.path = {&root}, .words = words};
  for (;;) {
    const Command& command = *found.path.back();
    const std::optional<size_t> first = FirstArgument(found.path, found.words);
    if (!first) return found;
    const std::string& name = found.words[*first];
    const Command* const child = FindChild(command, name);
    if (child == nullptr) {
      if (&command == &root) {
        found.error = StrCat("unknown command ", GoQuote(name), " for ", GoQuote(root.name),
                             Suggestions(command, name));
      }
      return found;
    }
    found.words.erase(found.words.begin() + static_cast<ptrdiff_t>(*first));
    found.path.push_back(child);
  }
}

ParsedFlags ParseFlags(const CommandPath& path, const std::vector<std::string>& words) {
  return FlagParser(path, words).Run();
}

std::string CheckArguments(const Invocation& invocation) {
  const Command& command = *invocation.path.back();
  const std::vector<std::string>& args = invocation.args;
  if (command.exact_args >= 0 && args.size() != static_cast<size_t>(command.exact_args)) {
    return StrCat("accepts ", command.exact_args, " arg(s), received ", args.size());
  }
  for (const std::string& arg : args) {
    if (command.valid_args.empty() || absl::c_linear_search(command.valid_args, arg)) continue;
    return StrCat("invalid argument ", GoQuote(arg), " for ", GoQuote(PathText(invocation.path)));
  }
  std::vector<std::string> missing;
  for (const FlagSpec* flag : LocalFlags(invocation.path)) {
    if (flag->required && !invocation.flags.changed(flag->name)) missing.push_back(flag->name);
  }
  if (missing.empty()) return "";
  return StrCat("required flag(s) \"", absl::StrJoin(missing, "\", \""), "\" not set");
}

}  // namespace kvorum::cli

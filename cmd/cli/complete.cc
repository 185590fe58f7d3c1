#include "cmd/cli/complete.h"

#include <absl/strings/str_join.h>

#include <algorithm>

#include "base/strings.h"
#include "cmd/cli/command_line.h"
#include "cmd/cli/usage.h"

namespace kvorum::cli {
namespace {

constexpr std::string_view kRequest = "__complete";
constexpr std::string_view kRequestWithoutTexts = "__completeNoDesc";

struct Candidate {
  std::string word;
  std::string text = {};
};

struct Completions {
  std::vector<Candidate> candidates;
  Directive directive = kCompleteFiles;
  std::string error;
};

// Finds the completions of `last`, the word that follows `words`.
class Completer {
 public:
  Completer(const Command& root, std::vector<std::string> words, std::string last)
      : root_(root), words_(std::move(words)), last_(std::move(last)) {}

  Completions Run();

 private:
  // Returns the flag whose value is being completed, or null, and removes that flag from the input.
  const FlagSpec* TakeOpenFlag();
  // Handles "--flag=value" and "-f=value". `equals` is the position of '='.
  const FlagSpec* TakeFlagBefore(size_t equals);
  void CompleteValue(const FlagSpec& flag);
  void CompleteFlagNames();
  void CompleteArgument();
  void AddFlag(const FlagSpec& flag);
  bool AddMissingFlags();
  void AddCommands(const Command& command);
  void AddHelpTopics();
  void Add(std::string word, std::string text = "") {
    if (word.starts_with(last_)) response_.candidates.push_back({std::move(word), std::move(text)});
  }

  const Command& root_;
  std::vector<std::string> words_;
  std::string last_;
  Found found_;
  ParsedFlags parsed_;
  Completions response_;
};

const FlagSpec* Completer::TakeFlagBefore(size_t equals) {
  const bool long_form = last_.starts_with("--");
  const std::string name = long_form ? last_.substr(2, equals - 2) : last_.substr(equals - 1, 1);
  const FlagSpec* const flag =
      long_form ? FindFlag(found_.path, name) : FindShorthand(found_.path, name[0]);
  if (flag == nullptr) {
    response_.error =
        StrCat("Subcommand '", found_.path.back()->name, "' does not support flag '", name, "'");
  }
  last_ = last_.substr(equals + 1);
  return flag;
}

const FlagSpec* Completer::TakeOpenFlag() {
  if (last_.starts_with('-')) {
    const size_t equals = last_.find('=');
    return equals == std::string::npos ? nullptr : TakeFlagBefore(equals);
  }
  if (found_.words.empty()) return nullptr;
  const std::string& before = found_.words.back();
  if (before.size() < 2 || before[0] != '-' || before.find('=') != std::string::npos) {
    return nullptr;
  }
  const FlagSpec* const flag = before[1] == '-' ? FindFlag(found_.path, before.substr(2))
                                                : FindShorthand(found_.path, before.back());
  if (flag == nullptr || flag->kind == FlagKind::kBool) return nullptr;
  found_.words.pop_back();
  return flag;
}

void Completer::CompleteValue(const FlagSpec& flag) {
  if (flag.directory) response_.directive = kCompleteDirectories;
  // Offers all choices, because the shell knows where the value starts and filters by prefix.
  for (const std::string& choice : flag.choices) response_.candidates.push_back({choice});
}

void Completer::AddFlag(const FlagSpec& flag) {
  if (parsed_.values.changed(flag.name)) return;
  Add("--" + flag.name, flag.help);
  if (!flag.shorthand.empty()) Add("-" + flag.shorthand, flag.help);
}

bool Completer::AddMissingFlags() {
  const size_t before = response_.candidates.size();
  for (const FlagSpec* flag : LocalFlags(found_.path)) {
    if (flag->required) AddFlag(*flag);
  }
  return response_.candidates.size() > before;
}

void Completer::CompleteFlagNames() {
  response_.directive = kCompleteNothingElse;
  if (AddMissingFlags()) return;
  for (const FlagSpec* flag : InheritedFlags(found_.path)) AddFlag(*flag);
  for (const FlagSpec* flag : LocalFlags(found_.path)) AddFlag(*flag);
}

void Completer::AddCommands(const Command& command) {
  for (const Command& child : command.commands) {
    Add(child.name, child.summary);
    response_.directive = kCompleteNothingElse;
  }
}

void Completer::AddHelpTopics() {
  response_.directive = kCompleteNothingElse;
  const Found topic = FindCommand(root_, parsed_.args);
  if (topic.error.empty()) AddCommands(*topic.path.back());
}

void Completer::CompleteArgument() {
  const Command& command = *found_.path.back();
  const bool first = parsed_.args.empty();
  const auto given = [this](const FlagSpec& flag) { return parsed_.values.changed(flag.name); };
  if (first && std::ranges::none_of(command.flags, given)) AddCommands(command);
  AddMissingFlags();
  if (!command.valid_args.empty() && first) {
    for (const std::string& arg : command.valid_args) Add(arg);
    response_.directive = kCompleteNothingElse;
  }
  if (command.name == kHelpCommand) AddHelpTopics();
}

Completions Completer::Run() {
  found_ = FindCommand(root_, words_);
  if (!found_.error.empty()) {
    response_.error =
        StrCat("unable to find a command for arguments: [", absl::StrJoin(words_, " "), "]");
    return response_;
  }
  const bool flags_ended = std::ranges::find(found_.words, "--") != found_.words.end();
  const FlagSpec* const flag = flags_ended ? nullptr : TakeOpenFlag();
  if (!response_.error.empty()) return response_;
  parsed_ = ParseFlags(found_.path, found_.words);
  if (!parsed_.error.empty()) {
    response_.error = StrCat("Error while parsing flags from args [",
                             absl::StrJoin(found_.words, " "), "]: ", parsed_.error);
  } else if (parsed_.values.Bool(kHelpCommand)) {
    response_.directive = kCompleteNothingElse;
  } else if (flag != nullptr) {
    CompleteValue(*flag);
  } else if (last_.starts_with('-') && last_.find('=') == std::string::npos && !flags_ended) {
    CompleteFlagNames();
  } else {
    CompleteArgument();
  }
  return response_;
}

std::string_view DirectiveName(Directive directive) {
  switch (directive) {
    case kCompleteFiles:
      return "ShellCompDirectiveDefault";
    case kCompleteNothingElse:
      return "ShellCompDirectiveNoFileComp";
    case kCompleteDirectories:
      return "ShellCompDirectiveFilterDirs";
  }
  return "";
}

}  // namespace

bool IsCompletionRequest(const std::vector<std::string>& words) {
  return !words.empty() && (words[0] == kRequest || words[0] == kRequestWithoutTexts);
}

int Complete(const Command& root, const std::vector<std::string>& words,
             const CommandContext& context) {
  if (words.size() < 2) {
    *context.err << "Error: requires at least 1 arg(s), only received 0\n";
    return kExitError;
  }
  const bool texts = words[0] == kRequest;
  const Completions completions =
      Completer(root, {words.begin() + 1, words.end() - 1}, words.back()).Run();
  if (!completions.error.empty()) *context.err << "[Debug] [Error] " << completions.error << "\n";
  for (const Candidate& candidate : completions.candidates) {
    *context.out << candidate.word;
    if (texts && !candidate.text.empty()) *context.out << "\t" << candidate.text;
    *context.out << "\n";
  }
  *context.out << ":" << completions.directive << "\n";
  *context.err << "Completion ended with directive: " << DirectiveName(completions.directive)
               << "\n";
  return 0;
}

}  // namespace kvorum::cli

#include "features/backup/s3/credential_process.h"

#include <absl/strings/ascii.h>

#include <utility>

#include "base/go/go_quote.h"
#include "features/backup/s3/child_process.h"

namespace kvorum::backup {
namespace {

// The timeout is that of the AWS SDK for Go.
constexpr ChildLimits kCredentialProcessLimits = {.timeout = std::chrono::minutes(1),
                                                  .max_output_bytes = 64 << 10};

StatusOr<IssuedCredentials> ParseProcessOutput(const std::string& output) {
  auto fields = ParseJsonFields(output);
  if (!fields) return absl::InvalidArgumentError("its output is not a JSON object");
  auto& field = *fields;
  if (field["version"] != "1") return absl::InvalidArgumentError("its output lacks \"Version\": 1");
  return WithExpiration({field["accesskeyid"], field["secretaccesskey"], field["sessiontoken"]},
                        field["expiration"], SystemClock().WallNow());
}

StatusOr<IssuedCredentials> RunCredentialProcess(const std::vector<std::string>& arguments,
                                                 Cancellation& cancellation) {
  // The arguments may be secret, and so may an assignment that was meant for a shell.
  const std::string& program = arguments.front();
  const std::string context = "credential_process " + GoQuote(program.substr(0, program.find('=')));
  const StatusOr<std::string> output =
      RunChildProcess(arguments, kCredentialProcessLimits, cancellation);
  RETURN_IF_ERROR(output.status(), context);
  StatusOr<IssuedCredentials> issued = ParseProcessOutput(*output);
  RETURN_IF_ERROR(issued.status(), context);
  return issued;
}

}  // namespace

StatusOr<std::vector<std::string>> SplitCommand(std::string_view command) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = 0;
  for (size_t i = 0; i < command.size(); ++i) {
    const char c = command[i];
    if (quote == 0 && absl::ascii_isspace(c)) {
      in_word = false;
      continue;
    }
    if (!in_word && (c == '#' || c == ';')) break;
    if (!std::exchange(in_word, true)) words.emplace_back();
    const char next = i + 1 < command.size() ? command[i + 1] : '\0';
    const bool escapes = quote == 0 ? next != 0 : quote == '"' && (next == '"' || next == '\\');
    if (c == '\\' && escapes) {
      words.back() += command[++i];
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (quote != 0 && c == quote) {
      quote = 0;
    } else {
      words.back() += c;
    }
  }
  if (quote != 0) return absl::InvalidArgumentError("credential_process has an unclosed quote");
  if (words.empty()) return absl::InvalidArgumentError("credential_process names no program");
  return words;
}

StatusOr<CredentialProvider> NewProcessProvider(std::string_view command) {
  ASSIGN_OR_RETURN(const std::vector<std::string> arguments, SplitCommand(command));
  return CredentialProvider{.fetch = [arguments](Cancellation& cancellation) {
    return RunCredentialProcess(arguments, cancellation);
  }};
}

}  // namespace kvorum::backup

// The shell completion scripts; complete.h describes the protocol. Each script runs the program
// under the name that the user typed and offers its candidates, plus files or directories if the
// directive requests them.
#include <absl/strings/str_replace.h>

#include "base/check.h"
#include "base/strings.h"
#include "cmd/cli/complete.h"

namespace kvorum::cli {
namespace {

// PROGRAM is a placeholder for the program's name.
constexpr std::string_view kBash = R"sh(# bash completion for PROGRAM
# For this shell, and as a line of ~/.bashrc for all new ones:
#   source <(PROGRAM completion bash)
_PROGRAM_complete() {
  local -a words=() lines=()
  local i word
  # Readline takes "--flag=value" for three words.
  for ((i = 1; i <= COMP_CWORD; i++)); do
    word=${COMP_WORDS[i]}
    if ((${#words[@]} > 0)) && [[ $word == = || ${COMP_WORDS[i - 1]} == = ]]; then
      words[-1]+=$word
    else
      words+=("$word")
    fi
  done
  mapfile -t lines < <("${COMP_WORDS[0]}" __completeNoDesc "${words[@]}" 2>/dev/null)
  ((${#lines[@]} > 0)) || return 0
  local directive=${lines[-1]#:} current=${COMP_WORDS[COMP_CWORD]}
  unset 'lines[-1]'
  [[ $current == = ]] && current=
  mapfile -t COMPREPLY < <(compgen -W "${lines[*]}" -- "$current")
  if ((directive & 16)); then
    compopt -o filenames
    mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -d -- "$current")
  elif ((!(directive & 4) && ${#COMPREPLY[@]} == 0)); then
    compopt -o default
  fi
}
complete -F _PROGRAM_complete PROGRAM
)sh";

constexpr std::string_view kZsh = R"sh(#compdef PROGRAM
# zsh completion for PROGRAM
# For this shell, and as a line of ~/.zshrc for all new ones:
#   source <(PROGRAM completion zsh)
_PROGRAM() {
  local -a lines candidates
  local line word directive
  lines=("${(@f)$("${words[1]}" __complete "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  directive=${lines[-1]#:}
  for line in "${(@)lines[1,-2]}"; do
    word=${line%%$'\t'*}
    candidates+=("${word//:/\\:}:${line#*$'\t'}")
  done
  compset -P '--*='
  (( ${#candidates} )) && _describe -V 'completions' candidates
  if (( directive & 16 )); then
    _files -/
  elif (( !(directive & 4) && ! ${#candidates} )); then
    _files
  fi
}
if [[ ${funcstack[1]} == _PROGRAM ]]; then
  _PROGRAM "$@"
else
  (( ${+functions[compdef]} )) || { autoload -Uz compinit && compinit }
  compdef _PROGRAM PROGRAM
fi
)sh";

constexpr std::string_view kFish = R"sh(# fish completion for PROGRAM
# For this shell:
#   PROGRAM completion fish | source
# For all new ones:
#   PROGRAM completion fish > ~/.config/fish/completions/PROGRAM.fish
function __PROGRAM_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l lines ($words[1] __complete $words[2..-1] "$current" 2>/dev/null)
    test (count $lines) -gt 0; or return
    set -l directive (string replace ':' '' -- $lines[-1])
    set -e lines[-1]
    set -l prefix (string match -r -- '^--[^=]*=' "$current")
    set -l value (string replace -- "$prefix" '' "$current")
    if test (math "bitand($directive, 16)") -ne 0
        set -a lines (__fish_complete_directories "$value" '')
    else if test (math "bitand($directive, 4)") -eq 0; and test (count $lines) -eq 0
        set lines (__fish_complete_path "$value")
    end
    for line in $lines
        printf '%s\n' "$prefix$line"
    end
end
complete -c PROGRAM -e
complete -c PROGRAM -f -a '(__PROGRAM_complete)'
)sh";

constexpr std::string_view kPowershell = R"sh(# powershell completion for PROGRAM
# For this shell, and as a line of $PROFILE for all new ones:
#   PROGRAM completion powershell | Out-String | Invoke-Expression
Register-ArgumentCompleter -Native -CommandName 'PROGRAM' -ScriptBlock {
    param($wordToComplete, $commandAst, $cursorPosition)
    $words = @($commandAst.CommandElements | ForEach-Object { "$_" })
    $before = @($words | Select-Object -Skip 1)
    if ($wordToComplete -ne '' -and $before.Count -gt 0) {
        $before = @($before | Select-Object -SkipLast 1)
    }
    $last = if ($wordToComplete -eq '') { '""' } else { $wordToComplete }
    $lines = @(& $words[0] __complete @before $last 2>$null)
    if ($lines.Count -eq 0) { return }
    $lines | Select-Object -SkipLast 1 | ForEach-Object {
        $name, $text = $_ -split "`t", 2
        if (-not $text) { $text = $name }
        if ($name -like "$wordToComplete*") {
            [System.Management.Automation.CompletionResult]::new(
                $name, $name, 'ParameterValue', $text)
        }
    }
}
)sh";

std::string_view Template(std::string_view shell) {
  if (shell == "bash") return kBash;
  if (shell == "zsh") return kZsh;
  if (shell == "fish") return kFish;
  CHECK(shell == "powershell");
  return kPowershell;
}

}  // namespace

std::string CompletionScript(std::string_view shell, std::string_view program) {
  return absl::StrReplaceAll(ToAbsl(Template(shell)), {{"PROGRAM", ToAbsl(program)}});
}

}  // namespace kvorum::cli

#pragma once
// A transcript is a text file with a scenario's commands and their expected output.
//
//   # Comments may precede the file and any block.
//   cluster voters=3
//   campaign 1
//   run
//   ----
//   1 candidate, syncs term 1 vote 1 commit 0
//   1->2 Vote term 1 last 0@0
//
// A block consists of comments, commands, a line of four dashes, and the output up to an empty
// line.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::raft::testing {

struct TranscriptBlock {
  std::vector<std::string> comments;  // with their '#'
  std::vector<std::string> commands;
  std::vector<std::string> output;
};

// Returns InvalidArgument, naming the line, if `text` does not have this form.
StatusOr<std::vector<TranscriptBlock>> ParseTranscript(std::string_view text);
std::string FormatTranscript(const std::vector<TranscriptBlock>& blocks);

}  // namespace kvorum::raft::testing

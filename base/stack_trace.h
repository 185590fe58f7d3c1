#pragma once
// Captures and symbolizes stack traces.

#include <span>
#include <string>

namespace kvorum {

// Fills `frames` with return addresses, innermost first and starting at the caller's caller, and
// returns the filled part. It uses the unwind tables, so it does not need frame pointers.
std::span<void* const> CaptureStack(std::span<void*> frames);

// Returns, for example, "kvorum::wal::Wal::Save() 0x5581c0de". An unknown symbol is shown as "?".
std::string DescribeFrame(void* frame);

}  // namespace kvorum

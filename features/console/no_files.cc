// Replaces the embedded files in a build that cannot bundle them.

#include "features/console/files.h"

namespace kvorum::console {

std::span<const EmbeddedFile> EmbeddedFiles() { return {}; }

}  // namespace kvorum::console

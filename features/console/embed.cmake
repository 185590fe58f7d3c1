# Writes the definition of EmbeddedFiles (features/console/files.h). The output depends only on the names and
# contents of the files.
#
#   cmake -DGZIP=<program> -DFILES=<name>=<path>;... -DOUTPUT=<file> -P embed.cmake

cmake_minimum_required(VERSION 3.25)

# Sets `variable` to a std::string_view expression with the bytes of the file.
function(literal_of variable path)
  file(SIZE "${path}" size)
  file(READ "${path}" hex HEX)
  string(REGEX REPLACE ".." "\\\\x\\0" escaped "${hex}")
  set(${variable} "{\"${escaped}\", ${size}}" PARENT_SCOPE)
endfunction()

set(entries "")
foreach(file ${FILES})
  string(REGEX MATCH "^([^=]+)=(.+)$" file "${file}")
  set(name "${CMAKE_MATCH_1}")
  set(path "${CMAKE_MATCH_2}")
  file(SHA256 "${path}" hash)
  string(SUBSTRING ${hash} 0 32 hash)
  execute_process(COMMAND "${GZIP}" -9 -n
    INPUT_FILE "${path}" OUTPUT_FILE "${OUTPUT}.gz" COMMAND_ERROR_IS_FATAL ANY)
  literal_of(bytes "${path}")
  literal_of(gzip_bytes "${OUTPUT}.gz")
  string(APPEND entries "    {\"${name}\", \"${hash}\",\n     ${bytes},\n     ${gzip_bytes}},\n")
endforeach()
file(REMOVE "${OUTPUT}.gz")

file(WRITE "${OUTPUT}" "#include \"features/console/files.h\"

namespace kvorum::console {

constexpr EmbeddedFile kFiles[] = {
${entries}};

std::span<const EmbeddedFile> EmbeddedFiles() { return kFiles; }

}  // namespace kvorum::console
")

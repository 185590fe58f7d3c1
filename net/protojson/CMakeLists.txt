# Parses untrusted JSON into Protobuf messages and prints them, for the JSON gateway and the web
# console. Start with json_parser.h.
kvorum_library(kvorum_protojson
  SOURCES json_parser.cc json_printer.cc json_reader.cc json_scanner.cc json_values.cc
  DEPS kvorum_base kvorum_proto)

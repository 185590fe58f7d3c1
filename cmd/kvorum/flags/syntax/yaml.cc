#include "cmd/kvorum/flags/syntax/yaml.h"

#include <yaml.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cmd/kvorum/flags/syntax/yaml_scalar.h"

namespace kvorum::flags {
namespace {

using Json = nlohmann::json;

// Limits alias expansion, which can otherwise grow exponentially.
constexpr size_t kCopiedNodesMax = 100'000;
constexpr size_t kDepthMax = 500;

Status Error(std::string_view what) { return absl::InvalidArgumentError(StrCat("yaml: ", what)); }

std::string TextOf(const yaml_char_t* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

// Reads libyaml's parser events one at a time.
class EventReader {
 public:
  explicit EventReader(std::string_view text) {
    ok_ = yaml_parser_initialize(&parser_) != 0;
    if (!ok_) return;
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text.data()),
                                 text.size());
  }
  ~EventReader() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  EventReader(const EventReader&) = delete;
  EventReader& operator=(const EventReader&) = delete;

  // The event remains valid until the next call.
  StatusOr<const yaml_event_t*> Next() {
    yaml_event_delete(&event_);
    if (ok_) ok_ = yaml_parser_parse(&parser_, &event_) != 0;
    if (!ok_) return Problem();
    return &event_;
  }

 private:
  // Reports the same line as Go's package, which counts from 0 in parser errors.
  Status Problem() const {
    const std::string what =
        parser_.problem == nullptr ? "unknown problem parsing YAML content" : parser_.problem;
    size_t line = parser_.problem_mark.line;
    if (line == 0) {
      line = parser_.context_mark.line;
    } else if (parser_.error == YAML_SCANNER_ERROR) {
      ++line;
    }
    return Error(line == 0 ? what : StrCat("line ", line, ": ", what));
  }

  yaml_parser_t parser_ = {};
  yaml_event_t event_ = {};
  bool ok_ = false;
};

// Builds the JSON of one document from its events.
class JsonBuilder {
 public:
  enum class Scalars { kResolved, kAsWritten };

  explicit JsonBuilder(Scalars scalars) : scalars_(scalars) {}

  Json Take() { return std::move(root_); }
  const std::set<std::string>& repeated_keys() const { return repeated_keys_; }

  Status Add(const yaml_event_t& event) {
    switch (event.type) {
      case YAML_SCALAR_EVENT:
        return AddScalar(event);
      case YAML_ALIAS_EVENT:
        return AddCopy(TextOf(event.data.alias.anchor));
      case YAML_SEQUENCE_START_EVENT:
        return Open(Json::array(), TextOf(event.data.sequence_start.anchor));
      case YAML_MAPPING_START_EVENT:
        return Open(Json::object(), TextOf(event.data.mapping_start.anchor));
      case YAML_SEQUENCE_END_EVENT:
      case YAML_MAPPING_END_EVENT:
        return Close();
      default:
        return absl::OkStatus();  // Stream and document events.
    }
  }

 private:
  struct Node {
    Json json;
    size_t nodes = 1;  // This node and all its descendants.
    size_t depth = 1;
  };
  struct OpenNode {
    Node node;
    std::string anchor;              // Empty if the node has no anchor.
    std::optional<std::string> key;  // The key whose value comes next.
    bool merges = false;             // True if that key is `<<`.
  };

  bool AwaitsKey() const {
    return !open_.empty() && open_.back().node.json.is_object() && !open_.back().key;
  }

  Status AddScalar(const yaml_event_t& event) {
    const auto& scalar = event.data.scalar;
    const std::string text(reinterpret_cast<const char*>(scalar.value), scalar.length);
    const bool plain = scalar.plain_implicit != 0;
    if (AwaitsKey() && text == "<<" && plain) {
      open_.back().merges = true;
      open_.back().key.emplace();
      return absl::OkStatus();
    }
    const std::string tag = scalar.tag != nullptr ? TextOf(scalar.tag) : plain ? "?" : "!";
    ASSIGN_OR_RETURN(Json value, ResolveScalar(text, tag));
    if (scalars_ == Scalars::kAsWritten && !value.is_null()) value = text;
    return Add({.json = std::move(value)}, TextOf(scalar.anchor));
  }

  Status AddCopy(const std::string& anchor) {
    const auto named = [&](const OpenNode& node) { return node.anchor == anchor; };
    if (std::any_of(open_.begin(), open_.end(), named)) {
      return Error(StrCat("anchor '", anchor, "' value contains itself"));
    }
    const auto it = anchored_.find(anchor);
    if (it == anchored_.end()) return Error(StrCat("unknown anchor '", anchor, "' referenced"));
    RETURN_IF_ERROR(CountCopy(it->second));
    return Add(it->second, "");
  }

  Status CountCopy(const Node& node) {
    copied_nodes_ += node.nodes;
    if (copied_nodes_ <= kCopiedNodesMax && open_.size() + node.depth <= kDepthMax) {
      return absl::OkStatus();
    }
    return Error("document contains excessive aliasing");
  }

  Status Open(Json json, std::string anchor) {
    if (open_.size() == kDepthMax) return Error(StrCat("exceeded max depth of ", kDepthMax));
    open_.push_back({.node = {.json = std::move(json)}, .anchor = std::move(anchor)});
    return absl::OkStatus();
  }

  Status Close() {
    OpenNode closed = std::move(open_.back());
    open_.pop_back();
    return Add(std::move(closed.node), closed.anchor);
  }

  Status Add(Node node, const std::string& anchor) {
    if (!anchor.empty()) {
      // Storing an anchor counts as a copy too, because anchors can be nested.
      RETURN_IF_ERROR(CountCopy(node));
      anchored_[anchor] = node;
    }
    if (open_.empty()) {
      root_ = std::move(node.json);
      return absl::OkStatus();
    }
    const bool is_key = AwaitsKey();
    OpenNode& parent = open_.back();
    parent.node.nodes += node.nodes;
    parent.node.depth = std::max(parent.node.depth, node.depth + 1);
    if (parent.node.json.is_array()) {
      parent.node.json.push_back(std::move(node.json));
      return absl::OkStatus();
    }
    if (is_key) return SetKey(node.json, &parent);
    const std::string key = *std::exchange(parent.key, std::nullopt);
    if (std::exchange(parent.merges, false)) return Merge(node.json, &parent.node.json);
    Json& value = parent.node.json[key];
    // Overriding a value that "<<" has merged is not a repetition.
    const bool repeated = open_.size() == 1 && !written_keys_.insert(key).second;
    if (repeated && !value.is_null() && value != node.json) repeated_keys_.insert(key);
    value = std::move(node.json);
    return absl::OkStatus();
  }

  static Status SetKey(const Json& key, OpenNode* map) {
    if (key.is_null() || key.is_structured()) {
      return Error(StrCat("invalid map key: ", key.type_name()));
    }
    map->key = key.is_string() ? key.get<std::string>() : key.dump();
    return absl::OkStatus();
  }

  static Status Merge(const Json& value, Json* map) {
    const auto is_map = [](const Json& json) { return json.is_object(); };
    if (value.is_object()) {
      map->update(value);
      return absl::OkStatus();
    }
    if (!value.is_array() || !std::all_of(value.begin(), value.end(), is_map)) {
      return Error("map merge requires map or sequence of maps as the value");
    }
    // Merge in reverse, so that the first mapping takes precedence.
    for (auto it = value.rbegin(); it != value.rend(); ++it) map->update(*it);
    return absl::OkStatus();
  }

  const Scalars scalars_;
  Json root_;
  std::set<std::string> written_keys_;  // Only those at the top level.
  std::set<std::string> repeated_keys_;
  std::vector<OpenNode> open_;
  std::map<std::string, Node> anchored_;
  size_t copied_nodes_ = 0;
};

}  // namespace

StatusOr<Yaml> ParseYaml(std::string_view text) {
  EventReader events(text);
  JsonBuilder builder(JsonBuilder::Scalars::kResolved);
  JsonBuilder as_written(JsonBuilder::Scalars::kAsWritten);
  Yaml yaml;
  for (yaml_event_type_t type = YAML_NO_EVENT; type != YAML_DOCUMENT_END_EVENT;) {
    ASSIGN_OR_RETURN(const yaml_event_t* const event, events.Next());
    type = event->type;
    if (type == YAML_STREAM_END_EVENT) return yaml;
    RETURN_IF_ERROR(builder.Add(*event));
    RETURN_IF_ERROR(as_written.Add(*event));
  }
  yaml.json = builder.Take();
  yaml.repeated_keys = builder.repeated_keys();
  yaml.as_written = as_written.Take();
  const StatusOr<const yaml_event_t*> behind = events.Next();
  yaml.more = !behind.ok() || (*behind)->type != YAML_STREAM_END_EVENT;
  return yaml;
}

}  // namespace kvorum::flags

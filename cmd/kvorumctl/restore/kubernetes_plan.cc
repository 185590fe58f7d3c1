#include "cmd/kvorumctl/restore/kubernetes_plan.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/strings.h"
#include "cmd/cli/printable.h"
#include "cmd/kvorumctl/restore/kubernetes_metadata.h"

namespace kvorum::ctl::restore {
namespace {

// The namespace controller updates a terminating namespace only when its conditions change.
constexpr int kNamespaceVersionsMax = 1000;

// Returns the last revision before `terminating` at which the namespace was active, or nullopt if
// the history does not show one.
std::optional<int64_t> LastActiveRevision(Cluster& cluster, const std::string& key,
                                          int64_t terminating) {
  for (int i = 0; i < kNamespaceVersionsMax && terminating > 1; ++i) {
    const StatusOr<KeySet> before = ReadRevision(cluster, {.keys = std::set{key}}, terminating - 1);
    if (!before.ok() || before->keys.empty()) break;
    const Entry& entry = before->keys.begin()->second;
    const std::optional<ObjectMetadata> metadata = ReadObjectMetadata(entry.value);
    if (!metadata) break;
    if (metadata->deletion_time.empty()) return terminating - 1;
    terminating = entry.mod_revision;
  }
  return std::nullopt;
}

struct SourceObject {
  Entry* entry = nullptr;
  std::optional<ObjectMetadata> metadata;
  bool uncertain = false;  // True if it may have an owner among the unreadable objects.
  size_t owners_left = 0;  // The number of its readable owners that have no stage yet.
  std::vector<SourceObject*> dependents = {};
};

// Sorts the objects topologically, and gives them stages from 1.
void AssignStages(std::vector<SourceObject>& objects) {
  std::map<std::string_view, SourceObject*> by_uid;
  for (SourceObject& object : objects) {
    if (object.metadata) by_uid[object.metadata->uid] = &object;
  }
  std::set<std::tuple<bool, int64_t, SourceObject*>> ready;
  const auto add_if_ready = [&ready](SourceObject* object) {
    if (object->owners_left > 0) return;
    ready.emplace(object->uncertain, object->entry->create_revision, object);
  };
  for (SourceObject& object : objects) {
    object.uncertain = !object.metadata;
    for (const std::string& uid : object.metadata.value_or(ObjectMetadata()).owner_uids) {
      if (const auto owner = by_uid.find(uid); owner != by_uid.end()) {
        owner->second->dependents.push_back(&object);
        ++object.owners_left;
      } else {
        object.uncertain = true;
      }
    }
    // Objects that own each other never become ready, and keep this last stage.
    object.entry->stage = objects.size() + 1;
    add_if_ready(&object);
  }
  for (size_t stage = 1; !ready.empty(); ++stage) {
    // A stage has all ready objects whose owners are certain, or else the oldest ready object.
    std::vector<SourceObject*> members;
    do {
      members.push_back(std::get<SourceObject*>(ready.extract(ready.begin()).value()));
    } while (!ready.empty() && !std::get<bool>(*ready.begin()));
    for (const SourceObject* member : members) {
      member->entry->stage = stage;
      for (SourceObject* dependent : member->dependents) {
        --dependent->owners_left;
        add_if_ready(dependent);
      }
    }
  }
}

// Adds a warning if the cluster does not define the custom resource GROUP/PLURAL.
Status CheckDefinition(Cluster& cluster, const KubernetesNamespace& ns, std::string_view resource,
                       Plan* plan) {
  const size_t slash = resource.find('/');
  etcdserverpb::RangeRequest request;
  request.set_key(StrCat(ns.root, "apiextensions.k8s.io/customresourcedefinitions/",
                         resource.substr(slash + 1), ".", resource.substr(0, slash)));
  request.set_keys_only(true);
  const StatusOr<etcdserverpb::RangeResponse> found = cluster.Range(request);
  RETURN_IF_ERROR(found.status(), "cannot look up a CustomResourceDefinition");
  if (found->kvs().empty()) {
    plan->warnings.push_back(StrCat("the objects of ", resource,
                                    " stay invisible until you re-create their definition or "
                                    "restore the key ",
                                    request.key()));
  }
  return absl::OkStatus();
}

// A controller re-creates a skipped Pod with a new UID, so the Pod's dependents lose their owner.
void WarnAboutOrphans(Plan* plan) {
  std::set<std::string> skipped;
  for (const Difference& pod : plan->differences) {
    if (pod.state != State::kOwnedPod || pod.kind == Kind::kNewer) continue;
    skipped.insert(ReadObjectMetadata(pod.value).value_or(ObjectMetadata()).uid);
  }
  const auto is_skipped = [&](const std::string& uid) { return skipped.contains(uid); };
  for (const Difference& object : plan->differences) {
    if (object.state != State::kPending || object.kind == Kind::kNewer) continue;
    const auto owners = ReadObjectMetadata(object.value).value_or(ObjectMetadata()).owner_uids;
    if (owners.empty() || !std::ranges::all_of(owners, is_skipped)) continue;
    plan->warnings.push_back(StrCat("only skipped Pods own ", object.key,
                                    ", so Kubernetes deletes it again if they are gone; to keep "
                                    "it, remove its ownerReferences before the controllers start"));
  }
}

// Adds the warnings that depend on the objects to be written.
Status WarnAboutWrites(Cluster& cluster, const KubernetesNamespace& ns, Plan* plan) {
  std::set<std::string_view> resources;
  std::set<std::string_view> unreadable;
  for (const Difference& difference : plan->differences) {
    if (difference.state != State::kPending || difference.kind == Kind::kNewer) continue;
    const std::string_view resource = *resources.insert(ns.ResourceOf(difference.key)).first;
    if (resource != "namespaces" && !ReadObjectMetadata(difference.value)) {
      unreadable.insert(resource);
    }
  }
  if (resources.empty()) return absl::OkStatus();
  if (!unreadable.empty()) {
    plan->warnings.push_back(
        StrCat("cannot check the owners of encrypted or unreadable objects (",
               absl::StrJoin(unreadable, ", ", absl::StreamFormatter()),
               "); they are written in the order of their creation",
               unreadable.contains("pods") ? ", including Pods that have a controller" : ""));
  }
  for (const std::string_view resource : resources) {
    if (resource.find('.') == std::string_view::npos) continue;
    RETURN_IF_ERROR(CheckDefinition(cluster, ns, resource, plan));
  }
  plan->warnings.emplace_back(
      "the cluster IPs and node ports of deleted Services may have been reassigned");
  plan->warnings.emplace_back("deleted volumes do not return, even though their claims do");
  return absl::OkStatus();
}

}  // namespace

Status CheckNamespaceSource(const KubernetesNamespace& ns, const KeySet& source, Cluster* history) {
  const auto found = source.keys.find(ns.Key());
  if (found == source.keys.end()) {
    return absl::NotFoundError(StrCat("the source has no key ", cli::Printable(ns.Key()),
                                      "; check the name and --etcd-prefix, and use a revision or a "
                                      "snapshot from before the deletion was requested"));
  }
  const std::optional<ObjectMetadata> metadata = ReadObjectMetadata(found->second.value);
  if (!metadata || metadata->deletion_time.empty()) return absl::OkStatus();
  const std::optional<int64_t> active =
      history == nullptr ? std::nullopt
                         : LastActiveRevision(*history, ns.Key(), found->second.mod_revision);
  return absl::FailedPreconditionError(
      StrCat("namespace ", ns.name,
             " is already terminating in the source, so Kubernetes would delete it again; use ",
             active ? StrCat("--from-revision ", *active)
                    : StrCat("a snapshot or a backup from before ",
                             cli::PrintableCell(metadata->deletion_time))));
}

StatusOr<Plan> MakeNamespacePlan(Cluster& cluster, const KubernetesNamespace& ns, KeySet source,
                                 KeySet current, const Policy& policy) {
  std::vector<std::string> warnings;
  std::set<std::string> owned_pods;
  const std::string pods = ns.PrefixOf("pods");
  for (const auto& [where, set] : {std::pair{"source", &source}, {"cluster", &current}}) {
    for (const auto& [key, entry] : set->keys) {
      if (!key.starts_with(pods)) continue;
      const std::optional<ObjectMetadata> pod = ReadObjectMetadata(entry.value);
      if (pod && pod->has_controller) owned_pods.insert(key);
    }
    const auto found = set->keys.find(ns.Key());
    if (found == set->keys.end()) continue;
    const std::optional<ObjectMetadata> metadata = ReadObjectMetadata(found->second.value);
    if (!metadata) {
      warnings.push_back(StrCat("cannot check whether the namespace is terminating in the ", where,
                                ", because it is encrypted or unreadable; if it is, Kubernetes "
                                "deletes the objects again"));
    } else if (!metadata->deletion_time.empty()) {
      return absl::FailedPreconditionError(StrCat(
          "namespace ", ns.name, " is still terminating in the ", where,
          ", so Kubernetes would delete the objects again; wait until it is gone, or see what "
          "blocks it with `kubectl describe namespace ",
          ns.name, "`"));
    }
  }
  std::vector<SourceObject> objects;
  for (auto& [key, entry] : source.keys) {
    objects.push_back({.entry = &entry, .metadata = ReadObjectMetadata(entry.value)});
  }
  AssignStages(objects);
  source.keys.at(ns.Key()).stage = 0;

  Plan plan = MakePlan(std::move(source), std::move(current), policy);
  plan.is_namespace = true;
  plan.warnings = std::move(warnings);
  for (Difference& difference : plan.differences) {
    if (owned_pods.contains(difference.key)) difference.state = State::kOwnedPod;
  }
  WarnAboutOrphans(&plan);
  RETURN_IF_ERROR(WarnAboutWrites(cluster, ns, &plan));
  return plan;
}

}  // namespace kvorum::ctl::restore

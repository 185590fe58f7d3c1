#include "server/auth/permission_tree.h"

#include "server/auth/key_ranges.h"

namespace kvorum::server {
namespace {

bool BoundLess(std::string_view a, std::string_view b) {
  return !a.empty() && (b.empty() || a < b);
}

}  // namespace

PermissionTree::PermissionTree(const std::vector<const authpb::Permission*>& permissions)
    : nodes_(1) {
  for (const authpb::Permission* permission : permissions) Insert(*permission);
  if (root_ != kNil) ComputeLast(root_);
}

void PermissionTree::Insert(const authpb::Permission& permission) {
  const int index = static_cast<int>(nodes_.size());
  Node& added = nodes_.emplace_back();
  added.begin = permission.key();
  added.end = EndOfRange(permission.key(), permission.range_end());
  added.red = true;
  int* link = &root_;
  while (*link != kNil) {
    added.parent = *link;
    Node& at = nodes_[*link];
    const bool before =
        added.begin == at.begin ? BoundLess(added.end, at.end) : BoundLess(added.begin, at.begin);
    link = &at.children[before ? 0 : 1];
  }
  *link = index;
  Rebalance(index);
}

void PermissionTree::Rebalance(int node) {
  while (nodes_[nodes_[node].parent].red) {
    int parent = nodes_[node].parent;
    const int grandparent = nodes_[parent].parent;
    Node& uncle = nodes_[nodes_[grandparent].children[1 - SideOf(parent)]];
    nodes_[grandparent].red = true;
    if (uncle.red) {
      uncle.red = nodes_[parent].red = false;
      node = grandparent;
      continue;
    }
    if (SideOf(node) != SideOf(parent)) {
      RotateUp(node);
      parent = node;
    }
    nodes_[parent].red = false;
    RotateUp(parent);
    break;
  }
  nodes_[root_].red = false;
}

void PermissionTree::RotateUp(int node) {
  const int parent = nodes_[node].parent;
  const int grandparent = nodes_[parent].parent;
  const int side = SideOf(node);
  const int inner = nodes_[node].children[1 - side];
  (grandparent == kNil ? root_ : nodes_[grandparent].children[SideOf(parent)]) = node;
  nodes_[node].parent = grandparent;
  nodes_[node].children[1 - side] = parent;
  nodes_[parent].parent = node;
  nodes_[parent].children[side] = inner;
  if (inner != kNil) nodes_[inner].parent = parent;
}

void PermissionTree::ComputeLast(int node) {
  int last = node;
  for (const int child : nodes_[node].children) {
    if (child == kNil) continue;
    ComputeLast(child);
    if (BoundLess(nodes_[last].end, nodes_[nodes_[child].last].end)) last = nodes_[child].last;
  }
  nodes_[node].last = last;
}

bool PermissionTree::PermitsReversed(std::string_view key, std::string_view end) const {
  return Search(root_, key, end);
}

bool PermissionTree::Search(int node, std::string_view key, std::string_view end) const {
  const Node& at = nodes_[node];
  if (node == kNil || !BoundLess(key, nodes_[at.last].end)) return false;
  if (BoundLess(key, at.begin)) return Search(at.children[0], key, end);
  if (BoundLess(key, at.end)) return true;
  if (!BoundLess(at.begin, end)) return false;
  return Search(at.children[0], key, end) || Search(at.children[1], key, end);
}

}  // namespace kvorum::server

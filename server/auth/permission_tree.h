#pragma once
// PermissionTree: decides reversed ranges (range_end < key) as etcd does.
//
// etcd keeps a user's permissions in a red-black interval tree. For a reversed range it searches
// for a permission that contains the key, but skips every subtree whose root lies between range_end
// and key. The result therefore depends on the shape of the tree, which this class reproduces: the
// insertion algorithm is that of Cormen et al., "Introduction to Algorithms", chapter 13.
//
// Follows etcd pkg/adt/interval_tree.go.

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "proto/auth.pb.h"

namespace kvorum::server {

class PermissionTree {
 public:
  // Inserts the permissions in the given order.
  explicit PermissionTree(const std::vector<const authpb::Permission*>& permissions);

  // REQUIRES: IsReversedRange(key, end).
  bool PermitsReversed(std::string_view key, std::string_view end) const;

 private:
  static constexpr int kNil = 0;  // Index of the black sentinel.

  // An empty bound is greater than every key.
  struct Node {
    std::string begin;
    std::string end;
    int last = kNil;  // The node of this subtree with the greatest end.
    int parent = kNil;
    std::array<int, 2> children = {kNil, kNil};
    bool red = false;
  };

  void Insert(const authpb::Permission& permission);
  void Rebalance(int node);
  // Rotates `node` into the place of its parent.
  void RotateUp(int node);
  // Returns 0 for a left child and 1 for a right child.
  int SideOf(int node) const { return nodes_[nodes_[node].parent].children[1] == node; }
  void ComputeLast(int node);
  bool Search(int node, std::string_view key, std::string_view end) const;

  std::vector<Node> nodes_;
  int root_ = kNil;
};

}  // namespace kvorum::server

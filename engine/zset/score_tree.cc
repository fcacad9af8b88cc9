#include "engine/zset/score_tree.h"

#include <algorithm>

#include "base/check.h"
#include "engine/allocated_bytes.h"

namespace chainring::engine {
namespace {

// A node with fewer entries than its size over this is joined with a neighbour when both fit into two thirds of a node,
// so that a joined node is not split at once.
constexpr uint32_t kSparseDivisor = 3;

bool is_before(const ScoreTree::Entry& a, const ScoreTree::Entry& b) {
  if (a.score != b.score) return a.score < b.score;
  return a.item->key() < b.item->key();
}

template <class T>
void shift(T* items, uint32_t from, uint32_t to, uint32_t count) {
  std::copy(items + from, items + from + count, items + to);
}
template <class T>
void shift_back(T* items, uint32_t from, uint32_t to, uint32_t count) {
  std::copy_backward(items + from, items + from + count, items + to + count);
}

}  // namespace

template <class T>
T* ScoreTree::make_node() {
  node_bytes_ += allocated_bytes(sizeof(T));
  return new T;
}

template <class T>
void ScoreTree::free_node(T* node) {
  node_bytes_ -= allocated_bytes(sizeof(T));
  delete node;
}

ScoreTree::~ScoreTree() {
  while (free_some(SIZE_MAX)) {
  }
}

bool ScoreTree::free_some(size_t nodes_max) {
  if (root_ != nullptr) freeing_.emplace_back(std::exchange(root_, nullptr), height_);
  for (; nodes_max > 0 && !freeing_.empty(); --nodes_max) {
    const auto [node, height] = freeing_.back();
    freeing_.pop_back();
    if (height == 0) {
      free_node(static_cast<Leaf*>(node));
      continue;
    }
    auto* inner = static_cast<Inner*>(node);
    for (uint32_t i = 0; i < inner->count; ++i) freeing_.emplace_back(inner->children[i], height - 1);
    free_node(inner);
  }
  size_ = 0;
  return !freeing_.empty();
}

ScoreTree::Leaf* ScoreTree::descend_to(Path& path, uint64_t& rank) const {
  Node* node = root_;
  for (int level = 0; level < height_; ++level) {
    auto* inner = static_cast<Inner*>(node);
    uint32_t child = 0;
    while (rank >= inner->totals[child]) rank -= inner->totals[child++];
    path.steps[level] = {inner, child};
    node = inner->children[child];
  }
  return static_cast<Leaf*>(node);
}

ScoreTree::Place ScoreTree::at(uint64_t rank) const {
  ASSERT(rank < size_, "a rank of the set");
  Path path;
  const Leaf* leaf = descend_to(path, rank);
  return {leaf, static_cast<uint32_t>(rank)};
}

uint64_t ScoreTree::rank(const ZsetItem* item) const {
  const Entry entry{item->score(), const_cast<ZsetItem*>(item)};
  return count_while([&](const Entry& other) { return other.item != item && is_before(other, entry); });
}

// The entry became the first below the child of this step: the nodes above say so too.
void ScoreTree::set_first(const Path& path, int level, const Entry& entry) {
  for (; level >= 0; --level) {
    const auto& [node, child] = path.steps[level];
    node->firsts[child] = entry;
    if (child != 0) return;
  }
}

ScoreTree::Leaf* ScoreTree::find_place(Path& path, const Entry& entry, uint32_t& at) {
  if (root_ == nullptr) root_ = make_node<Leaf>();
  const auto before = [&](const Entry& other) { return is_before(other, entry); };
  // Copies, and sets whose scores are times, grow at their end. That needs no search.
  Node* last = root_;
  for (int level = 0; level < height_; ++level) {
    auto* inner = static_cast<Inner*>(last);
    path.steps[level] = {inner, inner->count - 1};
    last = inner->children[inner->count - 1];
  }
  auto* leaf = static_cast<Leaf*>(last);
  at = leaf->count;
  if (at == 0 || before(leaf->entries[at - 1])) return leaf;
  leaf = descend(path, before);
  at = count_in(leaf->entries, leaf->count, before);
  return leaf;
}

void ScoreTree::insert_run(std::span<ZsetItem* const> items) {
  Path path;
  Leaf* leaf = nullptr;
  uint32_t at = 0;
  for (ZsetItem* item : items) {
    const Entry entry{item->score(), item};
    if (leaf == nullptr) leaf = find_place(path, entry, at);
    const bool splits = leaf->count == Leaf::kEntries;
    insert_at(path, leaf, at++, entry);
    if (splits) leaf = nullptr;
  }
}

void ScoreTree::insert_at(Path& path, Leaf* leaf, uint32_t at, const Entry& entry) {
  for (int level = 0; level < height_; ++level) ++path.steps[level].node->totals[path.steps[level].child];
  ++size_;
  if (leaf->count < Leaf::kEntries) {
    shift_back(leaf->entries, at, at + 1, leaf->count - at);
    leaf->entries[at] = entry;
    ++leaf->count;
    if (at == 0) set_first(path, height_ - 1, entry);
    return;
  }
  // Sets often grow at their end: then the last leaf stays full, and a new one begins with the entry.
  const uint32_t kept = at == leaf->count && leaf->next == nullptr ? leaf->count : leaf->count / 2;
  auto* right = make_node<Leaf>();
  right->previous = leaf;
  right->next = std::exchange(leaf->next, right);
  if (right->next != nullptr) right->next->previous = right;
  right->count = leaf->count - kept;
  std::copy(leaf->entries + kept, leaf->entries + leaf->count, right->entries);
  leaf->count = kept;
  Leaf* home = at < kept ? leaf : right;
  if (home == right) at -= kept;
  shift_back(home->entries, at, at + 1, home->count - at);
  home->entries[at] = entry;
  ++home->count;
  if (home == leaf && at == 0) set_first(path, height_ - 1, entry);
  add_child(path, height_ - 1, right, right->entries[0], right->count);
}

// Adds a node behind the child of this step, from which `total` entries have moved to it.
void ScoreTree::add_child(Path& path, int level, Node* fresh, const Entry& first, uint64_t total) {
  if (level < 0) {
    auto* root = make_node<Inner>();
    root->count = 2;
    root->firsts[0] = height_ == 0 ? static_cast<Leaf*>(root_)->entries[0] : static_cast<Inner*>(root_)->firsts[0];
    root->firsts[1] = first;
    root->totals[0] = size_ - total;
    root->totals[1] = total;
    root->children[0] = root_;
    root->children[1] = fresh;
    root_ = root;
    ++height_;
    ASSERT(height_ <= kHeightMax, "no set has as many members");
    return;
  }
  auto [node, child] = path.steps[level];
  node->totals[child] -= total;
  Inner* home = node;
  uint32_t at = child + 1;
  Inner* right = nullptr;
  if (node->count == Inner::kChildren) {
    const uint32_t kept = at == node->count ? node->count : node->count / 2;
    right = make_node<Inner>();
    right->count = node->count - kept;
    std::copy(node->firsts + kept, node->firsts + node->count, right->firsts);
    std::copy(node->totals + kept, node->totals + node->count, right->totals);
    std::copy(node->children + kept, node->children + node->count, right->children);
    node->count = kept;
    if (at >= kept) {
      home = right;
      at -= kept;
    }
  }
  const uint32_t behind = home->count - at;
  shift_back(home->firsts, at, at + 1, behind);
  shift_back(home->totals, at, at + 1, behind);
  shift_back(home->children, at, at + 1, behind);
  home->firsts[at] = first;
  home->totals[at] = total;
  home->children[at] = fresh;
  ++home->count;
  if (right == nullptr) return;
  uint64_t moved = 0;
  for (uint32_t i = 0; i < right->count; ++i) moved += right->totals[i];
  add_child(path, level - 1, right, right->firsts[0], moved);
}

uint32_t ScoreTree::find_in(const Leaf* leaf, const Entry& entry) {
  const uint32_t at = count_in(leaf->entries, leaf->count,
                               [&](const Entry& other) { return other.item != entry.item && is_before(other, entry); });
  ASSERT(at < leaf->count && leaf->entries[at].item == entry.item, "the item is in the tree");
  return at;
}

void ScoreTree::erase(const ZsetItem* item) {
  const Entry entry{item->score(), const_cast<ZsetItem*>(item)};
  Path path;
  Leaf* leaf = descend(path, [&](const Entry& other) { return other.item == item || is_before(other, entry); });
  erase_at(path, leaf, find_in(leaf, entry), 1);
}

void ScoreTree::rescore(ZsetItem* item, double score) {
  const Entry entry{item->score(), item};
  const Entry moved{score, item};
  Path path;
  Leaf* leaf = descend(path, [&](const Entry& other) { return other.item == item || is_before(other, entry); });
  const uint32_t at = find_in(leaf, entry);
  item->set_score(score);
  // A counter that goes up a little often stays between its neighbours.
  if (at > 0 && at + 1 < leaf->count && is_before(leaf->entries[at - 1], moved) &&
      is_before(moved, leaf->entries[at + 1])) {
    leaf->entries[at].score = score;
    return;
  }
  erase_at(path, leaf, at, 1);
  insert(item);
}

void ScoreTree::take(uint64_t rank, uint64_t count, std::vector<ZsetItem*>& out) {
  ASSERT(rank + count <= size_, "there are as many");
  while (count > 0) {
    Path path;
    uint64_t at = rank;
    Leaf* leaf = descend_to(path, at);
    const auto first = static_cast<uint32_t>(at);
    const auto taken = static_cast<uint32_t>(std::min<uint64_t>(count, leaf->count - first));
    for (uint32_t i = 0; i < taken; ++i) out.push_back(leaf->entries[first + i].item);
    erase_at(path, leaf, first, taken);
    count -= taken;
  }
}

void ScoreTree::erase_at(Path& path, Leaf* leaf, uint32_t at, uint32_t count) {
  for (int level = 0; level < height_; ++level) path.steps[level].node->totals[path.steps[level].child] -= count;
  size_ -= count;
  shift(leaf->entries, at + count, at, leaf->count - at - count);
  leaf->count -= count;
  if (leaf->count > 0) {
    if (at == 0) set_first(path, height_ - 1, leaf->entries[0]);
    if (leaf->count < Leaf::kEntries / kSparseDivisor) join_neighbours(path, height_ - 1);
    return;
  }
  if (leaf->previous != nullptr) leaf->previous->next = leaf->next;
  if (leaf->next != nullptr) leaf->next->previous = leaf->previous;
  free_node(leaf);
  if (height_ == 0) {
    root_ = nullptr;
  } else {
    remove_child(path, height_ - 1, path.steps[height_ - 1].child);
  }
}

// The child has been freed, with all entries below it gone or moved.
void ScoreTree::remove_child(Path& path, int level, uint32_t child) {
  Inner* node = path.steps[level].node;
  const uint32_t behind = node->count - child - 1;
  shift(node->firsts, child + 1, child, behind);
  shift(node->totals, child + 1, child, behind);
  shift(node->children, child + 1, child, behind);
  --node->count;
  if (node->count == 0) {
    free_node(node);
    if (level > 0) return remove_child(path, level - 1, path.steps[level - 1].child);
    root_ = nullptr;
    height_ = 0;
    return;
  }
  if (child == 0) set_first(path, level - 1, node->firsts[0]);
  if (level == 0) return lower_root();
  if (node->count < Inner::kChildren / kSparseDivisor) join_neighbours(path, level - 1);
}

// A root with a single child is not needed.
void ScoreTree::lower_root() {
  while (height_ > 0 && root_->count == 1) {
    auto* old = static_cast<Inner*>(root_);
    root_ = old->children[0];
    free_node(old);
    --height_;
  }
}

// Joins the child of this step with the one before or behind it, when the two are small together.
void ScoreTree::join_neighbours(Path& path, int level) {
  if (level < 0) return;
  const auto [parent, child] = path.steps[level];
  const bool are_leaves = level == height_ - 1;
  const uint32_t count_max = (are_leaves ? Leaf::kEntries : Inner::kChildren) * 2 / 3;
  const auto fit = [&](uint32_t left) {
    return left + 1 < parent->count && parent->children[left]->count + parent->children[left + 1]->count <= count_max;
  };
  uint32_t left = child;
  if (!fit(left)) {
    if (child == 0 || !fit(--left)) return;
  }
  if (are_leaves) {
    auto* to = static_cast<Leaf*>(parent->children[left]);
    auto* from = static_cast<Leaf*>(parent->children[left + 1]);
    std::copy(from->entries, from->entries + from->count, to->entries + to->count);
    to->count += from->count;
    to->next = from->next;
    if (from->next != nullptr) from->next->previous = to;
    free_node(from);
  } else {
    auto* to = static_cast<Inner*>(parent->children[left]);
    auto* from = static_cast<Inner*>(parent->children[left + 1]);
    std::copy(from->firsts, from->firsts + from->count, to->firsts + to->count);
    std::copy(from->totals, from->totals + from->count, to->totals + to->count);
    std::copy(from->children, from->children + from->count, to->children + to->count);
    to->count += from->count;
    free_node(from);
  }
  parent->totals[left] += parent->totals[left + 1];
  remove_child(path, level, left + 1);
}

}  // namespace chainring::engine

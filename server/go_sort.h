#pragma once
// GoSort: sorts into exactly the order that Go's sort.Sort produces (Go 1.19 to 1.26), including
// the order of equal elements, which etcd's results depend on. The algorithm is pattern-defeating
// quicksort (Peters, arXiv:2106.05123) with Go's thresholds, pivot samples and random sequence.
// It is stable for up to 12 elements, and takes O(n log n) time in the worst case.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

namespace kvorum::server {
namespace go_sort_internal {

template <typename T, typename Compare>
class Sorter {
 public:
  Sorter(std::span<T> items, Compare less) : items_(items), less_(less) {}

  // Sorts [begin, end). Switches to heapsort after `budget` unbalanced partitions.
  void Sort(size_t begin, size_t end, int budget) {
    bool balanced = true;
    bool presorted = true;
    while (end - begin > kInsertionSortMax) {
      if (budget == 0) return HeapSort(begin, end);
      if (!balanced) {
        Scramble(begin, end);
        --budget;
      }
      const Pivot pivot = ChoosePivot(begin, end);
      if (balanced && presorted && pivot.ascending && FinishIfNearlySorted(begin, end)) return;
      const bool repeats = begin > 0 && !Less(begin - 1, pivot.index);
      Swap(begin, pivot.index);
      if (repeats) {  // The pivot is the minimum, so its duplicates need no further sorting.
        begin = Partition(begin + 1, end, [&](size_t i) { return !Less(begin, i); }).boundary;
        continue;
      }
      const Split split = Partition(begin + 1, end, [&](size_t i) { return Less(i, begin); });
      const size_t middle = split.boundary - 1;
      Swap(begin, middle);
      presorted = !split.moved;
      balanced = std::min(middle - begin, end - middle) >= (end - begin) / 8;
      if (middle - begin < end - middle) {
        Sort(std::exchange(begin, middle + 1), middle, budget);
      } else {
        Sort(middle + 1, std::exchange(end, middle), budget);
      }
    }
    for (size_t i = begin; i < end; ++i) ShiftLeft(begin, i);
  }

 private:
  static constexpr size_t kInsertionSortMax = 12;
  static constexpr size_t kLongRangeMin = 50;
  static constexpr int kRepairsMax = 5;
  static constexpr int kNintherComparisons = 12;

  struct Pivot {
    size_t index;
    bool ascending;  // All samples are in order.
  };
  struct Split {
    size_t boundary;  // First element of the right part.
    bool moved;
  };

  bool Less(size_t a, size_t b) { return less_(items_[a], items_[b]); }
  void Swap(size_t a, size_t b) {
    if (a != b) std::swap(items_[a], items_[b]);
  }
  void ShiftLeft(size_t begin, size_t i) {
    for (; i > begin && Less(i, i - 1); --i) Swap(i, i - 1);
  }

  size_t Median(size_t a, size_t b, size_t c, int* inversions) {
    for (const auto& [low, high] : {std::pair(&a, &b), std::pair(&b, &c), std::pair(&a, &b)}) {
      if (!Less(*high, *low)) continue;
      std::swap(*low, *high);
      ++*inversions;
    }
    return b;
  }

  // Reverses the range if all samples are in descending order.
  Pivot ChoosePivot(size_t begin, size_t end) {
    int inversions = 0;
    size_t samples[3];
    for (size_t i = 0; i < 3; ++i) {
      const size_t at = begin + (end - begin) / 4 * (i + 1);
      samples[i] = end - begin < kLongRangeMin ? at : Median(at - 1, at, at + 1, &inversions);
    }
    const size_t index = Median(samples[0], samples[1], samples[2], &inversions);
    if (inversions != kNintherComparisons) return {index, inversions == 0};
    std::ranges::reverse(items_.subspan(begin, end - begin));
    return {end - 1 - (index - begin), true};
  }

  // Moves a few misplaced elements of a long range. Returns true if the range is then sorted.
  bool FinishIfNearlySorted(size_t begin, size_t end) {
    size_t next = begin + 1;
    for (int repairs = 0; repairs < kRepairsMax; ++repairs) {
      while (next < end && !Less(next, next - 1)) ++next;
      if (next == end) return true;
      if (end - begin < kLongRangeMin) return false;
      ShiftLeft(begin, next);
      for (size_t i = next + 1; i < end && Less(i, i - 1); ++i) Swap(i, i - 1);
    }
    return false;
  }

  // Hoare's partition of [left, right).
  template <typename Predicate>
  Split Partition(size_t left, size_t right, Predicate belongs_left) {
    for (bool moved = false;; moved = true) {
      while (left < right && belongs_left(left)) ++left;
      while (left < right && !belongs_left(right - 1)) --right;
      if (left == right) return {left, moved};
      Swap(left++, --right);
    }
  }

  // Swaps the three middle elements with positions from a xorshift generator seeded by the size.
  void Scramble(size_t begin, size_t end) {
    const size_t size = end - begin;
    const size_t mask = (size_t{1} << std::bit_width(size)) - 1;
    uint64_t random = size;
    for (size_t i = 0; i < 3; ++i) {
      random ^= random << 13;
      random ^= random >> 7;
      random ^= random << 17;
      Swap(begin + size / 4 * 2 - 1 + i, begin + (random & mask) % size);
    }
  }

  void HeapSort(size_t begin, size_t end) {
    const auto sift_down = [&](size_t node, size_t size) {
      for (size_t child = 2 * node + 1; child < size; node = child, child = 2 * node + 1) {
        if (child + 1 < size && Less(begin + child, begin + child + 1)) ++child;
        if (!Less(begin + node, begin + child)) return;
        Swap(begin + node, begin + child);
      }
    };
    for (size_t node = (end - begin) / 2; node-- > 0;) sift_down(node, end - begin);
    for (size_t size = end - begin; size-- > 0;) {
      Swap(begin, begin + size);
      sift_down(0, size);
    }
  }

  const std::span<T> items_;
  Compare less_;
};

}  // namespace go_sort_internal

template <typename T, typename Compare>
void GoSort(std::span<T> items, Compare less) {
  go_sort_internal::Sorter<T, Compare>(items, less)
      .Sort(0, items.size(), static_cast<int>(std::bit_width(items.size())));
}

}  // namespace kvorum::server

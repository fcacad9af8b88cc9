// What commands that answer with many elements of a value have in common.
//
// Thread-safety: none. Lifetime: one execution.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "engine/arguments.h"
#include "engine/call.h"

namespace chainring::engine {

// Different elements that are drawn one by one. The table of those that were drawn grows and is freed at once.
inline constexpr uint64_t kDrawnOneByOneMax = 32768;

// Moves the `count` least items to the front, in order, and gives way. The order of the others is unspecified.
template <class Items, class Less>
void sort_first_paced(Call& call, Items& items, uint64_t count, const Less& less) {
  constexpr size_t kComparedPerStep = 4;
  constexpr size_t kHeapShare = 8;  // for a larger share of the items, sorting all of them is faster than a heap
  size_t compared = 0;
  const auto paced_less = [&](const auto& a, const auto& b) {
    if (++compared % kComparedPerStep == 0) call.step();
    return less(a, b);
  };
  if (count > items.size() / kHeapShare) return std::sort(items.begin(), items.end(), paced_less);
  std::partial_sort(items.begin(), items.begin() + static_cast<ptrdiff_t>(count), items.end(), paced_less);
}

// std::sort that gives way.
template <class Items>
void sort_paced(Call& call, Items& items) {
  sort_first_paced(call, items, UINT64_MAX, std::less<>());
}

// Frees the items behind the first `size` ones, and gives way.
template <class Items>
void shrink_paced(Call& call, Items& items, size_t size = 0) {
  for (; items.size() > size; call.step()) items.pop_back();
}

// Guards a reply that grows with a value, not with the command. After each element it is asked whether the reply still
// fits; when it does not, it takes back what was written since its construction, and writes the error.
class LongReply {
 public:
  explicit LongReply(Call& call) : call_(call), from_(call.reply.out().size()) {}

  [[nodiscard]] bool fits() {
    if (call_.reply.out().size() - from_ <= call_.context.reply_bytes_max) return true;
    call_.reply.out().resize(from_);
    return refuse(call_, protocol::errors::kReplyTooLong);
  }

 private:
  Call& call_;
  size_t from_;
};

// Elements that a command has found, one behind the other as ops carry them.
class TextList {
 public:
  void add(Call& call, std::string_view text) {
    call.append_with_length(texts_, text);
    ++count_;
  }
  [[nodiscard]] uint64_t count() const { return count_; }
  [[nodiscard]] const std::string& texts() const { return texts_; }

  void write(Call& call) const {  // each text, without a header
    ByteReader reader(texts_);
    for (std::string_view text; !reader.rest().empty();) {
      reader(text);
      call.bulk(text);
    }
  }
  enum class As { set, array };
  // Returns false when the reply would be too long: the error is written instead.
  [[nodiscard]] bool reply(Call& call, As as) const {
    LongReply reply(call);
    as == As::set ? call.reply.set(count_) : call.reply.array(count_);
    ByteReader reader(texts_);
    for (std::string_view text; !reader.rest().empty();) {
      reader(text);
      call.bulk(text);
      if (!reply.fits()) return false;
    }
    return true;
  }

 private:
  std::string texts_;
  uint64_t count_ = 0;
};

// The arguments from `from` on, every `step`-th, as the payload of an op.
[[nodiscard, gnu::flatten]] inline std::string_view args_as_texts(Call& call, size_t from, size_t step = 1) {
  call.scratch.clear();
  for (size_t i = from; i < call.args.size(); i += step) call.append_with_length(call.scratch, call.args[i]);
  return call.scratch;
}

// How many random elements argument `arg` asks for; negative: with repetitions. Writes Redis' error and returns false
// when it is no such number.
[[nodiscard]] inline bool parse_draws(Call& call, size_t arg, int64_t& count) {
  if (!call.integer(arg, count)) return false;
  if (count != INT64_MIN) return true;
  return refuse(call, "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
}

// Whether so many draws with repetitions (a negative count) can fit into a reply at all. Writes the error when not.
[[nodiscard]] inline bool draws_fit(Call& call, int64_t count) {
  constexpr uint64_t kReplyBytesMin = 6;  // of an element
  if (static_cast<uint64_t>(-count) <= call.context.reply_bytes_max / kReplyBytesMin) return true;
  return refuse(call, protocol::errors::kReplyTooLong);
}

}  // namespace chainring::engine

// The answers to one sender's writes in one slot, by ascending number [run-once].
//
// A sender says with each write which earlier ones are answered, so there is nearly always one answer in a slot. It is
// kept in place: every slot that a router has written to has a queue, and a vector for each would take several times as
// much.
//
// Thread-safety: none; one owner. References are valid until the next change.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/fifo.h"
#include "base/ids.h"
#include "base/shared_bytes.h"

namespace chainring::node {

inline constexpr size_t kShortReplyBytesMax = 15;  // a std::string keeps so many bytes in place

// A longer reply is never copied, because that would hold up the event loop [short-turns].
inline constexpr size_t kCopiedReplyBytesMax = kCopiedBytesMax;

struct Answer {
  uint64_t number = 0;
  Sequence sequence : 63 = 0;  // the record that the reply depends on: it may be sent when that is committed
  uint64_t recorded : 1 = 1;   // part of a record; else only this member knows it, from its time as head
  std::string reply = {};      // empty when it is long, or not kept
  std::unique_ptr<const SharedBytes> long_reply = nullptr;

  [[nodiscard]] std::string_view text() const { return long_reply ? long_reply->view() : reply; }
  // REQUIRES: it has no text.
  void keep(std::string_view bytes) {
    if (bytes.size() <= kCopiedReplyBytesMax) return static_cast<void>(reply = std::string(bytes));
    long_reply = std::make_unique<SharedBytes>(bytes);
  }
};

class AnswerQueue {
 public:
  [[nodiscard]] bool empty() const { return first_.number == 0; }
  [[nodiscard]] size_t size() const { return empty() ? 0 : 1 + (others_ ? others_->size() : 0); }
  // REQUIRES: index < size().
  [[nodiscard]] Answer& operator[](size_t index) { return index == 0 ? first_ : (*others_)[index - 1]; }
  [[nodiscard]] const Answer& operator[](size_t index) const { return index == 0 ? first_ : (*others_)[index - 1]; }

  // REQUIRES: index <= size(), answer.number != 0.
  void insert(size_t index, Answer answer) {
    ASSERT(answer.number != 0, "0 is the number of no write");
    if (empty()) {
      first_ = std::move(answer);
      return;
    }
    if (!others_) others_ = std::make_unique<Fifo<Answer>>();
    if (index == 0) {
      std::swap(first_, answer);
      index = 1;
    }
    others_->insert(index - 1, std::move(answer));
  }
  // REQUIRES: !empty().
  void pop_front() {
    // Assigning a short string would keep the buffer of a long one.
    if (first_.reply.capacity() > kShortReplyBytesMax) std::string().swap(first_.reply);
    if (!others_) {
      first_ = Answer();
      return;
    }
    first_ = std::move(others_->front());
    others_->pop_front();
    if (others_->empty()) others_.reset();
  }

  // The memory behind the queue, without the replies.
  [[nodiscard]] size_t allocated_bytes() const {
    return others_ ? sizeof(*others_) + others_->capacity() * sizeof(Answer) : 0;
  }

 private:
  Answer first_;                          // number 0: there is none
  std::unique_ptr<Fifo<Answer>> others_;  // nullptr when there are none
};

}  // namespace chainring::node

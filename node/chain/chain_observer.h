// What the chain protocol asks of the database and of those who answer clients.
//
// Thread-safety: an interface; all calls come from the owner's thread.
#pragma once

#include <span>
#include <string_view>

#include "base/result.h"
#include "engine/table/key_place.h"
#include "node/chain/copy_source.h"

namespace chainring::node {

// The answer to a router's write, as its record carries it.
struct WriteAnswer {
  Slot slot = 0;
  Incarnation sender = 0;
  uint64_t number = 0;
  uint64_t request = 0;  // its id on the sender's link with the head
  std::string_view reply;
};

// Who sends the answers that records carry. It must not change the chains meanwhile.
class AnswerSink {
 public:
  virtual ~AnswerSink() = default;
  // At the tail: the write is committed. Sends its answer to its sender, which asked `head`. Returns false when there
  // is no link to the sender, or no room on it. The answers to a batch of records may wait for end_answers().
  [[nodiscard]] virtual bool answer_for(MemberId head, const WriteAnswer& answer) = 0;
  virtual void end_answers() {}
  // At the head, when nobody can tell whether the tail has answered [head-owes]. The sender may get the answer twice.
  // Without `committed` the write is unsettled.
  virtual void answer_as_head(const WriteAnswer& answer, bool committed) = 0;
  // At the head: a router's write was committed so long after its request came.
  virtual void request_took(Micros took) { static_cast<void>(took); }
};

// Chains calls these functions from within its own; they must not call back into it.
class ChainObserver : public CopyContent {
 public:
  // Changes the database. After an error this member takes part in no chain any more [ops-never-fail]: Chains::broken()
  // has the error.
  [[nodiscard]] virtual Status apply(Slot slot, std::string_view ops) = 0;
  // Later copies from this source may need the dictionary, until this member learns no slot [copied-as-stored].
  [[nodiscard]] virtual Status add_dictionary(MemberId /*source*/, std::string_view /*content*/) { return {}; }
  // The payload of the staged op that was applied last [long-elements].
  [[nodiscard]] virtual std::string_view unstaged() const { return {}; }
  // Records that touch these keys are about to be applied.
  virtual void look_ahead(std::span<const engine::KeyPlace> keys) const { static_cast<void>(keys); }
  // All records up to `sequence` are committed. What rests on them may be sent.
  virtual void committed(Slot slot, Sequence sequence) = 0;
  // The slot has left this member, or is about to be copied anew: the owner deletes its keys. With `outlived`, the new
  // chain has everything that this member executed, so what rests on it may be sent. Without it, those requests are
  // unsettled.
  virtual void dropped(Slot slot, bool outlived) = 0;
  // The same, but the keys stay [kept-copy].
  virtual void left(Slot /*slot*/, bool /*outlived*/) {}

  // Whether the slot's keys are as its records say, and can be copied now.
  [[nodiscard]] virtual bool may_copy(Slot) const { return true; }
};

}  // namespace chainring::node

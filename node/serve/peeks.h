// Reads a large key in its previous slot, for the requests that wait here while it is copied.
//
// **[reads-pass-copies]** Nobody writes such a key before it has arrived. So a read may begin while its request still
// waits behind others, and its reply is good for as long as the key has not arrived. The previous slot answers while it
// has the key and no transaction hides it. The reply is used only if the key has still not arrived at the read's turn,
// so a client sees its own writes.
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it. Limits: the constants below.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/member/node_view.h"
#include "node/store/store.h"

namespace chainring::node {

class TransactionLeader;

class Peeks final : private ReplyReceiver {
 public:
  // So many reads may ask for a short reply. Only one at a time may have a reply of any length [work-needs-room].
  static constexpr int64_t kShortMax = 128;

  struct Peek {
    uint64_t as_of = 0;                   // ArrivingKeys::changes_of_large()
    std::shared_ptr<const bool> counted;  // against kShortMax
    bool is_too_long = false;
    bool must_repeat = false;
    std::optional<std::string> reply = {};
  };
  using Handle = std::shared_ptr<Peek>;  // the waiting request owns it

  Peeks(const NodeView& view, Store& store, TransactionLeader& leader) : view_(view), store_(store), leader_(leader) {}

  // For a request that waits behind others. Returns nullptr unless a read has begun.
  [[nodiscard]] Handle begin_early(const Execution& request);
  // For a request that waits only for its keys to arrive. Answers it and returns true, or begins its read.
  [[nodiscard]] bool answer(const Execution& request, Handle& peek);
  // Whether the request may be answered before its key has arrived.
  [[nodiscard]] bool reads_large_key(const Execution& request) const;

 private:
  [[nodiscard]] Handle begin(const Execution& request, bool is_short);
  void release(Slot slot, const Destination& to, std::string_view reply) override;
  void unsettled(Slot /*slot*/, const Destination& to) override {
    in_flight_.extract(to.request).mapped()->must_repeat = true;
  }
  void undone(Slot slot, const Destination& to, std::optional<Slot> /*wanted*/) override { unsettled(slot, to); }

  const NodeView& view_;
  Store& store_;
  TransactionLeader& leader_;
  const std::shared_ptr<const bool> short_ = std::make_shared<bool>();  // only its number of owners matters
  std::map<uint64_t, Handle> in_flight_;
  uint64_t last_number_ = 0;
  uint64_t last_long_ = 0;  // the number of the last read without a limit
};

}  // namespace chainring::node

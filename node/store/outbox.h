// Holds replies and messages until the records that they depend on are committed [reply-waits], and then passes them
// to their receivers. Only the replies to routers' writes go another way: their records carry them [tail-answers].
//
// Thread-safety: none; one owner. Ownership: owns the replies.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/shared_bytes.h"
#include "node/store/record_messages.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

class Outbox {
 public:
  Outbox() : slots_(kSlotCount) {}

  // Holds the reply until `needs` of the slot is committed. If there is a `carrier`, that gets it then.
  void hold(Slot slot, Sequence needs, const Destination& to, std::string_view reply,
            MessageCarrier* carrier = nullptr);
  // Holds one reply over `slots` until each sequence that it needs is committed. REQUIRES: needs is not empty, and
  // names each slot once.
  void hold_all(std::span<const std::pair<Slot, Sequence>> needs, std::vector<protocol::SlotRange> slots,
                const Destination& to, std::string reply);

  void committed(Slot slot, Sequence sequence);
  // The slot has left this member. With `outlived`, what the replies rest on has gone over to the new chain.
  void dropped(Slot slot, bool outlived);
  // Gives up the replies to clients whose requests came at `came_by` or earlier, the oldest first: they are unsettled,
  // and their later outcome is ignored. Replies to links stay, since routers have deadlines of their own.
  void give_up_clients(Micros came_by);
  // The time at which the oldest request came whose reply to a client is held; kNever when there is none.
  [[nodiscard]] Micros oldest_of_clients() const;

  [[nodiscard]] size_t count() const { return count_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }  // about what they take in memory

 private:
  struct Held {
    uint64_t group = 0;  // the group made by hold_all(); 0 for none
    Destination to;
    SharedBytes reply;
    MessageCarrier* carrier = nullptr;
    Sequence needs = 0;
  };
  // Sorted by the record that a reply needs, then by arrival. It is a tree because a reply that needs an old record may
  // come after many replies that need newer ones.
  using Queue = std::multimap<Sequence, Held>;
  struct Group {
    std::map<Slot, Queue::iterator> waiting;
    std::vector<protocol::SlotRange> slots;
    Destination to;
    std::string reply;
  };
  // Where the held reply to a client is.
  struct Location {
    Slot slot = 0;
    Queue::iterator held;  // when there is no group
    uint64_t group = 0;
  };
  using Age = std::tuple<Micros, session::ClientId, uint64_t>;  // when a client's request came, and which one it is

  Queue::iterator insert(Slot slot, Sequence needs, Held held);
  [[nodiscard]] Held take(Slot slot, Queue::iterator at);
  [[nodiscard]] Group take_group(uint64_t group);
  void note_client(const Destination& to, const Location& location);
  void forget_client(const Destination& to);
  void settle(Slot slot, const Held& held, bool survived);
  void settle_in_group(uint64_t group, Slot slot, bool survived);

  std::vector<Queue> slots_;
  std::unordered_map<uint64_t, Group> groups_;
  std::map<Age, Location> clients_;
  uint64_t last_group_ = 0;
  size_t count_ = 0;
  size_t bytes_ = 0;
};

inline Micros Outbox::oldest_of_clients() const {
  return clients_.empty() ? kNever : std::get<Micros>(clients_.begin()->first);
}

}  // namespace chainring::node

// Answers a router's read of several slots in one step, without locks [joint-read, snapshot-read]. It never waits. It
// declines what it cannot answer at once, and the router then asks in the ordinary way.
//
// Limits: the constants below, and those of protocol/wire/joint_read.h [short-turns].
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include "node/member/node_view.h"
#include "node/store/store.h"
#include "protocol/wire/joint_read.h"

namespace chainring::node {

class JointReader final : private engine::Pacer {
 public:
  // The elements that the long commands of one read may look at, and those of all reads of an event-loop iteration.
  static constexpr size_t kElementsMax = 8192;
  static constexpr size_t kTurnElementsMax = 8 * kElementsMax;
  // No further command runs once the replies are longer.
  static constexpr size_t kRepliesBytesMax = size_t{1} << 20;

  struct Answer {
    std::string_view body;                                      // of the SlotsReply; it lives until the next read()
    protocol::CommandId command = protocol::CommandId::count_;  // count_: nothing was answered
    bool has_declined = false;
  };

  JointReader(const NodeView& view, Store& store) : view_(view), store_(store) {}

  // `body` follows `head` in its frame, and may be malformed.
  [[nodiscard]] Answer read(const protocol::SlotsRequest& head, std::string_view body, Incarnation sender);

 private:
  using Args = std::span<const std::string_view>;
  using OfSlot = protocol::JointRead::OfSlot;
  struct Key {
    std::string_view name;
    uint64_t hash;
    Slot slot;
  };

  void pace(size_t elements) override;

  void read_legs(std::string_view requests, uint8_t db);
  void read_leg(const session::ParsedRequest& leg, const OfSlot& of);
  void read_snapshot(std::string_view payload, uint8_t db);

  // Adds the command's keys to keys_. Returns whether all of them are in `slots`, and can be read now.
  [[nodiscard]] bool find_keys(const session::ParsedRequest& request, std::span<const OfSlot> slots);
  [[nodiscard]] bool add_key(const Key& key, std::span<const OfSlot> slots, uint8_t db);
  [[nodiscard]] bool serves(const OfSlot& of) const;
  [[nodiscard]] bool is_settled(const Key& key, const OfSlot& of, uint8_t db);
  // These append the reply to reply_. They return false if the command takes too long, or cannot run here.
  [[nodiscard]] bool run(const protocol::CommandSpec& command, Args args, uint8_t db, std::span<const Key> keys);
  [[nodiscard]] bool run_key_by_key(const protocol::QueuedCommand& command, std::span<const Key> keys);

  const NodeView& view_;
  Store& store_;
  uint64_t turn_ = 0;
  size_t turn_elements_ = 0;
  // Of the present read.
  protocol::JointRead joint_;
  uint16_t flags_ = 0;
  Incarnation sender_ = 0;
  engine::ExecContext context_;
  Millis expiring_until_ = 0;  // only its head may read a key that expires by then [head-expires]
  size_t elements_ = 0;
  Answer answer_;
  std::vector<Key> keys_;
  std::string reply_;
  std::string body_;
  // Scratch memory.
  session::RequestBatch batch_;
  std::vector<size_t> positions_;
  std::string scratch_;
  engine::Ops ops_;
};

}  // namespace chainring::node

// Answers a router's read of several slots in one step, without locks [joint-read, snapshot-read]. It never waits. It
// declines what it cannot answer at once, and the router then asks in the ordinary way. The same checks
// decide about the reads of a router inside this process [local-read].
//
// Limits: the constants below, and those of protocol/wire/joint_read.h [short-turns].
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include "node/member/node_view.h"
#include "node/store/store.h"
#include "protocol/wire/joint_read.h"
#include "session/sender/local_node.h"

namespace chainring::node {

// The command under which the read is counted.
[[nodiscard]] inline protocol::CommandId command_of(const session::LocalRead& read) {
  return (read.flags & protocol::kRequestSingle) != 0 ? read.commands.front().spec->id : protocol::CommandId::exec;
}

class JointReader final : private engine::Pacer {
 public:
  // The elements that the long commands of one read may look at, and those of all reads of an event-loop iteration.
  static constexpr size_t kElementsMax = 8192;
  static constexpr size_t kTurnElementsMax = 8 * kElementsMax;
  // No further command runs once the replies are longer.
  static constexpr size_t kRepliesBytesMax = size_t{1} << 20;

  struct Answer {
    std::string_view body;                                      // of the SlotsReply; it lives until end_reads()
    protocol::CommandId command = protocol::CommandId::count_;  // count_: nothing was answered
    bool has_declined = false;
    const protocol::SplitReply* split = nullptr;  // if it is set, it stands for `body`
  };

  JointReader(const NodeView& view, Store& store) : view_(view), store_(store) {}

  // `body` follows `head` in its frame, and may be malformed.
  [[nodiscard]] Answer read(const protocol::SlotsRequest& head, std::string_view body, Incarnation sender);

  // Returns whether reads can be answered now. The next two REQUIRE that, and are as in session::LocalNode.
  [[nodiscard]] bool begin_reads(Incarnation sender);
  void look_ahead(std::span<session::ReadKey> keys) const;
  [[nodiscard]] session::LocalNode::Outcome read(const session::LocalRead& read, std::string& out);
  // Frees what is lent or large. Call it after each Answer, and after the local reads of a turn.
  void end_reads();

 private:
  using Args = std::span<const std::string_view>;
  using OfSlot = protocol::JointRead::OfSlot;
  using Key = session::ReadKey;

  void pace(size_t elements) override;
  void expect_elements(size_t elements) override;
  void expect_announced_elements();
  void pace_lent();

  void begin_read(uint16_t flags, Millis now, std::string& out, protocol::LentStrings* lent);
  void take_back_reply();
  void read_legs(std::string_view requests, uint8_t db);
  void read_leg(const session::ParsedRequest& leg, const OfSlot& of);
  void read_snapshot(std::string_view payload, uint8_t db);

  // Adds the command's keys to keys_. Returns whether all of them are in `slots`, and can be read now.
  [[nodiscard]] bool find_keys(const session::ParsedRequest& request, std::span<const OfSlot> slots);
  [[nodiscard]] bool add_key(Key key, std::span<const OfSlot> slots);
  [[nodiscard]] bool serves(const OfSlot& of) const;
  [[nodiscard]] bool is_settled(const Key& key);
  [[nodiscard]] Micros quiet_time(const Key& key);  // REQUIRES: is_settled(key)
  // These append the reply to *out_. They return false if a command takes too long, or cannot run here.
  [[nodiscard]] bool run_all(const session::LocalRead& read);
  [[nodiscard]] bool run(const protocol::CommandSpec& command, Args args, std::span<const Key> keys);
  [[nodiscard]] bool run_key_by_key(const session::ReadCommand& command, std::span<const Key> keys, bool is_single);

  const NodeView& view_;
  Store& store_;
  uint64_t turn_ = 0;
  size_t turn_elements_ = 0;
  Millis key_time_ = 0;  // as of begin_reads(), like the next one
  Millis drift_margin_ = 0;
  // Of the present read.
  protocol::JointRead joint_;
  uint16_t flags_ = 0;
  Incarnation sender_ = 0;
  engine::ExecContext context_;
  Millis expiring_until_ = 0;  // only its head may read a key that expires by then [head-expires]
  Micros quiet_ = 0;           // the least quiet_time() of the keys, if the router wants it
  size_t elements_ = 0;
  std::string* out_ = nullptr;
  size_t out_begin_ = 0;
  size_t command_begin_ = 0;               // in *out_
  protocol::LentStrings* lent_ = nullptr;  // of *out_; it may be nullptr
  size_t lent_bytes_ = 0;                  // of those strings, as of the last command
  size_t replies_bytes_ = 0;               // that count for kRepliesBytesMax, beside body_ and *out_
  Answer answer_;
  std::vector<Key> keys_;
  std::string reply_;
  protocol::LentStrings reply_lent_;
  std::string body_;
  protocol::LentStrings body_lent_;
  std::optional<protocol::SplitReply> split_body_;
  // Scratch memory.
  session::RequestBatch batch_;
  std::vector<size_t> positions_;
  std::string scratch_;
  engine::Ops ops_;
};

}  // namespace chainring::node

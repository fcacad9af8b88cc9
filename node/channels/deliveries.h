// Sends the messages in a node's mailboxes to the listening processes, and collects their confirmations
// [messages-kept]. It holds the reply to a publisher until these processes have the message [reply-follows-message],
// and while one of them paces its channel [bursts-paced].
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <vector>

#include "node/channels/listeners.h"
#include "node/member/node_view.h"
#include "node/member/reply_frames.h"
#include "node/store/store.h"
#include "session/pubsub/listener_links.h"

namespace chainring::node {

class Deliveries final : public MessageCarrier {
 public:
  // A reply waits so long for a process, or for a quarter of request-timeout-ms if that is less.
  static constexpr Micros kReplyWaitMax = 500 * kMicrosPerMilli;
  static constexpr size_t kHeldBytesMax = size_t{16} << 20;  // beyond this, the wait of all replies is over
  // A reply whose messages are not longer is paced for one protocol::kPaceInterval at most [bursts-paced].
  static constexpr size_t kShortTextBytesMax = 512;
  // The mailboxes may take an eighth of maxmemory, within these bounds.
  static constexpr size_t kKeptBytesMin = size_t{8} << 20;
  static constexpr size_t kKeptBytesMax = size_t{64} << 20;
  // A member asks for confirmations after this time, or after so many new bytes.
  static constexpr Micros kAskInterval = 100 * kMicrosPerMilli;
  static constexpr size_t kUnaskedBytesMax = size_t{256} << 10;
  // For a process without a link, listeners and messages are kept for so many times request-timeout-ms. The marks of
  // its lost messages are kept for kMarksKeptFor after that.
  static constexpr Micros kKeptForTimeouts = 2 * session::ListenerLinks::kCutOffTimeouts + 1;
  static constexpr Micros kMarksKeptFor = 600 * kMicrosPerSecond;

  Deliveries(const NodeView& view, Store& store, ReplyFrames& frames, Listeners& listeners, session::ListenerLinks& own)
      : view_(view),
        store_(store),
        mailboxes_(store.chains().mailboxes()),
        frames_(frames),
        listeners_(listeners),
        own_(own) {}

  [[nodiscard]] std::vector<protocol::Addressee> addressees(protocol::ChannelKind kind,
                                                            std::string_view channel) override;
  [[nodiscard]] std::vector<protocol::Addressee> addressees(const Listeners::Audience& audience) const;
  [[nodiscard]] bool expects_messages(Slot slot) const override {
    return !large_changes(slot).empty() || !own_.paced().empty();
  }
  void committed(Slot slot, Sequence record, const Destination& to, std::string_view reply) override;

  void on_new_link(Incarnation process);  // after Listeners::update()
  void on_delivered(Incarnation process, const protocol::Delivered& delivered);

  void update();  // once in a turn
  [[nodiscard]] bool has_work() const {
    return has_changed_ || mailboxes_.has_news() || (!held_.empty() && silences_ != frames_.silences());
  }
  [[nodiscard]] Micros next_tick() const { return std::min(ask_at_, replies_due_); }

 private:
  struct HeldReply {
    Sequence first = 0;  // its messages are in the records from this one to the next
    Sequence record = 0;
    Micros until = 0;
    Destination to;
    SharedBytes reply;
    std::vector<protocol::TransactionId> changes;  // the large ones that are not applied yet
    Micros held_at = 0;
    Micros paced_until = 0;           // at most
    Micros in_line_at = 0;            // when the router was last told to wait on
    std::optional<uint64_t> channel;  // see LastSent
    size_t longest_bytes = 0;
  };
  // **[held-apart]** A reply waits only for the processes that get the messages of its own record, and behind no reply
  // that waits for others. So a frozen process delays only those who publish to it, even without sharding. The reply to
  // a retry waits for all earlier messages of its slot.
  struct Line {
    Slot slot = 0;
    bool is_large_change = false;
    bool has_changes = false;
    std::vector<Incarnation> processes = {};
    std::optional<uint64_t> paced_channel = {};
    Micros paced_for = 0;  // at most
    friend std::strong_ordering operator<=>(const Line&, const Line&) = default;
  };
  // The last record of which a message was sent. The hash of the channel of its longest message stands for all.
  struct LastSent {
    Slot slot = 0;
    Sequence record = 0;
    size_t longest_bytes = 0;
    uint64_t channel = 0;
  };
  struct Paced {
    std::vector<uint64_t> channels;  // ascending
    Micros until = 0;                // unless the process names them again
  };

  void send(Incarnation process, Slot slot, Sequence through);
  void note_sent(const protocol::Delivery& delivery, std::string_view text);
  void attribute_to_large_changes();
  void send_headed(Incarnation process);
  [[nodiscard]] std::vector<Incarnation> awaited(Slot slot, Sequence first, Sequence record,
                                                 const Destination& to) const;
  [[nodiscard]] Micros paced_until(std::optional<uint64_t> channel) const;  // 0 if it is not paced
  [[nodiscard]] Micros silent_from(const Listeners::Process& process) const;
  [[nodiscard]] bool settle(const Line& line, HeldReply& held);  // returns false while it has to wait in this line
  [[nodiscard]] bool release_unless_paced(const Line& line, HeldReply& held);
  [[nodiscard]] std::vector<protocol::TransactionId> large_changes(Slot slot) const;
  [[nodiscard]] bool waits_for_changes(Slot slot, HeldReply& held);
  void hold(Line line, HeldReply held);
  void prolong(Slot slot, HeldReply& held);
  [[nodiscard]] Micros end_of_wait() const {
    return view_.now.mono + std::min(kReplyWaitMax, view_.request_timeout() / 4);
  }
  void settle_replies();
  // Returns whether it has made a record.
  [[nodiscard]] bool record_overdue(Slot slot, Sequence record, const std::vector<Incarnation>& processes);
  void ask(Incarnation process);
  [[nodiscard]] size_t kept_bytes_max() const;
  [[nodiscard]] Mailboxes::CommittedOf committed_of() const;

  const NodeView& view_;
  Store& store_;
  Mailboxes& mailboxes_;
  ReplyFrames& frames_;
  Listeners& listeners_;
  session::ListenerLinks& own_;
  std::map<Line, Fifo<HeldReply>> held_;
  std::map<Incarnation, Paced> paced_;
  LastSent last_sent_;
  size_t held_bytes_ = 0;
  size_t unasked_bytes_ = 0;
  bool has_changed_ = false;
  TableVersion table_version_ = 0;
  uint64_t silences_ = 0;  // as of the last settle_replies()
  Micros ask_at_ = kNever;
  Micros replies_due_ = kNever;
};

}  // namespace chainring::node

// The requests that are in flight on one link: which reply belongs to which request, and whether the other end keeps up
// with answering.
//
// Thread-safety: none. Ownership: owns neither the connection nor the requests in flight.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/fifo.h"
#include "base/time.h"
#include "base/world/transport.h"
#include "peer/pieces.h"
#include "protocol/wire/batch.h"
#include "session/sender/answer_times.h"
#include "session/sender/outstanding.h"

namespace chainring::session {

class Lane : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  using List = boost::intrusive::list<Lane, boost::intrusive::constant_time_size<false>>;
  // How far the other end is from this process [nearest-copy].
  enum class Distance : uint8_t { host, zone, far };

  // A peer that owes answers and has given none for so long is silent: it is frozen, cut off, or busy with one long
  // command. A distant peer can look silent too. That is harmless, because a read moves only once for silence.
  static constexpr Micros kSilentAfter = 50 * kMicrosPerMilli;

  // `member` is kNoMember for the lane to the coordinators' leader. The lane joins the list `used` whenever it sends.
  Lane(Transport& transport, MemberId member, List* used = nullptr, Distance distance = Distance::far)
      : transport_(transport), member_(member), distance_(distance), used_(used) {}
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  [[nodiscard]] MemberId member() const { return member_; }
  [[nodiscard]] Distance distance() const { return distance_; }
  // Whether reads stay with this member [stay-with-one].
  [[nodiscard]] bool is_preferred() const { return is_preferred_; }
  void set_preferred(bool is_preferred) { is_preferred_ = is_preferred; }
  void note_use() {
    if (!is_linked() && used_ != nullptr) used_->push_back(*this);
  }
  [[nodiscard]] size_t take_sent_bytes() { return std::exchange(sent_bytes_, 0); }  // of requests
  [[nodiscard]] bool open() const { return conn_ != kNoConn; }
  [[nodiscard]] ConnId conn() const { return conn_; }
  [[nodiscard]] WireVersion version() const { return transport_.version().current(); }  // of the cluster

  // The handshake on `conn` is done. REQUIRES: !open().
  void open_on(ConnId conn);
  // The connection is gone. Returns the requests that were in flight, in the order in which they were sent, and forgets
  // them.
  [[nodiscard]] std::vector<InFlight*> close();

  // Gives `item` the next id, which `header` then carries, and sends the frame. REQUIRES: open(), !item.lane.
  // Frames of one `order` do not pass each other [client-order].
  template <class Header>
  void send(InFlight& item, protocol::FrameType type, Header& header, std::string_view tail,
            peer::PieceSender::Order order = peer::PieceSender::kUnordered) {
    header.id = add_in_flight(item);
    write(order, type, header, tail);
  }

  // The same for a request to a node. It joins the lane's batch, which leaves at end_batch() or before any other frame.
  void send_in_batch(InFlight& item, protocol::Request& header, std::string_view bytes);
  // Call it at the end of each turn.
  void end_batch();
  [[nodiscard]] bool has_batch() const { return !batch_.empty(); }

  // Sends a message about a slot that has no reply. REQUIRES: open().
  template <class Message>
  void tell(protocol::FrameType type, const Message& message) {
    write(message.slot, type, message, {});
  }

  // Large frames leave for nodes in pieces, see PieceSender.
  [[nodiscard]] bool has_pieces() const { return !pieces_.empty(); }
  [[nodiscard]] bool has_pieces_due() const { return pieces_.is_due(transport_, conn_); }
  void send_pieces() { pieces_.send(transport_, conn_); }

  // The link or its node is working through a queue [queue-is-no-failure]. So the other end is not silent.
  void note_busy(Micros now) {
    active_since_check_ = true;
    silent_ = false;
    busy_at_ = now;
  }
  [[nodiscard]] Micros busy_at() const { return busy_at_; }
  [[nodiscard]] bool was_busy(Micros now) const { return busy_at_ != 0 && now - busy_at_ < 4 * kSilentAfter; }
  // Frames that have arrived wait until this time, and nothing more is read [fan-out-yields]. kNever ends that.
  void set_resumes_at(Micros at) {
    resumes_at_ = at;
    transport_.set_reading(conn_, !is_behind());
  }
  [[nodiscard]] Micros resumes_at() const { return resumes_at_; }
  [[nodiscard]] bool is_behind() const { return resumes_at_ != kNever; }

  // Sends a frame that has no reply, and may pass frames in pieces. It is lost if the connection is dead.
  void post(protocol::FrameType type, const auto& message, std::string_view tail = {}) {
    end_batch();
    if (open()) protocol::send_frame(transport_, conn_, type, message, tail);
  }

  // The item to which the reply with this id belongs. It is not in flight any more. nullptr when the id was forgotten
  // or never given.
  [[nodiscard]] InFlight* take(uint64_t id);
  // The item that is in flight with this id; nullptr for none.
  [[nodiscard]] InFlight* find(uint64_t id) const;
  // The items from this id on whose replies are likely to come next, so that the caller can load them into the cache.
  // No item is returned twice, and some may be nullptr. Lifetime: until the next change.
  [[nodiscard]] std::span<InFlight* const> next_answered(uint64_t id);
  [[nodiscard]] bool is_worth_loading(uint64_t id) const { return id >= loaded_below_ && unanswered_ > 1; }
  // Takes the item out of flight; its reply will be ignored. `owed`: a reply will come by this link all the same. Those
  // to writes may come from elsewhere [tail-answers]. REQUIRES: item.lane == this.
  void forget(InFlight& item, bool owed);
  // The items with higher ids than `after`, in the order in which they were sent.
  [[nodiscard]] std::vector<InFlight*> in_flight(uint64_t after = 0) const;
  [[nodiscard]] std::vector<uint64_t> forgotten() const;  // the ids of those that are still owed, ascending

  [[nodiscard]] uint64_t next_id() const { return first_id_ + window_.size(); }
  [[nodiscard]] uint64_t answered_below() const { return first_id_; }  // an id

  // Answers that the other end owes, those to forgotten requests included. This is its load, as far as this router can
  // tell.
  [[nodiscard]] size_t unanswered() const { return unanswered_; }
  // Whether the other end was found silent and has answered nothing since. A closed lane keeps the value that it had
  // when it closed.
  [[nodiscard]] bool silent() const { return silent_; }
  // Call it at the end of each turn in which the lane has sent or received.
  void note_time(Micros now) {
    if (std::exchange(active_since_check_, false) || unanswered_ == 0) inactive_since_ = now;
  }
  // Returns whether the other end is silent; true comes again every kSilentAfter.
  [[nodiscard]] bool check_silence(Micros now);
  [[nodiscard]] Micros next_silence_check() const { return unanswered_ == 0 ? kNever : inactive_since_ + kSilentAfter; }

  [[nodiscard]] AnswerTimes& times() { return times_; }
  [[nodiscard]] const AnswerTimes& times() const { return times_; }
  [[nodiscard]] protocol::NodeState& node_state() { return node_state_; }  // as the node has reported it on this link

  [[nodiscard]] size_t unsent() const {
    return open() ? transport_.unsent(conn_) + pieces_.bytes() + batch_.bytes() : 0;
  }

 private:
  template <class Message>
  [[gnu::noinline]] void write(peer::PieceSender::Order order, protocol::FrameType type, const Message& message,
                               std::string_view tail) {
    note_use();
    sent_bytes_ += tail.size();
    end_batch();
    if (pieces_.takes(order, tail) && member_ != kNoMember) return pieces_.add(order, type, encode(message), tail);
    protocol::send_frame(transport_, conn_, type, message, tail);  // if it is dead, close() returns what is in flight
  }
  uint64_t add_in_flight(InFlight& item);
  InFlight* replace(uint64_t id, InFlight* by);

  Transport& transport_;
  const MemberId member_;
  const Distance distance_;
  bool is_preferred_ = false;
  List* const used_;
  size_t sent_bytes_ = 0;
  ConnId conn_ = kNoConn;
  protocol::Batch batch_{protocol::FrameType::request};
  peer::PieceSender pieces_;
  AnswerTimes times_;
  protocol::NodeState node_state_;
  // By id, from first_id_ on: nullptr for an item that was answered out of order, &forgotten_ for one that was
  // forgotten and is still owed.
  Fifo<InFlight*> window_;
  InFlight forgotten_{InFlight::Kind::request};
  uint64_t first_id_ = 1;
  uint64_t loaded_below_ = 0;  // see next_answered()
  size_t unanswered_ = 0;
  Micros inactive_since_ = 0;        // the turn of its last answer, or of a request after it owed nothing
  bool active_since_check_ = false;  // one of these two has happened since the last check_silence()
  bool silent_ = false;
  Micros busy_at_ = 0;
  Micros resumes_at_ = kNever;
};

inline InFlight* Lane::take(uint64_t id) {
  active_since_check_ = true;
  silent_ = false;
  return replace(id, nullptr);
}

inline InFlight* Lane::find(uint64_t id) const {
  if (id < first_id_ || id - first_id_ >= window_.size()) return nullptr;
  InFlight* const item = window_[id - first_id_];
  return item == &forgotten_ ? nullptr : item;
}

// Puts `by` in the place of what was sent with this id, and returns that; nullptr when it was answered or forgotten.
inline InFlight* Lane::replace(uint64_t id, InFlight* by) {
  if (id < first_id_ || id - first_id_ >= window_.size()) return nullptr;
  InFlight* const item = std::exchange(window_[id - first_id_], by);
  if (item != nullptr && by == nullptr) --unanswered_;
  while (!window_.empty() && window_.front() == nullptr) {
    window_.pop_front();
    ++first_id_;
  }
  if (item == nullptr || item == &forgotten_) return nullptr;
  item->lane = nullptr;
  return item;
}

}  // namespace chainring::session

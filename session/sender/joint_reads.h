// Sends a read of several slots as one request to each of a few nodes [joint-read].
//
// A read has one *part* for each slot, and makes one *call* to each node. It is either a split command, whose parts are
// its legs, or a *snapshot*, which is a transaction that only reads. Reads leave at the next tick(), and those of one
// client end in their order. A leg without an answer *falls back* to its flow, and a snapshot falls back to a
// transaction. A snapshot for which no one node will do is cut into pieces, and is tried twice [quiet-snapshot].
//
// **[joint-order]** Joint reads keep the order of their client [client-order]. While a client has a leg for a slot
// here, its flow for that slot is empty. So legs that share a slot go to the same node, and they all fall back when one
// of them does, or when the client has another request for the slot. The snapshots of a client are either all at one
// node, or all at several. If one is repeated or falls back, the later ones do too. Later reads become snapshots too,
// and other commands wait. But a lone MGET or EXISTS is ordered only with the requests for its slots.
//
// Limits: kKeptBytesMax, and those of protocol/wire/joint_read.h.
// Thread-safety: none. Ownership: the Dispatcher owns it.
#pragma once

#include <boost/container/small_vector.hpp>
#include <list>
#include <unordered_map>

#include "session/sender/dispatcher.h"
#include "session/sender/divided_commands.h"

namespace chainring::session {

class JointReads {
 public:
  using Submission = Dispatcher::Submission;
  // Of all unanswered reads. Further ones are sent slot by slot, where backpressure applies.
  static constexpr size_t kKeptBytesMax = size_t{16} << 20;

  struct Call : InFlight {
    Call() : InFlight(Kind::joint_read) {}
    Ticket ticket;
    ReplyGrant grant;
    Micros sent_at = 0;
    Micros answered_in = kNever;   // the time of the turn in which the reply was read
    MemberId lost_at = kNoMember;  // the member that received it and gave no answer
    std::string reply;
    std::string_view unread;  // of `reply`
  };

  explicit JointReads(Dispatcher& dispatcher) : dispatcher_(dispatcher) {}

  // Takes a request that is marked with Dispatcher::kJointLeg, and returns true. For any other request it makes way in
  // its flow, and returns false. REQUIRES: the legs of a command come in a row.
  [[nodiscard]] bool take_leg(const Submission& request, Micros now);
  struct Snapshot {
    std::vector<Place> slots = {};  // ascending; there are none if the transaction cannot be a snapshot
    // It is one command that has one key or could be split, so it keeps its order only with the requests for its slots.
    bool is_loose = false;
    std::optional<DividedCommands> pieces = {};  // unless one node has to read it all
  };
  // Takes a transaction that only reads, or returns false if it cannot. The client's earlier snapshots have then fallen
  // back. REQUIRES: request.alone, or admits_snapshot().
  [[nodiscard]] bool take_snapshot(const Submission& request, Snapshot snapshot, Micros now);
  // Whether a snapshot of these slots keeps its order with the unanswered requests of the client.
  [[nodiscard]] bool admits_snapshot(ClientId client, std::span<const Place> slots, bool is_loose);
  // Whether an ordinary request for the slot may pass the client's snapshots. If so, it has to be sent before the next
  // call of admits_snapshot(). REQUIRES: has_snapshots().
  [[nodiscard]] bool lets_pass(ClientId client, Place slot);
  [[nodiscard]] bool has_snapshots(ClientId client) const;
  [[nodiscard]] bool has_reads(ClientId client) const { return size_ != 0 && clients_.contains(client); }

  // REQUIRES: the call has been taken from its lane. on_reply() may destroy it.
  void on_reply(Call& call, std::string_view body, Micros now);
  void on_lost(Call& call, const Lane& lane);
  void on_silent(Lane& lane);
  // All legs and snapshots fall back, so that new placement rules find them.
  void return_legs(Micros now);
  void extend(const std::function<bool(Ticket)>& waits, Micros deadline);
  void tick(Micros now);

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool waits_for(const Lane& lane) const;

 private:
  struct Read;
  struct Part {
    Read* read = nullptr;
    Place slot = 0;
    uint32_t leg = 0;
    uint32_t begin = 0;  // of its request in Read::bytes
    uint32_t size = 0;
    bool is_open = true;  // it has neither been answered nor fallen back
    Epoch epoch = 0;
    Lane* reader = nullptr;  // valid only while the read is being sent
    Call* call = nullptr;
    Part* earlier = nullptr;  // the client's other open legs for this slot
    Part* later = nullptr;
  };
  struct Read {
    Submission request{};  // without its bytes
    std::string bytes;
    Micros came_at = 0;
    uint64_t users_revision = 0;  // by which it was judged
    boost::container::small_vector<Part, 12> parts;
    std::list<Call> calls;
    std::unique_ptr<DividedCommands> pieces;  // of a snapshot
    bool is_loose = false;
    bool is_divided = false;  // it was sent as its pieces
    bool has_failed = false;  // as a divided one
    bool is_sent = false;
    bool is_indexed = false;
    bool is_counted = false;  // in OfClient::snapshot_slots

    [[nodiscard]] bool is_snapshot() const { return (request.flags & protocol::kRequestTransaction) != 0; }
    [[nodiscard]] Submission leg(const Part& part) const;
    // For an Activity. The first leg stands for a split command, because no read is joint during a quarantine.
    [[nodiscard]] RequestDigest digest() const { return RawRequest{bytes, is_snapshot()}.digest(); }
    [[nodiscard]] size_t cost() const {
      return sizeof(Read) + bytes.size() + parts.size() * sizeof(Part) +
             (pieces ? sizeof(*pieces) + pieces->bytes() : 0);
    }
    [[nodiscard]] Part& part_of(Place slot) { return *std::ranges::lower_bound(parts, slot, {}, &Part::slot); }
  };
  struct OfClient {
    std::list<Read> reads;
    // The last open leg for each slot. It is filled only when the client sends more, which most clients do not.
    boost::unordered_flat_map<Place, Part*> last_legs;
    // How many snapshots have each slot. It is filled only when the client sends an ordinary request.
    boost::unordered_flat_map<Place, uint32_t> snapshot_slots;
    size_t strict_snapshots = 0;      // those that are not loose
    bool has_other_requests = false;  // ordinary ones may be in flight beside its snapshots
    bool has_changed = false;
  };

  [[nodiscard]] bool admits(const Submission& request) const;
  Read& begin_read(const Submission& request, Micros now);
  void add_leg(const Submission& leg, Micros now);
  void note_change(ClientId client);
  void schedule();
  static void index(OfClient& client, const Read* but = nullptr);

  void send_new(OfClient& client, Micros now);
  [[nodiscard]] bool send_snapshot(const OfClient& client, Read& read, const Read* before, Micros now);
  [[nodiscard]] std::span<Lane* const> readers_of(Place slot) const;
  [[nodiscard]] Lane* common_reader(const Read& read, Lane* last);
  void choose_readers(Read& read, Lane* common);
  void send(Read& read, Lane& lane, Micros now);

  void settle(ClientId id, Micros now);
  [[nodiscard]] bool is_current(const Part& part) const;
  void settle_legs(OfClient& client, Read& read, Micros now);
  [[nodiscard]] bool settle_snapshot(Read& read, Micros now);
  [[nodiscard]] std::string joined_reply(Read& read, Micros now) const;
  void send_again(OfClient& client);
  static void end_snapshot(OfClient& client, const Read& read);
  [[nodiscard]] bool answer(const Submission& request, const Part& part, std::string_view reply, Micros now);
  void fall_back(OfClient& client, Part& part, Micros now);
  void fall_back_snapshots(OfClient& client);
  void forget_calls(Read& read);
  void forget(Read& read);

  Dispatcher& dispatcher_;
  std::unordered_map<ClientId, OfClient> clients_;
  std::vector<ClientId> changed_;
  std::vector<ClientId> answered_;  // their first reads wait for a later reading of the clock than answered_in_
  Micros answered_in_ = 0;
  Read* newest_ = nullptr;         // the read that may get further legs
  Micros next_deadline_ = kNever;  // no later than that of any read
  size_t kept_bytes_ = 0;
  size_t size_ = 0;
  std::string body_;  // scratch memory
};

}  // namespace chainring::session

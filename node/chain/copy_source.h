// The sending side of joining [copy-stream]: a slot's tail copies it to learners while the chain serves.
//
// There is one ordered stream for each slot and learner. It begins when the learner asks for it, since a member that
// does not know yet that it is a learner would drop the stream. The stream consists of parts and an end. Parts hold the
// keys, in the order of a walk over the slot, and the ops of records that were made meanwhile on keys that the walk
// has passed. The end holds the deduplication table, which settles retries [run-once]. From then on the learner
// *follows*: it is sent every record, and the source keeps the records that the learner has not acknowledged. A stream
// begins again when its link broke, or when the kept or waiting bytes would exceed the limits. The owner ends it when
// the epoch or the tail changes.
//
// A learner may have a copy already [kept-copy]. If the backlog continues that copy, the stream consists of the records
// that the learner has missed. That also spares a learner that follows a second copy when its stream is interrupted
// [copies-outlast-barriers].
//
// Streams are served in the order in which they began, so neighbouring slots become complete together.
//
// **[copies-outlast-barriers]** A learner keeps a complete copy when its link breaks or the chain gets a new epoch, as
// after a barrier that was rolled back. The tail puts the records that the learner has not acknowledged into its
// backlog, and the learner catches up from there. The learner offers its copy in every request, because the tail may
// have restarted its stream under a map that the learner has missed.
//
// **[copies-outrun-writes]** Writes to the slot that is being copied speed its copy up beyond the usual pace
// [moves-yield]. For each byte of their ops, the tail sends a byte of keys. A learner that catches up gets two bytes
// for each byte of new records. So a slot that takes all writes of the cluster is copied too. Only a full link, a full
// learner and `copy-rate` hold these bytes back.
//
// Pure: the keys are behind CopyContent, messages come out. Thread-safety: none; one owner. What the constructor takes
// is not owned and outlives it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/fifo.h"
#include "base/ids.h"
#include "base/time.h"
#include "engine/compression/dictionary_exchange.h"
#include "engine/copying_cursor.h"
#include "node/chain/backlog.h"
#include "node/chain/mailboxes.h"
#include "node/chain/outgoing.h"
#include "node/chain/record.h"

namespace chainring::node {

// The source of keys and ops for copies: engine/change/copying.h.
class CopyContent {
 public:
  virtual ~CopyContent() = default;
  virtual uint32_t copy_out(Slot slot, engine::CopyCursor& cursor, size_t bytes_max, std::string& ops) = 0;
  virtual void copy_ops(Slot slot, engine::CopyCursor& cursor, std::string_view record_ops, std::string& out) = 0;
};

class CopySource {
 public:
  // A learner may lag by so many bytes of a slot's records, or by as many as the backlog may hold. Beyond that, the
  // stream begins again.
  static constexpr size_t kLagBytesMin = size_t{16} << 20;
  // The limit for all learners together.
  static constexpr size_t kKeptBytesInAllMax = size_t{256} << 20;
  static constexpr size_t kOwedBytesMax = size_t{1} << 20;  // to one learner; this keeps a turn short
  static constexpr size_t kPartBytes = size_t{16} << 10;

  using SlotSummary = protocol::SlotSummary;

  CopySource(CopyContent& content, Backlog& backlog, const Mailboxes& mailboxes)
      : content_(content), backlog_(backlog), mailboxes_(mailboxes) {}

  // Sets the learners of the slot, of which this member is the tail under `epoch`. Streams to other learners end, and
  // streams to new ones begin.
  void set_learners(Slot slot, Epoch epoch, std::span<const MemberId> learners);
  // Whether the slot has a learner.
  [[nodiscard]] bool copies(Slot slot) const;
  // The learners of all slots, ascending, each once.
  [[nodiscard]] std::vector<MemberId> learners() const;

  // A learner asks for the slot. `since` is the table that made it a learner. When this table is later than at the last
  // call, the learner has deleted what it was sent, so the stream begins again. With 0 the learner has no memory for
  // the copy: it has deleted what it was sent, and is sent nothing until it asks again. `offered` is the position of
  // the copy that it has.
  void on_learn(Slot slot, Epoch epoch, MemberId learner, TableVersion since,
                std::optional<protocol::SlotPosition> offered = std::nullopt);

  // A record was applied to the content. Calls `follower(member)` for each learner that follows: it has to be sent the
  // record.
  void applied(const protocol::RecordHead& head, const RecordBody& body, const std::function<void(MemberId)>& follower);

  // A learner that follows has acknowledged the records of the slot up to `applied`.
  void acknowledged(Slot slot, Epoch epoch, MemberId from, Sequence applied);
  // The records that are kept for a learner of a slot; nullptr when it is no learner.
  [[nodiscard]] const Fifo<StoredRecord>* kept(Slot slot, MemberId learner) const;
  // The link to a learner is up again, and bytes that were on their way are lost. Its streams begin again, except for
  // slots that are `frozen(slot)`, that is, in a barrier: their kept records may still be asked for.
  void link_up(MemberId learner, const std::function<bool(Slot)>& frozen);

  // Sends about `bytes_max` more bytes of copies. `room(member)` is the number of bytes that the link to a learner can
  // take now, 0 when it is down. Slots that are `frozen(slot)` are left out: their streams are not told of records that
  // arrive in a barrier, and new streams begin behind it.
  void work(size_t bytes_max, const std::function<size_t(MemberId)>& room, const std::function<bool(Slot)>& frozen,
            const std::function<SlotSummary(Slot)>& summary);
  // How many bytes work() should send now, whatever the usual pace is [copies-outrun-writes].
  [[nodiscard]] size_t owed_bytes(MemberId learner) const;
  [[nodiscard]] size_t owed_bytes() const;  // to all learners
  // Whether work() has more to send, given room on the links.
  [[nodiscard]] bool has_work() const { return has_work_; }
  // Whether a copy is under way, also while its link has no room.
  [[nodiscard]] bool any() const { return !unfinished_.empty(); }
  [[nodiscard]] std::vector<ChainMessage> take_messages();

  [[nodiscard]] uint64_t bytes_sent() const { return bytes_sent_; }
  // The part that counts for copy-rate. Telling a learner that its copy is still good does not count. Neither do the
  // records that were made while it was catching up, because it would never catch up with writes at that rate.
  [[nodiscard]] uint64_t rated_bytes_sent() const { return bytes_sent_ - unrated_bytes_; }
  [[nodiscard]] size_t kept_bytes() const { return kept_bytes_; }

 private:
  struct Stream {
    Epoch epoch = 0;
    TableVersion requested_since = 0;  // 0: not asked for yet
    uint64_t id = 0;
    uint64_t next_part = 0;
    uint64_t last_message = 0;  // how many messages came before its latest part
    size_t walked_bytes = 0;
    bool follows = false;  // its end has been sent
    engine::CopyCursor cursor;
    std::optional<protocol::SlotPosition> offered;    // by the learner's last request
    std::optional<protocol::SlotPosition> caught_up;  // by the records that were sent from the backlog
    Sequence last_missed = 0;                         // the slot's last record when the learner began to catch up
    Fifo<StoredRecord> kept;            // records since the end of the copy that the learner has not acknowledged
    protocol::SlotPosition kept_after;  // of the slot before those records
    size_t kept_bytes = 0;
  };
  // A learner holds dictionaries for as long as it learns any slot. It may have had a pause before it asks under a
  // later cluster map, so they are sent again then [copied-as-stored].
  struct Receiver {
    TableVersion since = 0;
    engine::SentDictionaries dictionaries;
    size_t owed_bytes = 0;
  };
  using Key = std::pair<Slot, MemberId>;
  using Streams = std::map<Key, Stream>;

  [[nodiscard]] size_t lag_bytes_max(size_t copy_bytes = SIZE_MAX) const;
  void owe(MemberId learner, size_t bytes);
  void send_next(const Key& key, Stream& stream, const std::function<SlotSummary(Slot)>& summary, std::string& scratch);
  void begin(const Key& key, Stream& stream);
  void move_kept_to_backlog(Slot slot, Stream& stream);
  [[nodiscard]] bool may_send(Slot slot, const Stream& stream) const;
  void forget_kept(Stream& stream);
  Streams::iterator erase(Streams::iterator at);
  [[nodiscard]] bool send_missed(const Key& key, Stream& stream, const std::function<SlotSummary(Slot)>& summary);
  void send_keys(const Key& key, Stream& stream, std::string& scratch);
  void send_ops(const Key& key, Stream& stream, std::string_view ops);
  void send_parts(const Key& key, Stream& stream, std::string_view ops, uint32_t keys);
  void send_end(const Key& key, Stream& stream, SlotSummary summary);
  [[nodiscard]] Streams::const_iterator first_of(Slot slot) const { return streams_.lower_bound({slot, 0}); }

  CopyContent& content_;
  Backlog& backlog_;
  const Mailboxes& mailboxes_;
  Streams streams_;
  std::map<MemberId, Receiver> receivers_;  // the learners that have asked for a slot
  std::vector<ChainMessage> messages_;
  uint64_t messages_taken_ = 0;
  std::map<MemberId, size_t> unpaced_bytes_;  // bytes of records' ops, since the learner's link last had room
  std::map<uint64_t, Key> unfinished_;        // streams that have not ended, by id
  bool has_work_ = false;
  uint64_t last_stream_ = 0;
  size_t kept_bytes_ = 0;
  uint64_t bytes_sent_ = 0;
  uint64_t unrated_bytes_ = 0;
};

}  // namespace chainring::node

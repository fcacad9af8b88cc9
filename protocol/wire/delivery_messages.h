// The payloads by which a slot keeps Pub/Sub messages until the listening processes have them [messages-kept].
//
// Thread-safety: plain values. Views in decoded messages point into the frame.
#pragma once

#include <compare>

#include "base/release.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::protocol {

// Ascends within a slot. The epoch comes first, so that this also holds when the slot goes back in time.
struct MessageId {
  Epoch epoch = 0;  // in which the record was made
  Sequence sequence = 0;
  uint32_t index = 0;  // within the record
  void fields(auto& a) { a(epoch, sequence, index); }
  friend std::strong_ordering operator<=>(const MessageId&, const MessageId&) = default;
};

enum class MessageContent : uint8_t {
  text = 0,
  lost = 1,  // it stands for the messages up to its id, which a node has dropped [gap-closes]
  none = 2,  // it only carries Addressee::is_overdue
};

struct MessageHead {
  MessageId id = {};
  MessageContent content = MessageContent::text;
  ChannelKind kind = ChannelKind::channel;  // or shard
  // These three are as in Published, and only a plain PUBLISH has them.
  Incarnation sender = 0;
  uint64_t number = 0;
  bool leased = false;
  void fields(auto& a) { a(id, content, kind, sender, number, leased); }
};

struct Addressee {
  Incarnation process = 0;
  uint64_t version = 0;  // of its Listeners; later subscriptions do not get the message
  // The publishers of this and earlier messages of the slot do not wait for the process [reply-follows-message].
  bool is_overdue = false;
  void fields(auto& a) { a(process, version, is_overdue); }
};

// A message in a record, or after the CopyEnd of its slot. Several follow each other without a count.
struct SlotMessage {
  MessageHead head = {};
  std::string_view channel = {};
  std::string_view text = {};
  uint32_t op = 0;  // unless 0, this op of the record has the channel and the text; the first op is 1
  std::vector<Addressee> addressees = {};
  void fields(auto& a) { a(head, channel, text, op, addressees); }
};
// A record with messages has them as the reply of an EarlierAnswer with this number, after the real answers.
// Append-only logs leave it out.
inline constexpr uint64_t kRecordMessages = UINT64_MAX - 1;
inline constexpr size_t kRecordMessagesBytesMax = size_t{16} << 20;

// From the head of the slot to one addressee. The text follows.
struct Delivery {
  Slot slot = 0;
  MessageHead head;
  Addressee to;
  std::string_view channel;
  void fields(auto& a) { a(slot, head, to, channel); }
  [[nodiscard]] Published with_text(std::string_view text) const {
    return {head.kind, channel, text, head.sender, slot, head.number, head.leased};
  }
};

// A member asks a process for Delivered.
struct DeliveredWanted {
  std::vector<Slot> slots;
  void fields(auto& a) { a(slots); }
};
// The sender has all its messages of these slots up to these ids. It tells the sender of a Delivery without being
// asked.
struct Delivered {
  struct OfSlot {
    Slot slot = 0;
    MessageId last;
    void fields(auto& a) { a(slot, last); }
  };
  std::vector<OfSlot> slots;
  bool is_full = false;              // only release 0.6.0 sets it, and nobody waits for that
  std::vector<uint64_t> paced = {};  // the key_hash() of all its channels whose publishers wait [bursts-paced]
  void fields(auto& a) {
    a(slots, is_full);
    if (a.version() >= kGrowthVersion) a(paced);
  }
};

// Precedes the first ListenersKnown of a link. The node may have published messages while it knew the receiver's
// listeners only up to this version [gap-closes].
struct ListenersMissed {
  uint64_t version = 0;
  TableVersion idle_since = 0;  // from this cluster map on, it has served no slot and published nothing; 0: none
  void fields(auto& a) { a(version, idle_since); }
};

}  // namespace chainring::protocol

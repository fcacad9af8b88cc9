// Collects the Pub/Sub messages of the record that a head makes next, each with its addressees [messages-kept].
//
// Pure. Thread-safety: none. Limits: messages beyond protocol::kRecordMessagesBytesMax are marked as lost.
#pragma once

#include <map>

#include "node/execution/execution.h"
#include "protocol/wire/delivery_messages.h"

namespace chainring::node {

// Knows the listening processes, and sends them their messages.
class MessageCarrier {
 public:
  virtual ~MessageCarrier() = default;
  [[nodiscard]] virtual std::vector<protocol::Addressee> addressees(protocol::ChannelKind kind,
                                                                    std::string_view channel) = 0;
  // Whether the slot is applying a decided change in chunks, whose messages somebody may hear [short-records].
  // Also whether a reply may have to wait for a message that this node's own clients have already [bursts-paced].
  [[nodiscard]] virtual bool expects_messages(Slot slot) const = 0;
  // The record is committed. Sends the messages up to it, and then the reply, if `to` has a receiver
  // [reply-follows-message]. It makes no record, so the chains may call it.
  virtual void committed(Slot slot, Sequence record, const Destination& to, std::string_view reply) = 0;
};

class RecordMessages {
 public:
  // `carrier` is not owned; with nullptr nobody listens. `first` is the id of the record's first message.
  RecordMessages(MessageCarrier* carrier, protocol::MessageId first) : carrier_(carrier), next_(first) {}

  // Finds the addressees, unless the message has some. A message that nobody listens to is left out.
  void add(protocol::SlotMessage message);
  // Adds the messages among the record's ops. `unstaged` is the payload of its staged op.
  void add_ops(std::string_view ops, std::string_view unstaged);

  // What the record carries. Call it once.
  [[nodiscard]] std::string take_kept();

 private:
  MessageCarrier* const carrier_;
  protocol::MessageId next_;
  std::string kept_;
  std::map<Incarnation, protocol::Addressee> left_out_;
};

}  // namespace chainring::node

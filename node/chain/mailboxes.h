// The Pub/Sub messages that a member keeps until the listening processes confirm them [messages-kept]. Each process has
// a mailbox, with one queue for each slot. The mailboxes share the text of a message.
//
// Pure. Thread-safety: none; one owner. Limits: the owner calls trim(), which leaves one small mark in each queue, and
// forgets the processes that are gone.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "base/fifo.h"
#include "base/shared_bytes.h"
#include "protocol/wire/delivery_messages.h"

namespace chainring::node {

class Mailboxes {
 public:
  using CommittedOf = std::function<Sequence(Slot)>;

  // Takes the encoded protocol::SlotMessages of a record or a copy. `ops` are those of the record, and `unstaged` is
  // the payload of its staged op. Returns false if the messages are malformed or out of order.
  [[nodiscard]] bool keep(Slot slot, std::string_view messages, std::string_view ops = {},
                          std::string_view unstaged = {});
  [[nodiscard]] std::string copy(Slot slot) const;  // for keep() at a learner
  void confirm(Incarnation process, Slot slot, protocol::MessageId last);
  void forget_slot(Slot slot);
  void forget_process(Incarnation process);
  // Replaces the committed messages in each queue of the process by a mark that says that they are lost [gap-closes].
  void drop(Incarnation process, const CommittedOf& committed);
  // Does so for the fullest mailboxes, until the rest fits.
  void trim(size_t bytes_max, const CommittedOf& committed);

  // Calls send(delivery, text) for the messages up to that record, except those that an earlier call has sent.
  // REQUIRES: `send` does not change the mailboxes.
  void send(Incarnation process, Slot slot, Sequence through,
            const std::function<void(const protocol::Delivery&, std::string_view)>& send);
  void send_again(Incarnation process);  // the next calls of send() begin with the first message

  // Whether the process has yet to confirm a message of the records from `first` to `last`.
  [[nodiscard]] bool awaits(Incarnation process, Slot slot, Sequence first, Sequence last) const;
  // The first record that calls the process overdue for all its messages up to that record; 0 for none.
  [[nodiscard]] Sequence overdue_in(Incarnation process, Slot slot, Sequence record) const;

  [[nodiscard]] bool empty() const { return mailboxes_.empty(); }
  [[nodiscard]] std::vector<Incarnation> processes() const;
  [[nodiscard]] std::vector<Slot> slots(Incarnation process) const;
  [[nodiscard]] size_t bytes() const { return bytes_; }  // without the marks
  // What keep() has added since take_new_bytes().
  [[nodiscard]] bool has_news() const { return new_bytes_ != 0; }
  [[nodiscard]] size_t take_new_bytes() { return std::exchange(new_bytes_, 0); }

 private:
  struct Text {
    SharedBytes channel, message;
    [[nodiscard]] size_t bytes() const { return sizeof(Text) + channel.size() + message.size(); }
  };
  struct Letter {
    protocol::MessageHead head;
    protocol::Addressee to;
    std::shared_ptr<const Text> text;  // nullptr in a mark
    [[nodiscard]] protocol::MessageId id() const { return head.id; }
    [[nodiscard]] Sequence sequence() const { return head.id.sequence; }
    [[nodiscard]] std::string_view channel() const { return text ? text->channel.view() : std::string_view(); }
    [[nodiscard]] std::string_view message() const { return text ? text->message.view() : std::string_view(); }
  };
  struct Queue {
    Fifo<Letter> letters;    // never empty
    Fifo<Sequence> overdue;  // of the letters that say so
    protocol::MessageId sent;
  };
  struct Mailbox {
    std::map<Slot, Queue> queues;  // never empty
    size_t bytes = 0;              // shared texts count in full
  };

  [[nodiscard]] bool add(Slot slot, const protocol::SlotMessage& message);
  void free_text(Mailbox& mailbox, Letter& letter);
  void pop(Mailbox& mailbox, Queue& queue);
  [[nodiscard]] const Queue* find(Incarnation process, Slot slot) const;

  std::map<Incarnation, Mailbox> mailboxes_;
  size_t bytes_ = 0;
  size_t new_bytes_ = 0;
};

}  // namespace chainring::node

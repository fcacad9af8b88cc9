#include "node/chain/mailboxes.h"

#include <algorithm>
#include <limits>

#include "engine/ops.h"

namespace chainring::node {
namespace {

constexpr protocol::MessageId kAfterAllMessages{std::numeric_limits<Epoch>::max()};

}  // namespace

[[gnu::noinline]] bool Mailboxes::keep(Slot slot, std::string_view messages, std::string_view ops,
                                       std::string_view unstaged) {
  ByteReader op_reader(ops);
  engine::Op op;
  uint32_t ops_read = 0;
  for (ByteReader reader(messages); !reader.complete();) {
    protocol::SlotMessage message;
    reader(message);
    for (; ops_read < message.op && !op_reader.failed(); ++ops_read) op_reader(op);
    if (message.op != 0) {
      message.channel = op.key;
      message.text = op.code == engine::OpCode::staged ? unstaged : op.payload;
    }
    if (reader.failed() || op_reader.failed() || !add(slot, message)) return false;
  }
  return true;
}

bool Mailboxes::add(Slot slot, const protocol::SlotMessage& message) {
  std::shared_ptr<Text> text;
  if (message.head.content != protocol::MessageContent::lost) {
    text = std::make_shared<Text>();
    text->channel.assign(message.channel);
    text->message.assign(message.text);
  }
  for (const protocol::Addressee& to : message.addressees) {
    Mailbox& mailbox = mailboxes_[to.process];
    Queue& queue = mailbox.queues[slot];
    if (!queue.letters.empty() && queue.letters.back().id() >= message.head.id) return false;
    if (text) {
      bytes_ += sizeof(Letter) + (text.use_count() == 1 ? text->bytes() : 0);
      mailbox.bytes += text->bytes();
    }
    queue.letters.push_back({message.head, to, text});
    if (to.is_overdue) queue.overdue.push_back(message.head.id.sequence);
  }
  new_bytes_ += sizeof(Letter) + message.text.size();
  return true;
}

std::string Mailboxes::copy(Slot slot) const {
  std::map<std::pair<protocol::MessageId, protocol::MessageContent>, protocol::SlotMessage> messages;
  for (const auto& [process, mailbox] : mailboxes_) {
    const Queue* const queue = find(process, slot);
    if (queue == nullptr) continue;
    for (const Letter& letter : queue->letters) {
      const protocol::SlotMessage message{letter.head, letter.channel(), letter.message()};
      messages.try_emplace({letter.id(), letter.head.content}, message).first->second.addressees.push_back(letter.to);
    }
  }
  std::string bytes;
  for (const auto& [id, message] : messages) ByteWriter{bytes}(message);
  return bytes;
}

void Mailboxes::free_text(Mailbox& mailbox, Letter& letter) {
  if (!letter.text) return;
  bytes_ -= sizeof(Letter) + (letter.text.use_count() == 1 ? letter.text->bytes() : 0);
  mailbox.bytes -= letter.text->bytes();
  letter.text.reset();
}

void Mailboxes::pop(Mailbox& mailbox, Queue& queue) {
  free_text(mailbox, queue.letters.front());
  if (queue.letters.front().to.is_overdue) queue.overdue.pop_front();
  queue.letters.pop_front();
}

void Mailboxes::confirm(Incarnation process, Slot slot, protocol::MessageId last) {
  if (find(process, slot) == nullptr) return;
  Mailbox& mailbox = mailboxes_.at(process);
  Queue& queue = mailbox.queues.at(slot);
  while (!queue.letters.empty() && queue.letters.front().id() <= last) pop(mailbox, queue);
  if (queue.letters.empty()) mailbox.queues.erase(slot);
  if (mailbox.queues.empty()) mailboxes_.erase(process);
}

void Mailboxes::forget_slot(Slot slot) {
  for (const Incarnation process : processes()) confirm(process, slot, kAfterAllMessages);
}

void Mailboxes::forget_process(Incarnation process) {
  for (const Slot slot : slots(process)) confirm(process, slot, kAfterAllMessages);
}

void Mailboxes::drop(Incarnation process, const CommittedOf& committed) {
  const auto found = mailboxes_.find(process);
  if (found == mailboxes_.end() || found->second.bytes == 0) return;
  for (auto& [slot, queue] : found->second.queues) {
    const Sequence through = committed(slot);
    Fifo<Letter>& letters = queue.letters;
    if (letters.front().sequence() > through) continue;
    while (letters.size() > 1 && letters[1].sequence() <= through) {
      letters[1].to.version = std::max(letters[1].to.version, letters[0].to.version);
      pop(found->second, queue);
    }
    free_text(found->second, letters.front());
    letters.front().head = {letters.front().id(), protocol::MessageContent::lost};
  }
}

void Mailboxes::trim(size_t bytes_max, const CommittedOf& committed) {
  if (bytes_ <= bytes_max) return;
  std::vector<Incarnation> fullest = processes();
  std::ranges::sort(fullest, std::greater(), [this](Incarnation process) { return mailboxes_.at(process).bytes; });
  for (const Incarnation process : fullest) {
    if (bytes_ > bytes_max) drop(process, committed);
  }
}

void Mailboxes::send(Incarnation process, Slot slot, Sequence through,
                     const std::function<void(const protocol::Delivery&, std::string_view)>& send) {
  if (find(process, slot) == nullptr) return;
  Queue& queue = mailboxes_.at(process).queues.at(slot);
  auto letter = std::ranges::upper_bound(queue.letters, queue.sent, {}, &Letter::id);
  for (; letter != queue.letters.end() && letter->sequence() <= through; ++letter) {
    queue.sent = letter->id();
    send({slot, letter->head, letter->to, letter->channel()}, letter->message());
  }
}

void Mailboxes::send_again(Incarnation process) {
  for (const Slot slot : slots(process)) mailboxes_.at(process).queues.at(slot).sent = {};
}

// A mark stands for all messages before it.
bool Mailboxes::awaits(Incarnation process, Slot slot, Sequence first, Sequence last) const {
  const Queue* const queue = find(process, slot);
  if (queue == nullptr) return false;
  const auto letter = std::ranges::lower_bound(queue->letters, first, {}, &Letter::sequence);
  return letter != queue->letters.end() && (letter->sequence() <= last || !letter->text);
}

Sequence Mailboxes::overdue_in(Incarnation process, Slot slot, Sequence record) const {
  const Queue* const queue = find(process, slot);
  if (queue == nullptr) return 0;
  const auto later = std::ranges::upper_bound(queue->letters, record, {}, &Letter::sequence);
  const Sequence last = later == queue->letters.begin() ? record : std::prev(later)->sequence();
  const auto overdue = std::ranges::lower_bound(queue->overdue, last);
  return overdue == queue->overdue.end() ? 0 : *overdue;
}

const Mailboxes::Queue* Mailboxes::find(Incarnation process, Slot slot) const {
  const auto mailbox = mailboxes_.find(process);
  if (mailbox == mailboxes_.end()) return nullptr;
  const auto queue = mailbox->second.queues.find(slot);
  return queue == mailbox->second.queues.end() ? nullptr : &queue->second;
}

std::vector<Incarnation> Mailboxes::processes() const {
  std::vector<Incarnation> all;
  all.reserve(mailboxes_.size());
  for (const auto& [process, mailbox] : mailboxes_) all.push_back(process);
  return all;
}

std::vector<Slot> Mailboxes::slots(Incarnation process) const {
  const auto mailbox = mailboxes_.find(process);
  if (mailbox == mailboxes_.end()) return {};
  std::vector<Slot> all;
  all.reserve(mailbox->second.queues.size());
  for (const auto& [slot, queue] : mailbox->second.queues) all.push_back(slot);
  return all;
}

}  // namespace chainring::node

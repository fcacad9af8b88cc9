#include "node/deduplication/slot_deduplication.h"

#include <algorithm>
#include <utility>

namespace chainring::node {

SlotDeduplication::Found SlotDeduplication::find(Incarnation sender, uint64_t number, Sent sent, Micros now) const {
  for (const Sender& known : senders_) {
    if (known.id != sender || is_silent(known, now)) continue;
    const size_t place = known.place_of(number);
    if (place < known.answers.size() && known.answers[place].number == number) {
      const Answer& answer = known.answers[place];
      if (answer.text().empty()) return {Verdict::expired, nullptr};
      return {Verdict::known, &answer};
    }
    if (number < known.answered_below) return {Verdict::expired, nullptr};
    if (known.is_complete) return {Verdict::fresh, nullptr};
  }
  const bool may_have_run = sent == Sent::again && forgotten_for(now) > 0;
  return {may_have_run ? Verdict::expired : Verdict::fresh, nullptr};
}

bool SlotDeduplication::covers(const SlotDeduplication& other, Micros now, Micros others_now) const {
  return std::all_of(other.senders_.begin(), other.senders_.end(), [&](const Sender& sender) {
    if (others_now - sender.recorded_at >= kSenderSilence / 2) return true;
    for (size_t place = 0; place < sender.answers.size(); ++place) {
      const Answer& answer = sender.answers[place];
      if (answer.recorded && find(sender.id, answer.number, Sent::again, now).verdict == Verdict::fresh) return false;
    }
    return true;
  });
}

SlotDeduplication::Sender& SlotDeduplication::sender_for_writing(Incarnation sender, Micros now) {
  ASSERT(sender != 0, "only numbered writes are remembered");
  const auto at =
      std::find_if(senders_.begin(), senders_.end(), [&](const Sender& known) { return known.id == sender; });
  if (at != senders_.end()) {
    if (!is_silent(*at, now)) return *at;
    drop(at);
  }
  if (senders_.size() == kSendersMax) forget_oldest_sender(now);
  senders_.reserve(senders_.size() + 1);  // no room ahead: there are 16384 tables, most of one or two senders
  Sender& made = senders_.emplace_back();
  bytes_ += made.bytes();
  made.id = sender;
  made.recorded_at = now - kSenderSilence;
  made.is_complete = forgotten_for(now) == 0;
  return made;
}

void SlotDeduplication::forget_oldest_sender(Micros now) {
  const auto oldest = std::min_element(senders_.begin(), senders_.end(),
                                       [](const Sender& a, const Sender& b) { return a.wrote_at < b.wrote_at; });
  if (!is_silent(*oldest, now)) forgotten_until_ = std::max(forgotten_until_, oldest->wrote_at + kSenderSilence);
  drop(oldest);
}

void SlotDeduplication::drop(std::vector<Sender>::iterator sender) {
  bytes_ -= sender->bytes();
  senders_.erase(sender);
}

void SlotDeduplication::drop_silent(Micros now) {
  const size_t before = senders_.size();
  for (size_t place = before; place-- > 0;) {
    const auto at = senders_.begin() + static_cast<ptrdiff_t>(place);
    if (is_silent(*at, now)) drop(at);
  }
  if (senders_.size() != before) senders_.shrink_to_fit();
}

Micros SlotDeduplication::first_silent_at() const {
  Micros first = kNever;
  for (const Sender& sender : senders_) first = std::min(first, sender.wrote_at + kSenderSilence);
  return first;
}

size_t SlotDeduplication::Sender::place_of(uint64_t number) const {
  size_t first = 0;
  for (size_t last = answers.size(); first < last;) {
    const size_t middle = first + (last - first) / 2;
    if (answers[middle].number < number) {
      first = middle + 1;
    } else {
      last = middle;
    }
  }
  return first;
}

bool SlotDeduplication::repeat_answer(const protocol::RecordHead& head, uint64_t number, std::string_view reply,
                                      Micros now) {
  for (Sender& known : senders_) {
    if (known.id != head.sender) continue;
    const uint64_t answered_below = std::max(known.answered_below, head.answered_below);
    if (known.answers.size() != 1 || is_silent(known, now) || number < answered_below) return false;
    Answer& only = known.answers[0];
    if (only.number >= answered_below || known.reply_bytes != reply.size() || reply.size() > kShortReplyBytesMax)
      return false;
    only.number = number;
    only.sequence = head.sequence;
    only.recorded = true;
    known.unrecorded = known.unrecorded_bytes = 0;
    known.answered_below = answered_below;
    known.wrote_at = known.recorded_at = now;
    reply.copy(only.reply.data(), reply.size());
    return true;
  }
  return false;
}

void SlotDeduplication::Sender::count(const Answer& answer) {
  const auto size = static_cast<uint32_t>(answer.text().size());
  reply_bytes += size;
  if (answer.recorded) return;
  ++unrecorded;
  unrecorded_bytes += size;
}

void SlotDeduplication::Sender::discount(const Answer& answer) {
  const auto size = static_cast<uint32_t>(answer.text().size());
  reply_bytes -= size;
  if (answer.recorded) return;
  --unrecorded;
  unrecorded_bytes -= size;
}

// Numbers come in order, except for retries after a failover. So the place is nearly always the end.
void SlotDeduplication::Sender::insert(const Remembered& answer) {
  // First, so that the queue does not grow for each write.
  while (!answers.empty() && answers[0].number < answered_below) forget_oldest();
  if (answer.number < answered_below) return;
  size_t place = answers.size();
  while (place > 0 && answers[place - 1].number > answer.number) --place;
  Answer copy{answer.number, answer.sequence, answer.recorded};
  copy.keep(answer.reply);
  count(copy);
  const bool is_known = place > 0 && answers[place - 1].number == answer.number;
  if (is_known) {  // it was noted here, and has run at another head
    discount(answers[place - 1]);
    answers[place - 1] = std::move(copy);
  } else {
    answers.insert(place, std::move(copy));
  }
  if (answers.size() > kAnswersMax) {
    answered_below = answers[0].number + 1;
    forget_oldest();
  }
}

void SlotDeduplication::Sender::forget_oldest() {
  discount(answers[0]);
  answers.pop_front();
}

void SlotDeduplication::Sender::drop_reply(size_t place) {
  discount(answers[place]);
  std::string().swap(answers[place].reply);  // frees the memory
  answers[place].long_reply.reset();
  count(answers[place]);
}

void SlotDeduplication::add(Incarnation sender, uint64_t answered_below, const Remembered& answer, Micros now) {
  ASSERT(answer.number != 0, "only numbered writes are remembered");
  Sender& known = sender_for_writing(sender, now);
  known.wrote_at = now;
  if (answer.recorded) known.recorded_at = now;
  known.answered_below = std::max(known.answered_below, answered_below);
  bytes_ -= known.bytes();
  known.insert(answer);
  bytes_ += known.bytes();
}

void SlotDeduplication::record(Incarnation sender, uint64_t number, uint64_t answered_below, Sequence sequence,
                               std::string_view reply, Micros now) {
  add(sender, answered_below, {number, sequence, true, reply}, now);
}

void SlotDeduplication::note(Incarnation sender, uint64_t number, uint64_t answered_below, Sequence sequence,
                             std::string_view reply, Micros now) {
  add(sender, answered_below, {number, sequence, false, reply}, now);
}

std::vector<protocol::EarlierAnswer> SlotDeduplication::take_unrecorded(Incarnation sender, uint64_t answered_below,
                                                                        Micros now) {
  std::vector<protocol::EarlierAnswer> taken;
  for (Sender& known : senders_) {
    if (known.id != sender || known.unrecorded == 0 || is_silent(known, now)) continue;
    // They are among the last ones, and a busy slot has thousands of others.
    size_t place = known.answers.size();
    for (uint32_t left = known.unrecorded; left > 0 && place > 0;) left -= known.answers[--place].recorded ? 0 : 1;
    for (; place < known.answers.size(); ++place) {
      Answer& answer = known.answers[place];
      if (!answer.recorded && answer.number >= answered_below) taken.push_back({answer.number, answer.text()});
      answer.recorded = true;
    }
    known.unrecorded = known.unrecorded_bytes = 0;
  }
  return taken;
}

SlotDeduplication::Unconfirmed SlotDeduplication::unconfirmed(Incarnation sender) const {
  const auto known = std::ranges::find(senders_, sender, &Sender::id);
  if (known == senders_.end() || known->answers.empty()) return {};
  const size_t count = known->answers.size();
  return {count * sizeof(Answer) + known->reply_bytes, known->answers[0].number, known->answers[count - 1].number};
}

void SlotDeduplication::forget_answered(Incarnation sender, uint64_t answered_below) {
  const auto known = std::ranges::find(senders_, sender, &Sender::id);
  if (known == senders_.end()) return;
  known->answered_below = std::max(known->answered_below, answered_below);
  bytes_ -= known->bytes();
  while (!known->answers.empty() && known->answers[0].number < answered_below) known->forget_oldest();
  bytes_ += known->bytes();
}

bool SlotDeduplication::review(const std::function<bool(Incarnation, Micros)>& may_retry) {
  bool keeps_any = false;
  for (Sender& known : senders_) {
    if (known.answers.size() <= 1 && known.reply_bytes <= kShortReplyBytesMax) continue;
    if (may_retry(known.id, known.wrote_at)) {
      keeps_any = true;
      continue;
    }
    bytes_ -= known.bytes();
    for (size_t place = 0; place < known.answers.size(); ++place) {
      if (known.answers[place].text().size() > kShortReplyBytesMax) known.drop_reply(place);
    }
    bytes_ += known.bytes();
  }
  return keeps_any;
}

std::vector<protocol::SenderRecord> SlotDeduplication::records(Micros now, size_t room) const {
  std::vector<protocol::SenderRecord> records;
  for (const Sender& sender : senders_) {
    const Micros silent_for = now - sender.recorded_at;
    if (silent_for >= kSenderSilence) continue;
    protocol::SenderRecord& record = records.emplace_back();
    record.sender = sender.id;
    record.answered_below = sender.answered_below;
    record.silent_us = silent_for;
    for (size_t place = 0; place < sender.answers.size(); ++place) {
      const Answer& answer = sender.answers[place];
      if (!answer.recorded) continue;
      const std::string_view text = answer.text().size() <= room ? answer.text() : std::string_view();
      room -= text.size();
      record.answers.push_back({answer.number, answer.sequence, std::string(text)});
    }
  }
  return records;
}

void SlotDeduplication::restore(const std::vector<protocol::SenderRecord>& records, Micros forgotten_for, Micros now) {
  clear();
  if (forgotten_for > 0) forgotten_until_ = now + std::min(forgotten_for, kSenderSilence);
  senders_.reserve(records.size());
  for (const protocol::SenderRecord& record : records) {
    Sender& sender = senders_.emplace_back();
    sender.id = record.sender;
    sender.answered_below = record.answered_below;
    sender.wrote_at = sender.recorded_at = now - std::clamp<Micros>(record.silent_us, 0, kSenderSilence);
    for (const protocol::SenderAnswer& answer : record.answers) {
      if (answer.number == 0) continue;  // of no write
      sender.answers.insert(sender.answers.size(), {answer.number, answer.sequence, true, std::string(answer.reply)});
      sender.reply_bytes += static_cast<uint32_t>(answer.reply.size());
    }
    bytes_ += sender.bytes();
  }
}

}  // namespace chainring::node

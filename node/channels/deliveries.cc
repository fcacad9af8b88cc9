#include "node/channels/deliveries.h"

#include <algorithm>
#include <utility>

#include "protocol/slot.h"
#include "protocol/wire/pacing.h"

namespace chainring::node {

std::vector<protocol::Addressee> Deliveries::addressees(protocol::ChannelKind kind, std::string_view channel) {
  return addressees(listeners_.audience(kind, channel, view_.now.mono));
}

std::vector<protocol::Addressee> Deliveries::addressees(const Listeners::Audience& audience) const {
  std::vector<protocol::Addressee> all;
  all.reserve(audience.processes.size());
  for (const Incarnation id : audience.processes) {
    const Listeners::Process& process = listeners_.process(id, view_.now.mono);
    all.push_back({id, process.version, process.is_overdue});
  }
  return all;
}

// ---- sending

void Deliveries::send(Incarnation process, Slot slot, Sequence through) {
  if (process == view_.identity.incarnation) {
    mailboxes_.send(process, slot, through, [this](const protocol::Delivery& delivery, std::string_view text) {
      note_sent(delivery, text);
      own_.receive(delivery, text);
    });
    return mailboxes_.confirm(process, slot, own_.last_received(slot));
  }
  Listeners::Process& to = listeners_.process(process, view_.now.mono);
  // No reply waits for the events of expiry, so they make no process overdue.
  const bool is_behind = to.is_linked() && (to.is_overdue || frames_.is_silent(to.link));
  if (is_behind && frames_.bytes_of(to.link) > kept_bytes_max()) to.is_congested = true;
  if (!to.is_linked() || to.is_congested) return;
  mailboxes_.send(process, slot, through, [&](const protocol::Delivery& delivery, std::string_view text) {
    note_sent(delivery, text);
    frames_.deliver(to.link, delivery, text);
  });
}

void Deliveries::note_sent(const protocol::Delivery& delivery, std::string_view text) {
  const Sequence record = delivery.head.id.sequence;
  if (delivery.slot != last_sent_.slot || record != last_sent_.record) last_sent_ = {delivery.slot, record};
  if (text.size() < last_sent_.longest_bytes) return;
  last_sent_.longest_bytes = text.size();
  last_sent_.channel = protocol::key_hash(delivery.channel);
  attribute_to_large_changes();
}

// The record of such a reply has no messages. The longest one that follows it is most likely its own.
void Deliveries::attribute_to_large_changes() {
  const Slot slot = last_sent_.slot;
  for (auto line = held_.lower_bound({slot, true}); line != held_.end() && line->first.slot == slot; ++line) {
    for (HeldReply& held : line->second) {
      if (last_sent_.longest_bytes <= held.longest_bytes) continue;
      held.longest_bytes = last_sent_.longest_bytes;
      held.channel = last_sent_.channel;
    }
  }
}

void Deliveries::send_headed(Incarnation process) {
  for (const Slot slot : mailboxes_.slots(process)) {
    if (const Chains::View chain = store_.chains().view(slot); chain.head) send(process, slot, chain.committed);
  }
}

void Deliveries::on_new_link(Incarnation process) {
  mailboxes_.send_again(process);
  send_headed(process);
}

void Deliveries::on_delivered(Incarnation process, const protocol::Delivered& delivered) {
  for (const auto& [slot, last] : delivered.slots) mailboxes_.confirm(process, slot, last);
  Listeners::Process& from = listeners_.process(process, view_.now.mono);
  from.is_asked = false;
  paced_.erase(process);
  if (!delivered.paced.empty() && delivered.paced.size() <= protocol::kPacedChannelsMax) {
    Paced& paced = paced_[process] = {delivered.paced, view_.now.mono + protocol::kPaceInterval};
    std::ranges::sort(paced.channels);
  }
  if (from.is_linked() && frames_.bytes_of(from.link) > kept_bytes_max()) return;
  from.is_overdue = false;
  if (std::exchange(from.is_congested, false)) send_headed(process);
}

// ---- replies

void Deliveries::committed(Slot slot, Sequence record, const Destination& to, std::string_view reply) {
  for (const Incarnation process : mailboxes_.processes()) send(process, slot, record);
  has_changed_ |= !held_.empty();  // the record may call a process overdue
  if (to.receiver == nullptr) return;
  std::vector<protocol::TransactionId> changes = large_changes(slot);
  const Sequence first = to.follows_all ? 0 : record;
  Line line{slot, to.is_large_change, !changes.empty(), awaited(slot, first, record, to)};
  std::optional<uint64_t> channel;
  if (last_sent_.slot == slot && last_sent_.record == first) channel = last_sent_.channel;
  const bool is_known = store_.chains().view(slot).head || to.link == kNoConn;
  const Micros now = view_.now.mono;
  if (is_known && changes.empty() && line.processes.empty() && paced_until(channel) <= now)
    return to.receiver->release(slot, to, reply);
  const Micros until = end_of_wait();
  const bool is_short = !to.is_large_change && last_sent_.longest_bytes <= kShortTextBytesMax;
  hold(std::move(line), {first, record, until, to, SharedBytes(reply), std::move(changes), now,
                         is_short ? std::min(until, now + protocol::kPaceInterval) : until, now, channel});
}

void Deliveries::hold(Line line, HeldReply held) {
  held_bytes_ += sizeof(HeldReply) + held.reply.size();
  held_[std::move(line)].push_back(std::move(held));
  has_changed_ = true;
}

// The publisher's own router is not awaited, because the reply follows the message on their link. But
// while that router paces a burst, its confirmation may name this channel too.
std::vector<Incarnation> Deliveries::awaited(Slot slot, Sequence first, Sequence record, const Destination& to) const {
  std::vector<Incarnation> processes = mailboxes_.processes();
  std::erase_if(processes, [&](Incarnation id) {
    const Listeners::Process& process = listeners_.process(id, view_.now.mono);
    if (process.is_linked() && process.link == to.link && !process.is_congested && !paced_.contains(id)) return true;
    const Sequence overdue = mailboxes_.overdue_in(id, slot, record);
    return !mailboxes_.awaits(id, slot, first, record) || (overdue != 0 && overdue <= store_.chains().committed(slot));
  });
  return processes;
}

std::vector<protocol::TransactionId> Deliveries::large_changes(Slot slot) const {
  if (listeners_.empty()) return {};
  const auto decided = store_.prepared.decisions().find(slot);
  if (decided == store_.prepared.decisions().end()) return {};
  std::vector<protocol::TransactionId> changes;
  for (const Decision& decision : decided->second) {
    if (store_.locks().is_recorded(slot, decision.id)) changes.push_back(decision.id);
  }
  return changes;
}

// The messages of a large change are in the records that apply it, which follow the record of its reply.
bool Deliveries::waits_for_changes(Slot slot, HeldReply& held) {
  Chains& chains = store_.chains();
  if (std::erase_if(held.changes, [&](const auto& id) { return !store_.locks().is_recorded(slot, id); }) > 0) {
    held.record = chains.applied(slot);
    if (held.record > chains.committed(slot)) chains.want_commit(slot, held.record);
  }
  if (held.changes.empty() && held.record <= chains.committed(slot)) return false;
  prolong(slot, held);
  return true;
}

Micros Deliveries::paced_until(std::optional<uint64_t> channel) const {
  if (!channel) return 0;
  if (std::ranges::binary_search(own_.paced(), *channel)) return kNever;
  Micros until = 0;
  for (const auto& [process, paced] : paced_) {
    if (std::ranges::binary_search(paced.channels, *channel)) until = std::max(until, paced.until);
  }
  return until;
}

// [bursts-paced]. A paced reply moves to the line of its channel, so that it holds up no other one.
bool Deliveries::release_unless_paced(const Line& line, HeldReply& held) {
  const Micros until = std::min(paced_until(held.channel), held.paced_until);
  if (view_.now.mono >= until || held_bytes_ > kHeldBytesMax) {
    held.to.receiver->release(line.slot, held.to, held.reply);
    return true;
  }
  replies_due_ = std::min(replies_due_, until);
  if (line.paced_channel) return false;
  const Line paced{.slot = line.slot, .paced_channel = held.channel, .paced_for = held.paced_until - held.held_at};
  hold(paced, std::move(held));
  return true;
}

void Deliveries::prolong(Slot slot, HeldReply& held) {
  const Micros now = view_.now.mono;
  replies_due_ = std::min(replies_due_, now + kMicrosPerMilli);
  if (!view_.serving() || now >= held.held_at + kKeptForTimeouts * view_.request_timeout()) return;
  held.until = end_of_wait();
  if (held.to.link != kNoConn && now >= held.in_line_at + view_.request_timeout() / 4) {
    held.in_line_at = now;
    frames_.send(held.to.link, protocol::FrameType::reply,
                 protocol::Reply{held.to.request, store_.chains().epoch(slot), protocol::ReplyStatus::in_line});
  }
}

// When the process will have been silent for a lease; kNever while its link is sound.
Micros Deliveries::silent_from(const Listeners::Process& process) const {
  if (!process.is_linked()) return process.unlinked_at + view_.lease_length();
  return frames_.is_silent(process.link) ? 0 : kNever;
}

// When the slot has another head, a router asks that one, which then does the waiting.
bool Deliveries::settle(const Line& line, HeldReply& held) {
  const Slot slot = line.slot;
  const Micros now = view_.now.mono;
  const bool is_head = store_.chains().view(slot).head;
  const bool is_applying = is_head && waits_for_changes(slot, held);
  const bool is_late = now >= held.until || held_bytes_ > kHeldBytesMax;
  const std::vector<Incarnation> processes = awaited(slot, held.first, held.record, held.to);
  if (is_head ? !is_applying && processes.empty() : held.to.link == kNoConn && is_late)
    return release_unless_paced(line, held);
  if ((!is_head && held.to.link != kNoConn) || now >= held.until + view_.request_timeout()) {
    held.to.receiver->unsettled(slot, held.to);
    return true;
  }
  if (is_applying) return false;
  for (const Incarnation id : processes) {
    // If its host has frozen or died, the publisher may have waited for a failover already.
    Listeners::Process& process = listeners_.process(id, now);
    const Micros silent_at = silent_from(process);
    process.is_overdue |= is_late || now >= silent_at;
    if (!process.is_overdue) replies_due_ = std::min(replies_due_, silent_at);
  }
  // A chain of one member has committed the record at once.
  if (record_overdue(slot, held.record, processes)) return settle(line, held);
  replies_due_ = std::min(replies_due_, held.until + (now < held.until ? 0 : view_.request_timeout()));
  return false;
}

// It takes a record, because the process has to hear of it even if this head fails.
bool Deliveries::record_overdue(Slot slot, Sequence record, const std::vector<Incarnation>& processes) {
  if (!view_.serving() || !store_.chains().heads(slot, 0)) return false;
  protocol::SlotMessage notice{{.content = protocol::MessageContent::none}};
  for (const Incarnation id : processes) {
    const Listeners::Process& process = listeners_.process(id, view_.now.mono);
    if (process.is_overdue && mailboxes_.overdue_in(id, slot, record) == 0)
      notice.addressees.push_back({id, process.version, true});
  }
  if (notice.addressees.empty()) return false;
  RequestContext nobody;
  nobody.slot = slot;
  nobody.now = view_.key_time();
  store_.committer.publish(nobody, {&notice, 1}, {});
  return true;
}

void Deliveries::settle_replies() {
  replies_due_ = kNever;
  silences_ = frames_.silences();
  std::erase_if(paced_, [this](const auto& one) { return one.second.until <= view_.now.mono; });
  for (auto& [line, replies] : held_) {
    for (; !replies.empty(); replies.pop_front()) {
      const size_t bytes = sizeof(HeldReply) + replies.front().reply.size();
      if (!settle(line, replies.front())) break;
      held_bytes_ -= bytes;
    }
  }
  std::erase_if(held_, [](const auto& line) { return line.second.empty(); });
  has_changed_ = false;
}

// ---- memory

size_t Deliveries::kept_bytes_max() const {
  const size_t maxmemory = store_.memory.max();
  return maxmemory == 0 ? kKeptBytesMax : std::clamp(maxmemory / 8, kKeptBytesMin, kKeptBytesMax);
}

Mailboxes::CommittedOf Deliveries::committed_of() const {
  return [this](Slot slot) { return store_.chains().committed(slot); };
}

void Deliveries::ask(Incarnation process) {
  if (process == view_.identity.incarnation) {
    for (const Slot slot : mailboxes_.slots(process)) mailboxes_.confirm(process, slot, own_.last_received(slot));
    return;
  }
  Listeners::Process& asked = listeners_.process(process, view_.now.mono);
  if (!asked.is_linked()) {
    const Micros gone_for = view_.now.mono - asked.unlinked_at - kKeptForTimeouts * view_.request_timeout();
    if (gone_for > 0) mailboxes_.drop(process, committed_of());
    if (gone_for > kMarksKeptFor) mailboxes_.forget_process(process);
  } else if (!std::exchange(asked.is_asked, true)) {
    frames_.send(asked.link, protocol::FrameType::delivered_wanted,
                 protocol::DeliveredWanted{mailboxes_.slots(process)});
  }
}

void Deliveries::update() {
  const Micros now = view_.now.mono;
  listeners_.forget_unlinked(now - kKeptForTimeouts * view_.request_timeout());
  if (std::exchange(table_version_, view_.table.version()) != view_.table.version()) {
    for (const Incarnation process : mailboxes_.processes()) send_headed(process);
  }
  settle_replies();
  unasked_bytes_ += mailboxes_.take_new_bytes();
  if (now >= ask_at_ || unasked_bytes_ > kUnaskedBytesMax) {
    for (const Incarnation process : mailboxes_.processes()) ask(process);
    unasked_bytes_ = 0;
    ask_at_ = kNever;
  }
  mailboxes_.trim(kept_bytes_max(), committed_of());
  ask_at_ = mailboxes_.empty() ? kNever : std::min(ask_at_, now + kAskInterval);
}

}  // namespace chainring::node

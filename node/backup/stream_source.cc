#include "node/backup/stream_source.h"

#include <algorithm>

#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

// Acknowledgements and outcomes do not wake this part.
constexpr Micros kCheckClosingEvery = 5 * kMicrosPerMilli;

}  // namespace

template <class Visit>
void StreamSource::for_each_headed(const Visit& visit) const {
  for (const auto& [first, last] : store_.chains().headed(view_.table.headed_by(view_.self))) {
    for (uint32_t slot = first; slot <= last; ++slot) visit(static_cast<Slot>(slot));
  }
}

void StreamSource::note_cut_of(MemberId member, protocol::Cut number) {
  if (member != kNoMember) cuts_of_members_[member] = std::max(cuts_of_members_[member], number);
}

void StreamSource::follow_settings() {
  const bool is_possible = view_.table.has_ranges() && view_.version.current() >= kGrowthVersion;
  if (is_possible) stream_.allow_dates();
  const auto bytes = static_cast<uint64_t>(view_.settings.number(Setting::stream_backlog));
  is_wanted_ = is_possible && bytes != 0;
  if (is_wanted_ && !stream_.is_on() && view_.cut.number() != 0) {
    stream_.turn_on();
    closing_ = {};
  }
  if (!is_wanted_ && stream_.is_on()) stream_.turn_off();
  store_.memory.set_stream_bytes_max(bytes);
}

void StreamSource::work() {
  follow_settings();
  if (!stream_.is_on()) return;
  if (closing_.version != view_.table.version()) begin_closing();
  continue_closing();
  if (!closing_.is_done || closing_.number == view_.cut.number()) return;
  begin_closing();
  continue_closing();
}

void StreamSource::continue_closing() {
  if (closing_.is_done) return;
  std::erase_if(closing_.unaware, [this](MemberId member) {
    static_cast<void>(links_.link_to(member));  // the number comes on any link
    return cuts_of_members_[member] >= closing_.number;
  });
  std::erase_if(closing_.open, [this](Open& open) { return has_settled(open); });
  // Without a lease, another head may have used the lower numbers before it has told its own.
  if (closing_.unaware.empty() && closing_.open.empty() && view_.serving()) finish_closing();
}

// A learner begins its slots itself. This finds those that were loaded, began empty, or have left with their keys kept.
void StreamSource::follow_slots() {
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    if (!store_.chains().has_whole(slot)) {
      stream_.end(slot);
    } else if (!stream_.has_begun(slot)) {
      stream_.begin(slot);
    }
  }
  std::erase_if(cuts_of_members_, [this](const auto& one) { return view_.table.member(one.first) == nullptr; });
}

void StreamSource::begin_closing() {
  follow_slots();
  closing_ = {view_.cut.number(), view_.table.version(), {}, {}};
  for (const protocol::TableRange& range : view_.table.message().ranges) {
    if (range.chain.empty() || range.chain.front() != view_.self) continue;
    for (const auto* members : {&range.chain, &range.next_chain, &range.goal})
      closing_.unaware.insert(members->begin(), members->end());
  }
  closing_.unaware.erase(view_.self);
  Chains& chains = store_.chains();
  std::map<Slot, std::vector<protocol::TransactionId>> votes;
  store_.locks().for_each_recorded([&](Slot slot, const auto& lock) { votes[slot].push_back(lock.id); });
  for_each_headed([&](Slot slot) {
    auto voted = votes.extract(slot);
    if (!voted && chains.committed(slot) == chains.applied(slot)) return;
    Open& open = closing_.open.emplace_back(slot, chains.epoch(slot), chains.applied(slot));
    if (voted) open.votes = std::move(voted.mapped());
  });
}

// A transaction that had voted may have been decided under a lower number [decision-dates].
bool StreamSource::has_settled(Open& open) {
  Chains& chains = store_.chains();
  if (!chains.heads_under(open.slot, open.epoch)) return true;  // finish_closing() leaves it out
  if (std::erase_if(open.votes, [&](const auto& id) { return !store_.locks().is_recorded(open.slot, id); }) > 0)
    open.applied = chains.applied(open.slot);
  return open.votes.empty() && chains.committed(open.slot) >= open.applied;
}

// Only a new cluster map makes this node the head of a slot, and that begins another closing.
void StreamSource::finish_closing() {
  for_each_headed([this](Slot slot) { stream_.close(slot, closing_.number); });
  closing_.is_done = true;
}

Micros StreamSource::next_tick() const {
  if (!needs_cuts()) return kNever;
  if (!stream_.is_on() || !closing_.is_done) return view_.now.mono + kCheckClosingEvery;
  return closing_.number != view_.cut.number() ? view_.now.mono : view_.cut.rises_at();
}

void StreamSource::on_request(ConnId via, const protocol::StreamRequest& request) {
  protocol::StreamReply reply{request.id};
  std::string entries;
  if (!request.slots.empty()) {
    store_.statistics.note_other_work();
    stream_.read(request, entries, reply);
  } else if (view_.table.has_ranges()) {
    work();
    reply.stream = protocol::stream_id(view_.table.message());
    stream_.describe(request.cut, reply);
    for_each_headed([&](Slot slot) {
      if (!stream_.keeps(slot, request.cut)) protocol::append_run(reply.lacking, protocol::SlotRange{slot, slot});
    });
  }
  protocol::send_frame(transport_, via, protocol::FrameType::stream_reply, reply);
}

}  // namespace chainring::node

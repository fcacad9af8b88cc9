#include "node/transaction/decisions.h"

#include <algorithm>
#include <vector>

#include "base/bytes.h"
#include "node/keys/slot_notes.h"

namespace chainring::node {
namespace {

// How long a slot has to say that it has carried out a decision, before it is told once more.
constexpr Micros kTellAgain = 50 * kMicrosPerMilli;  // on slow links this only causes duplicates

// [move-ends-usable]: home may be building a large value that it has fetched. The previous slot hears of the outcome
// afterwards, so that it is not reported before.
bool home_goes_first(const NodeView& view, const Store& store, const protocol::TransactionId& id) {
  return view.table.placement().is_moving() && !piece_note_names(*store.database(), id.home, id).empty();
}

}  // namespace

bool Decisions::is_committed(const TransactionId& id) const {
  return std::ranges::any_of(store_.prepared.decisions(id.home), [&](const Decision& one) { return one.id == id; });
}

// [decision-kept]: the decision is kept until every slot has carried it out.
void Decisions::on_finished(const protocol::Finished& finished) {
  const auto told = told_.find(finished.id);
  if (told == told_.end()) return;
  for (const Slot slot : finished.slots) told->second.slots.erase(slot);
  if (!told->second.slots.empty()) return;
  told_.erase(told);
  const Slot home = finished.id.home;
  if (!view_.serving() || !store_.chains().heads(home, 0) || !is_committed(finished.id)) return;
  std::string ops;
  remove_note(ops, decision_note_name(finished.id));
  store_.prepared.change(home, view_.key_time(), ops);
}

// [presumed-abort]: what home's head does not know was not committed, and never will be.
void Decisions::on_ask(ConnId via, const protocol::AskOutcome& ask) {
  const Slot home = ask.id.home;
  if (home >= kSlotCount || !view_.serving() || !store_.chains().heads(home, ask.id.epoch)) return;
  if (is_committed(ask.id) && home_goes_first(view_, store_, ask.id)) return;  // tell() follows
  if (!store_.executions.is_noting(ask.id)) send(via, {ask.id, ask.slots, is_committed(ask.id)});
}

// [decision-record]: nobody hears of a decision before it is committed.
void Decisions::send(ConnId link, const protocol::Outcome& outcome) {
  const Slot home = outcome.id.home;
  const Destination to{.receiver = this, .link = link, .is_message = true};
  std::string message = encode(outcome);
  const bool is_for_keys = outcome.committed && !outcome.slots.empty() && outcome.slots.front() != protocol::kLockPart;
  if (const protocol::Cut cut = backups_.cut_of(outcome.id); cut != 0 && is_for_keys) {
    const std::span<const Decision> decisions = store_.prepared.decisions(home);
    const auto decision = std::ranges::find(decisions, outcome.id, &Decision::id);
    if (decision != decisions.end() && decision->date.cut != protocol::kNoCut) {
      ByteWriter{message}(decision->date);  // [decision-dates]
    } else {
      ByteWriter{message}(protocol::CutNumber{cut});
    }
  }
  store_.committer.send_when(home, store_.chains().rests_on(home, {}), to, message);
}

void Decisions::tell(const TransactionId& id, Told& told) {
  told.again_at = view_.now.mono + kTellAgain;
  std::map<ConnId, std::vector<Slot>> by_link;
  const bool only_home = told.slots.contains(id.home) && home_goes_first(view_, store_, id);
  for (const Slot slot : told.slots) {
    if (only_home && slot != id.home) continue;
    if (const std::optional<ConnId> link = messenger_.link_to(slot)) by_link[*link].push_back(slot);
  }
  for (auto& [link, slots] : by_link) send(link, {id, std::move(slots), true});
}

void Decisions::adopt(Slot home) {
  if (!store_.chains().heads(home, 0)) return;
  for (const Decision& decision : store_.prepared.decisions(home)) {
    const auto [told, is_new] = told_.try_emplace(decision.id);
    if (!is_new) continue;
    told->second.slots.insert(decision.slots.begin(), decision.slots.end());
    tell(decision.id, told->second);
  }
}

void Decisions::work() {
  for (const Slot home : store_.prepared.take_decided()) adopt(home);
  if (view_.now.mono < check_at_) return;
  check_at_ = view_.now.mono + kTellAgain / 2;
  std::erase_if(told_, [this](const auto& told) {
    return !store_.chains().heads(told.first.home, 0) || !is_committed(told.first);
  });
  if (!view_.serving()) return;
  for (const auto& [home, decisions] : store_.prepared.decisions()) adopt(home);
  for (auto& [id, told] : told_) {
    if (told.again_at <= view_.now.mono) tell(id, told);
  }
}

Micros Decisions::next_tick() const {
  if (store_.prepared.any_decided()) return view_.now.mono;
  return store_.prepared.decisions().empty() ? kNever : check_at_;
}

}  // namespace chainring::node

#include "node/transaction/participant.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "node/store/prepared_writes.h"

namespace chainring::node {

using protocol::FrameType;

void Participant::on_frame(ConnId via, FrameType type, std::string_view payload) {
  constexpr auto kMoved = protocol::Vote::Verdict::moved;
  TransactionId id;
  uint64_t before = 0;
  ByteReader reader(payload);
  reader(id, before);
  if (reader.failed() || id.home >= kSlotCount) return;
  if (!open_.contains(id)) {
    // [late-is-void]: what was lost of an attempt does not begin in the middle. Who leads one under an old epoch may be
    // gone.
    const bool begins =
        before == 0 && view_.table.range(id.home).epoch <= id.epoch && open_.size() < kBranchesMax && !full_;
    if (!begins) return messenger_.send(via, FrameType::vote, encode(protocol::Vote{id, kMoved}));
    open_[id] = {std::make_shared<Branch>(view_, lease_, store_, random_, messenger_, tasks_, via, id), view_.now.mono};
  }
  Open& open = open_.at(id);
  // The leader has got another link to this node during the attempt, and would wait for a vote on each [late-is-void].
  if (open.branch->via() != via) return messenger_.send(via, FrameType::vote, encode(protocol::Vote{id, kMoved}));
  open.branch->enqueue(type, payload);
  if (open.task != 0) return;
  const auto work = [&open](PacedFiber& fiber) {
    open.branch->work(fiber);
    open.task = 0;
  };
  open.task = tasks_.start(work, [this, id, &open] {
    const bool given_up = open.task != 0;
    if (given_up) return fail(id, kMoved);
    if (open.branch->is_over()) end(id);
  });
}

const std::string* Participant::own_ops(const TransactionId& id) const {
  const auto open = open_.find(id);
  return open == open_.end() ? nullptr : &open->second.branch->own_ops();
}

void Participant::fail(const TransactionId& id, protocol::Vote::Verdict verdict, std::string_view error) {
  open_.at(id).branch->fail(verdict, error);
  end(id);
}

// It leaves the lines at once, and its claims end later: so nothing is granted to an attempt that is over [undo-wakes].
void Participant::end(const TransactionId& id) {
  const auto open = open_.find(id);
  if (open == open_.end()) return;
  tasks_.cancel(open->second.task);
  ++releasing_;
  tasks_.start([branch = open->second.branch](PacedFiber& fiber) { branch->release(fiber); }, [this] { --releasing_; });
  open_.erase(open);
}

// An outcome that is left out comes again: home tells it until it is carried out, and slots ask.
void Participant::on_outcome(ConnId via, std::string_view payload) {
  protocol::Outcome outcome;
  std::string_view rest;
  if (!protocol::split_payload(payload, outcome, rest)) return;
  const protocol::Cut cut = decode<protocol::CutNumber>(rest).value_or(protocol::CutNumber{}).number;
  const auto date = decode<protocol::TransactionDate>(rest).value_or(protocol::TransactionDate{cut});
  end(outcome.id);
  if (outcome.slots.empty() || !carried_out_.insert(outcome.id).second) return;
  tasks_.start([this, via, outcome, date](PacedFiber& fiber) { carry_out(fiber, via, outcome, date); },
               [this, id = outcome.id] { carried_out_.erase(id); });
}

void Participant::carry_out(PacedFiber& fiber, ConnId via, const protocol::Outcome& outcome,
                            const protocol::TransactionDate& date) {
  PartRecorder recorder = store_.prepared.recorder(fiber, outcome.id, view_.key_time());
  protocol::Finished finished{outcome.id, {}};
  for (const Slot slot : outcome.slots) {
    if (slot >= kSlotCount || !view_.serving() || !store_.chains().heads(slot, 0)) continue;
    recorder.end(slot, outcome.committed, date);
    finished.slots.push_back(slot);
  }
  if (!outcome.committed || finished.slots.empty()) return;
  recorder.wait_for_commits();
  messenger_.send(via, FrameType::finished, encode(finished));
}

void Participant::fail_if(const std::function<bool(const Branch&)>& concerned) {
  std::vector<TransactionId> over;
  for (const auto& [id, open] : open_) {
    if (concerned(*open.branch)) over.push_back(id);
  }
  for (const TransactionId& id : over) fail(id, protocol::Vote::Verdict::moved);
}

void Participant::link_closed(ConnId link) {
  fail_if([link](const Branch& branch) { return branch.via() == link; });
}

// [abort-undoes]: a promise, or a search for keys that would move, finds the slots as their records say.
void Participant::follow_table(bool all) {
  fail_if([&](const Branch& branch) { return all || !branch.fits(view_.table); });
  for (const auto& [id, open] : open_) tasks_.wake(open.task);  // the keys that it waits for may be in doubt now
  if (store_.database() == nullptr) return;
  // An outcome may have gone to a slot's previous head, so the new one asks at once, unless it has very many locks.
  if (!store_.locks().empty() && ask_at_ <= view_.now.mono + kAskInterval) {
    store_.locks().for_each_recorded(
        [&](Slot, const TransactionLocks::Recorded& lock) { overdue_.try_emplace(lock.id); });
    ask_at_ = view_.now.mono;
  }
  store_.provisional->discard_if(
      [&](Slot slot) { return all || !is_settled(view_.table, slot, store_.chains().epoch(slot)); });
}

void Participant::list_holders(std::vector<MemoryHolder>& holders) {
  for (const auto& open : open_) {
    if (open.second.branch->via() == kNoConn) continue;
    holders.push_back({open.second.began_at, [this, id = open.first](std::string_view error) {
                         fail(id, error.empty() ? protocol::Vote::Verdict::moved : protocol::Vote::Verdict::refused,
                              error);
                       }});
  }
}

// It looks at every lock. At a fixed interval, a transaction over thousands of slots would take quadratic time.
void Participant::tick() {
  constexpr Micros kIntervalPerLock = 8;
  if (view_.now.mono < ask_at_) return;
  Micros interval = 0;
  std::map<TransactionId, std::vector<Slot>> present;
  store_.locks().for_each_recorded([&](Slot slot, const TransactionLocks::Recorded& lock) {
    interval += kIntervalPerLock;
    if (!store_.chains().heads(slot, 0)) return;
    if (!open_.contains(lock.id) && !carried_out_.contains(lock.id)) present[lock.id].push_back(slot);
  });
  ask_at_ = view_.now.mono + std::max(interval, kAskInterval);
  for (const auto& [id, slots] : present) {
    const std::optional<ConnId> link = overdue_.contains(id) ? messenger_.link_to(id.home) : std::nullopt;
    if (link) messenger_.send(*link, FrameType::ask_outcome, encode(protocol::AskOutcome{id, slots}));
  }
  overdue_ = std::move(present);
}

}  // namespace chainring::node

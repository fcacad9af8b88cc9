#include "node/transaction/transaction_manager.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {
namespace {

// What all transactions together do in one turn. It takes a millisecond or two.
constexpr size_t kTransactionElementsPerTurn = 2048;

}  // namespace

using protocol::FrameType;

bool TransactionManager::handles(FrameType type) {
  return (type >= FrameType::prepare && type <= FrameType::step_results) || type == FrameType::step_time;
}

std::optional<ConnId> TransactionManager::link_to(Slot slot) {
  if (slot == protocol::kLockPart) return leader_link_ == kNoConn ? std::nullopt : std::optional(leader_link_);
  const MemberId head = slot < kSlotCount ? view_.table.head(slot) : kNoMember;
  if (head == kNoMember) return std::nullopt;
  return head == view_.self ? kNoConn : links_.link_to(head);
}

bool TransactionManager::is_silent(Slot slot) const {
  return slot == protocol::kLockPart || links_.is_silent(view_.table.head(slot));
}

void TransactionManager::send(ConnId link, FrameType type, std::string_view payload) {
  if (link == kNoConn) {
    to_self_.push_back({type, std::string(payload)});
  } else if (std::string* const out = transport_.output(link)) {
    protocol::append_frame(*out, protocol::label(type, transport_), [&](std::string& body) { body.append(payload); });
  }
}

void TransactionManager::on_frame(ConnId via, FrameType type, std::string_view payload) {
  if (!view_.table.has_ranges()) return;
  const auto take = [&]<class Decoded>(const Decoded&, auto&& handle) {
    if (auto message = decode<Decoded>(payload)) handle(*message);
  };
  switch (type) {
    case FrameType::steps:
    case FrameType::prepare:
      return participant_.on_frame(via, type, payload);
    case FrameType::step_results:
      return take(protocol::StepResults{}, [&](auto& results) { leader_.on_results(via, std::move(results)); });
    case FrameType::step_time:
      return take(protocol::StepTime{}, [&](const auto& time) { leader_.on_step_time(via, time); });
    case FrameType::vote:
      return take(protocol::Vote{}, [&](const auto& vote) { leader_.on_vote(via, vote); });
    case FrameType::outcome:
      return participant_.on_outcome(via, payload);
    case FrameType::finished:
      return take(protocol::Finished{}, [&](const auto& finished) { decisions_.on_finished(finished); });
    case FrameType::ask_outcome:
      return take(protocol::AskOutcome{}, [&](const auto& ask) {
        if (!leader_.attempts(ask.id)) decisions_.on_ask(via, ask);
      });
    default:
      return;
  }
}

void TransactionManager::link_closed(ConnId link) {
  participant_.link_closed(link);
  leader_.link_closed(link);
}

void TransactionManager::use_leader_link(ConnId link) {
  const ConnId before = std::exchange(leader_link_, link);
  if (before != kNoConn && before != link) link_closed(before);
}

void TransactionManager::follow_table() {
  const protocol::TableMessage& table = view_.table.message();
  const bool placed_anew =
      std::exchange(rules_, table.rules) != table.rules || view_.table.placement().holds_keys_back();
  const bool all = placed_anew || view_.self == kNoMember;
  leader_.follow_table(all);
  participant_.follow_table(all);
}

void TransactionManager::work() {
  if (!view_.table.has_ranges()) return;
  store_.prepared.set_leased(view_.serving());
  size_t budget = kTransactionElementsPerTurn;
  for (bool more = true; more && budget > 0;) {
    for (; !to_self_.empty(); to_self_.pop_front()) on_frame(kNoConn, to_self_.front().type, to_self_.front().payload);
    leader_.work();
    more = tasks_.run(budget);
    decisions_.work();
    more = more || !to_self_.empty();
  }
  participant_.tick();
  limit_memory();
}

// Beyond the bound nobody comes, so the oldest here is soon alone. Nobody gives up while memory is on its way.
void TransactionManager::limit_memory() {
  const uint64_t most = transaction_bytes_max(view_.settings);
  const uint64_t used = memory_bytes();
  store_.executions.set_crowded(LongExecutions::is_crowd(used, most));
  participant_.set_full(used > most);
  if (used <= most || participant_.frees_memory() || store_.executions.frees_memory()) return;
  std::vector<MemoryHolder> holders;
  store_.executions.list_holders(holders);
  leader_.list_holders(holders);
  participant_.list_holders(holders);
  if (holders.empty()) return;
  if (holders.size() == 1) {
    store_.memory.count_too_large();
    return holders.front().give_up(protocol::kNeedsTooMuchMemory);
  }
  ++yielded_for_memory_;
  const auto is_older = [](const MemoryHolder& one, const MemoryHolder& other) { return one.since < other.since; };
  std::max_element(holders.rbegin(), holders.rend(), is_older)->give_up({});
}

Micros TransactionManager::next_tick() const {
  if (!view_.table.has_ranges()) return kNever;
  if (!to_self_.empty() || tasks_.any_ready()) return view_.now.mono;
  return std::min({participant_.next_tick(), leader_.next_tick(), decisions_.next_tick()});
}

}  // namespace chainring::node

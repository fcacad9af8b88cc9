// The part of Dispatcher that moves requests when links break, are busy or fall silent, and when chains change.
#include <algorithm>
#include <set>

#include "session/sender/dispatcher.h"
#include "session/sender/joint_reads.h"

namespace chainring::session {

// A read is moved to another member only once: a request that made two members silent is not tried at a third. In a
// chain of two it is not moved at all, because the silent member may be about to crash in it [crash-once]. When a read
// moves, the later requests of its client for that slot move with it. They wait for the head when no other member may
// answer.
void Dispatcher::on_silent(Lane& lane, Micros now) {
  joint_reads_->on_silent(lane);
  std::set<std::pair<Place, ClientId>> moved;
  for (InFlight* const item : lane.in_flight()) {
    if (item->kind != InFlight::Kind::request || item->lane != &lane) continue;
    auto& read = static_cast<Outstanding&>(*item);
    SlotGate& gate = gates_[read.place];
    const std::pair whose(read.place, read.to.ticket.client);
    const bool follows = moved.contains(whose);
    if (read.is_write() || (read.was_lost() && !follows)) continue;
    if (lanes_.chain(read.place).size() < kSparesOneFrom) continue;
    if (lanes_.lane(read.place) != &lane) {
      if (read.stage != Stage::at_member) continue;
      read.lost(lane.member());
      redirect_to_head(gate, read, now);
    } else {
      Lane* const other = read.was_lost() ? nullptr : reader_for(gate, read, &lane);
      if (other == nullptr && !follows) continue;
      read.lost(lane.member());
      take_back(gate, read);
      if (other != nullptr) {
        send(gate, read, *other, Stage::at_member);
      } else {
        stop(read, now);
      }
      retry_held_reads(gate, read, now);
      moved.insert(whose);
    }
  }
}

void Dispatcher::extend(const std::function<bool(Ticket)>& waits, Micros deadline) {
  std::vector<Outstanding*> waiting;
  for (Outstanding& request : pool_) {
    if (request.deadline <= deadline && waits(request.to.ticket)) waiting.push_back(&request);
  }
  for (Outstanding* const request : waiting) pool_.extend(*request, deadline);
  joint_reads_->extend(waits, deadline);
}

void Dispatcher::on_lost(Outstanding& request, const Lane& lane, Micros now) {
  const Activity activity(request);
  SlotGate& gate = gates_[request.place];
  const bool was_at_member = request.stage == Stage::at_member;
  const bool may_be_replica_read = !request.was_lost() && lanes_.lane(request.place) == &lane;
  take_back(gate, request);
  // A member that went on answering and has lapsed all the same was cut off from the coordinators. No request caused
  // that.
  if (lane.silent() || !lanes_.has_lapsed(lane.member())) request.lost(lane.member());
  if (!may_be_replica_read || !try_replica_read(gate, request)) {
    if (!was_at_member) return run_again(gate, request, now);
    stop(request, now);
  }
  retry_held_reads(gate, request, now);
}

// The tail of a chain answers its writes, so an answer may be lost although the link to the head is sound. The head is
// then asked again, by the number of the write [head-owes].
template <class Filter>
void Dispatcher::ask_heads_again(Filter may_lack_answer, Micros now) {
  std::vector<Outstanding*> writes;
  for (Outstanding& request : pool_) {
    if (request.out() && request.is_write() && is_slot(request.place) && may_lack_answer(request))
      writes.push_back(&request);
  }
  for (Outstanding* const write : writes) {
    SlotGate& gate = gates_[write->place];
    take_back(gate, *write);
    run_again(gate, *write, now);
  }
}

void Dispatcher::on_broken(const Lane& lane, Micros now) {
  ask_heads_again([&](const Outstanding& write) { return write.tail == lane.member(); }, now);
}

void Dispatcher::on_open(Micros now) {
  follow_version(now);
  gates_.probe_all_now(now);
  flows_.retry_all_now(now);
  next_retry_ = 0;
}

// A gate that has requests in flight closes, because those must not be passed by one that names its flow.
void Dispatcher::follow_version(Micros now) {
  const bool knows_flows = room_ != nullptr && lanes_.leader().version() >= kGrowthVersion;
  if (std::exchange(knows_flows_, knows_flows) == knows_flows) return;
  for (const Outstanding& request : pool_) {
    if (request.stage == Stage::at_head && is_slot(request.place)) gates_.close(gates_[request.place], now);
  }
}

void Dispatcher::give_up_forgotten(const std::function<bool(Slot)>& has_lost_records) {
  std::vector<Outstanding*> writes;
  for (Outstanding& request : pool_) {
    const bool may_have_run = request.is_write() && (request.out() || request.may_have_run);
    if (may_have_run && is_slot(request.place) && has_lost_records(request.place)) writes.push_back(&request);
  }
  for (Outstanding* const write : writes) {
    SlotGate& gate = gates_[write->place];
    write->out() ? take_back(gate, *write) : unpark(*write);
    write->may_have_run = true;
    finish_unanswered(gate, *write);
  }
}

// This delays all requests, and runs for each of some dozen tables while slots move. So it touches only the gates that
// the table concerns: all gates together are far larger than a cache.
void Dispatcher::on_table(const protocol::TableMessage& table, bool is_new_generation, Micros now) {
  const auto changed = gates_.learn_epochs(table, is_new_generation);
  std::vector<Outstanding*> firsts;  // of the flows
  for (Outstanding& request : pool_) {
    if (request.stage != Stage::deferred && request.own_previous == nullptr && is_slot(request.place))
      firsts.push_back(&request);
  }
  for (Outstanding* const first : firsts) {
    for (Outstanding* request = first; request != nullptr; request = request->own_next) follow_chain(*request, now);
  }
  // Even a chain that looks as before may have had another tail, in a table that this process has missed.
  ask_heads_again([&](const Outstanding& write) { return changed[write.place] && write.tail != write.lane->member(); },
                  now);
  on_open(now);
}

// Takes the request back if it is in flight at a member that does not serve the place any more. Such a member can only
// bounce what it has not executed, or not answer at all.
void Dispatcher::follow_chain(Outstanding& request, Micros now) {
  if (!request.out() || request.lane == lanes_.lane(request.place)) return;
  const std::span<Lane* const> chain = lanes_.chain(request.place);
  if (request.stage == Stage::at_member && std::ranges::find(chain, request.lane) != chain.end()) return;
  SlotGate& gate = gates_[request.place];
  const MemberId member = request.lane->member();
  if (request.lane->silent() || lanes_.has_lapsed(member)) request.lost(member);
  take_back(gate, request);
  if (!request.was_lost() && try_replica_read(gate, request)) return retry_held_reads(gate, request, now);
  gates_.close(gate, now);
  run_again(gate, request, now);
}

}  // namespace chainring::session

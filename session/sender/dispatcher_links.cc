// The part of Dispatcher that moves requests when links break, are busy or fall silent, and when chains change.
#include <algorithm>
#include <set>

#include "protocol/placement_rules.h"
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
    SlotQueue& queue = queues_[read.place];
    const std::pair whose(read.place, read.to.ticket.client);
    const bool follows = moved.contains(whose);
    if (read.is_write() || (read.was_lost() && !follows)) continue;
    if (lanes_.chain(read.place).size() < kSparesOneFrom) continue;
    if (lanes_.lane(read.place) != &lane) {
      if (!read.replica_read) continue;
      read.lost(lane.member());
      redirect_to_head(queue, read, now);
    } else {
      Lane* const other = read.was_lost() ? nullptr : reader_for(queue, read, &lane);
      if (other == nullptr && !follows) continue;
      read.lost(lane.member());
      take_back(queue, read);
      if (other != nullptr) {
        read.replica_read = true;
        send(queue, read, *other);
      } else {
        queue_for_head(queue, read, now);
      }
      retry_held_reads(queue, read, now);
      moved.insert(whose);
    }
    advance_parked(queue, now);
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

void Dispatcher::drop_unsent_reads(const std::function<bool(ClientId)>& is_gone, Micros now) {
  if (queues_.parked() == 0) return;
  std::vector<Outstanding*> reads;
  for (Outstanding& request : pool_) {
    const bool is_parked_read = request.waits() && !request.deferred && !request.is_write();
    if (is_parked_read && request.to.operation == nullptr && is_gone(request.to.ticket.client))
      reads.push_back(&request);
  }
  for (Outstanding* const read : reads) {
    parked_bytes_ -= read->cost();
    finish(queues_[read->place], *read, Ending::not_run, not_run_reply_);
    next_retry_ = now;
  }
}

void Dispatcher::give_next_answers() {
  if (held_bytes_ == 0) return;
  std::vector<Outstanding*> reads;
  for (Outstanding& request : pool_) {
    if (request.held) reads.push_back(&request);
  }
  std::ranges::sort(reads, {}, [](const Outstanding* read) { return read->to.ticket.position; });
  for (Outstanding* const read : reads) {
    if (read->held && receiver_.is_next(read->to)) answer_held(queues_[read->place], read);
  }
}

void Dispatcher::on_lost(Outstanding& request, const Lane& lane, Micros now) {
  const Activity activity(request);
  SlotQueue& queue = queues_[request.place];
  const bool was_replica_read = request.replica_read;
  const bool may_be_replica_read = !request.was_lost() && lanes_.lane(request.place) == &lane;
  take_back(queue, request);
  // A member that went on answering and has lapsed all the same was cut off from the coordinators. No request caused
  // that.
  if (lane.silent() || !lanes_.has_lapsed(lane.member())) request.lost(lane.member());
  if (!may_be_replica_read || !try_replica_read(queue, request)) {
    if (!was_replica_read) return run_again(queue, request, now);
    queue_for_head(queue, request, now);
  }
  retry_held_reads(queue, request, now);
  advance_parked(queue, now);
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
    if (!write->out()) continue;  // it has failed with another one
    SlotQueue& queue = queues_[write->place];
    take_back(queue, *write);
    run_again(queue, *write, now);
  }
}

void Dispatcher::on_broken(const Lane& lane, Micros now) {
  ask_heads_again([&](const Outstanding& write) { return write.tail == lane.member(); }, now);
}

void Dispatcher::on_open(Micros now) {
  queues_.for_each_parked([&](SlotQueue& queue) {
    queues_.retry_of(queue).retry_now(now);
    advance_parked(queue, now);
  });
}

void Dispatcher::give_up_forgotten(const std::function<bool(Slot)>& has_lost_records) {
  std::vector<Outstanding*> writes;
  for (Outstanding& request : pool_) {
    const bool may_have_run = request.is_write() && (request.out() || request.may_have_run);
    if (may_have_run && is_slot(request.place) && has_lost_records(request.place)) writes.push_back(&request);
  }
  for (Outstanding* const write : writes) {
    SlotQueue& queue = queues_[write->place];
    if (write->out()) {
      take_back(queue, *write);
    } else {
      parked_bytes_ -= write->cost();
    }
    write->may_have_run = true;
    finish_unanswered(queue, *write);
  }
}

// This delays all requests, and runs for each of some dozen tables while slots move. So it touches only the queues that
// the table concerns: all queues together are far larger than a cache.
void Dispatcher::on_table(const protocol::TableMessage& table, bool is_new_generation, Micros now) {
  is_unsharded_ = std::ranges::find(table.rules, protocol::kUnshardedRule) != table.rules.end();
  are_rules_changing_ = table.rules_change != 0;
  const auto changed = queues_.learn_epochs(table, is_new_generation);
  std::vector<Place> out;
  for (const Outstanding& request : pool_) {
    if (request.out() && is_slot(request.place)) out.push_back(request.place);
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  for (const Place place : out) {
    SlotQueue& queue = queues_[place];
    if (queue.out() + queue.replica_reads() > 0) follow_chain(queue, now);
  }
  // Even a chain that looks as before may have had another tail, in a table that this process has missed.
  ask_heads_again([&](const Outstanding& write) { return changed[write.place] && write.tail != write.lane->member(); },
                  now);
  on_open(now);
}

// Takes back requests that are in flight at members that do not serve the place any more. Such a member can only bounce
// what it has not executed, or not answer at all.
void Dispatcher::follow_chain(SlotQueue& queue, Micros now) {
  const std::span<Lane* const> chain = lanes_.chain(queues_.place_of(queue));
  Lane* const head = chain.empty() ? nullptr : chain.front();
  for (Outstanding& request : queue.requests()) {
    if (!request.out()) continue;
    if (request.lane == head) continue;
    const bool was_replica_read = request.replica_read;
    if (was_replica_read && std::find(chain.begin(), chain.end(), request.lane) != chain.end()) continue;
    const MemberId member = request.lane->member();
    if (request.lane->silent() || lanes_.has_lapsed(member)) request.lost(member);
    take_back(queue, request);
    if (request.was_lost() || !try_replica_read(queue, request)) {
      request.may_have_run = true;
      parked_bytes_ += request.cost();
      queues_.park(queue, now);
    }
    retry_held_reads(queue, request, now);
  }
}

}  // namespace chainring::session

// The part of Node that says which parts work in a turn, and in which order (docs/design/event-loop.md).
#include <algorithm>

#include "node/node.h"
#include "node/usage/usage.h"
#include "session/outage/availability.h"

namespace chainring::node {

// The parts that execute requests come before those that handle what the requests have changed.
void Node::fill_agenda() {
  add_request_parts();
  add_background_parts();
}

void Node::add_request_parts() {
  using enum Agenda::Wakes;
  const auto executions_due = [this] { return store_.executions.any_ready() ? view_.now.mono : kNever; };
  agenda_.add(kExecutions, {"executions", all, [this] { continue_executions(); }, executions_due});
  // A slot can be copied between two long executions.
  agenda_.add(kLogCopy, {"log copy", itself, [this] { append_log_.copy(); }, [] { return kNever; }});
  const auto transactions_due = [this] { return std::min(transactions_.next_tick(), requests_.next_tick()); };
  const auto run_transactions = [this] {
    continue_transactions();
    wake_parts_with_work();
  };
  agenda_.add(kTransactions, {"transactions", all, run_transactions, transactions_due});

  const auto read_links = [this] {
    if (unread_links_.empty()) return;
    accepted_links_.resume(std::exchange(unread_links_, {}));
    wake_parts_with_work();
  };
  const auto reading_due = [this] { return accepted_links_.any_waiting() ? view_.now.mono : kNever; };
  agenda_.add(kUnreadLinks, {"unread links", itself, read_links, reading_due});

  const auto end_waits = [this] {
    direct_clients_.give_up_replies();
    sessions_.availability().update({view_.serving(), view_.serving(), view_.lease.length()});
    call_waiters();
  };
  const auto waits_due = [this] {
    const Micros lease_ends_at = view_.serving() ? view_.now.mono + view_.lease.left(view_.now.mono) : kNever;
    return std::min({direct_clients_.next_tick(), store_.blocking.waiters().next_call(),
                     router_requests_.next_give_up(), lease_ends_at, sessions_.availability().next_tick()});
  };
  agenda_.add(kWaiters, {"waiters", all, end_waits, waits_due});

  const auto serve_clients = [this] {
    sessions_.flush(view_.now);
    wake_parts_with_work();
  };
  agenda_.add(kClients, {"clients", itself, serve_clients, [this] { return sessions_.next_tick(); }});
  const auto send_messages = [this] {
    channels_.update(leader_link());
    if (sessions_.has_work()) agenda_.wake(kClients);
  };
  agenda_.add(kChannels, {"channels", all, send_messages, [this] { return channels_.next_tick(); }});
}

void Node::add_background_parts() {
  using enum Agenda::Wakes;
  agenda_.add(kExpiry, {"expiry", all, [this] { expire(); }, [this] { return next_expiry(); }});
  const auto eviction_due = [this] {
    return std::min(store_.read_hints.next_work(),
                    view_.table.has_ranges() ? store_.eviction.next_work(view_.now.mono) : kNever);
  };
  agenda_.add(kEviction, {"eviction", itself, [this] { evict(); }, eviction_due});

  const auto tend_links = [this] {
    stream_.work();
    member_links_.update();
    accepted_links_.tick();
    backups_.drop_abandoned();
    copy_to_learners();
    check_rules();
  };
  const auto links_due = [this] {
    const Micros now = view_.now.mono;
    const Micros copy_at = copying_goes_on_ ? std::max(copy_rate_.next(now), copy_pace_.next(now)) : kNever;
    return moved_keys_check_.has_work()
               ? now
               : std::min({member_links_.next_tick(), accepted_links_.next_tick(), copy_at, key_mover_.next_tick(),
                           move_walk_.next_tick(), traces_.next_tick(), backups_.next_tick(), stream_.next_tick()});
  };
  agenda_.add(kLinks, {"links", all, tend_links, links_due});

  const auto files_due = [this] {
    return std::min({disk_copies_.next_tick(), recent_records_.next_tick(), saver_.next_tick(), map_file_.next_tick(),
                     drain_.next_tick()});
  };
  agenda_.add(kFiles, {"files", all, [this] { work_on_files(); }, files_due});
  agenda_.add(kLog, {"log", itself, [this] { work_on_log(); }, [this] { return append_log_.next_tick(); }});

  const auto tend_memory = [this] {
    ask_for_receipts();
    check_memory();
    store_.memory.free_some(view_.now.mono);
    Allocator* const allocator = sessions_.facts().allocator;
    if (allocator != nullptr && !saver_.is_at_work()) store_.defragmenter.work(*allocator, view_.now.mono);
  };
  const auto memory_due = [this] {
    return std::min({store_.memory.next_freeing(view_.now.mono), receipts_.next_tick(),
                     saver_.is_at_work() ? kNever : store_.defragmenter.next_work()});
  };
  agenda_.add(kMemory, {"memory", itself, tend_memory, memory_due});

  const auto count_usage = [this] {
    if (store_.usage) store_.usage->work(view_.now.mono);
  };
  agenda_.add(kUsage,
              {"usage", itself, count_usage, [this] { return store_.usage ? store_.usage->next_work() : kNever; }});

  const auto talk_to_leader = [this] {
    coordinator_.tick(stopping_);
    direct_clients_.leader_requests().tick(coordinator_link_);
  };
  agenda_.add(kCoordinators, {"coordinators", all, talk_to_leader, [this] { return coordinator_.next_tick(); }});
  // They leave with the other messages, at the end of the turn.
  agenda_.add(kAcks, {"acknowledgements", itself, [] {}, [this] { return store_.chains().next_message_at(); }});
}

// While one of these goes on, any record or acknowledgement may give work to any part.
bool Node::has_unusual_work() const {
  return store_.busy.any() || store_.executions.is_full() || !requests_.empty() ||
         (view_.table.placement().changing() && transactions_.is_active()) || coordinator_.chains_change() ||
         moved_keys_check_.under_way() || traces_.has_new_drafts() || member_links_.has_news() ||
         accepted_links_.needs_ticks() || drain_.has_begun() || agenda_.has_deadline(kFiles);
}

// This is all that routine traffic can cause [always-woken]. Any other event has woken all parts.
[[gnu::flatten]] void Node::wake_parts_with_work() {
  const bool has_unusual_client = sessions_.take_unusual();
  if (requests_.take_unusual() || has_unusual_client || has_unusual_work()) agenda_.wake_all();
  if (transactions_.is_active()) agenda_.wake(kTransactions);
  if (accepted_links_.any_waiting()) agenda_.wake(kUnreadLinks);
  if (sessions_.has_work()) agenda_.wake(kClients);
  if (channels_.has_work()) agenda_.wake(kChannels);
  agenda_.wake_by(kWaiters, std::min(direct_clients_.next_tick(), store_.blocking.waiters().next_call()));
  agenda_.wake_by(kExpiry, expire_at_);
  if (store_.read_hints.take_news()) agenda_.wake_by(kEviction, store_.read_hints.next_work());
  if (const Micros due = receipts_.next_tick(); due != kNever) agenda_.wake_by(kMemory, due);
  if (append_log_.is_in_use()) {
    agenda_.wake(kLogCopy);
    agenda_.wake(kLog);
  }
  const uint64_t used_bytes = store_.memory.used_bytes();
  metrics_.note_memory(used_bytes);
  if (store_.memory.needs_watching(used_bytes)) {
    agenda_.wake(kEviction);
    agenda_.wake(kMemory);
  }
}

}  // namespace chainring::node

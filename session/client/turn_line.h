// Bounds the work of all clients in one turn of the event loop, and keeps the line of those that wait [clients-yield].
//
// A turn has two budgets. The first is for clients as they come, and the second is for the line, in its order. So a
// client with a single request usually passes the pipelines, and yet cannot starve them.
//
// Pure. Thread-safety: none. Units: a *cost* is in bytes, and other work counts as the bytes that could be copied
// meanwhile. Memory: one id for each waiting client.
#pragma once

#include <deque>

#include "protocol/command/sentinel.h"
#include "session/client/backend.h"

namespace chainring::session {

class TurnLine {
 public:
  // The client that uses a budget up may still finish its TurnShare.
  static constexpr size_t kBudgetBytes = size_t{8} << 20;
  static constexpr size_t kWordBytes = 512;  // the cost of each request, and of each of its arguments
  static constexpr size_t kReportBytes = size_t{32} << 10;
  // A command for all slots takes each node up to a millisecond. A router must not send them faster than nodes run
  // them.
  static constexpr size_t kAllSlotsBytes = kBudgetBytes / 4;

  // Whether a router answers equal commands of several clients together [reports-shared].
  [[nodiscard]] static bool is_shared(const protocol::CommandSpec& command) {
    return command.id == protocol::CommandId::info || command.id == protocol::CommandId::dbsize;
  }
  // The further cost of a command that reports on the process. Many of these visit all of its clients.
  [[nodiscard]] static size_t cost_of_report(const protocol::CommandSpec& command, size_t clients) {
    constexpr size_t kClientBytes = 256;
    if (command.routing != protocol::Routing::session) return 0;
    if (command.id == protocol::CommandId::command || command.id == protocol::CommandId::command_docs ||
        command.id == protocol::CommandId::command_info)
      return 8 * kReportBytes;
    if (command.id == protocol::CommandId::info) return kReportBytes;
    if (command.has(protocol::kAllNodes | protocol::kAllRouters)) return kReportBytes + clients * kClientBytes;
    return command.has(protocol::kAdmin) && !protocol::is_sentinel_query(command.id) ? kReportBytes : 0;
  }

  void begin_turn() {
    spent_ = 0;
    due_until_ = joined_;
  }
  void spend(size_t cost) { spent_ += cost; }
  [[nodiscard]] bool is_used_up() const { return spent_ >= kBudgetBytes; }

  void join(ClientId client) {
    waiting_.push_back(client);
    ++joined_;
  }
  [[nodiscard]] bool empty() const { return called_ == joined_; }
  // Calls serve(client) for those that have joined in earlier turns, until the second budget is used up.
  void call(const auto& serve) {
    if (called_ < due_until_) spent_ = 0;
    while (called_ < due_until_ && !is_used_up()) {
      const ClientId client = waiting_.front();
      waiting_.pop_front();
      ++called_;
      serve(client);
    }
    due_until_ = 0;
  }

  // has_passed_mark() is false until all clients that wait now have been called.
  void set_mark() { mark_ = joined_; }
  [[nodiscard]] bool has_passed_mark() const { return called_ >= mark_; }

 private:
  size_t spent_ = 0;
  // These four are positions in the line, which count from its first client ever.
  uint64_t joined_ = 0;
  uint64_t called_ = 0;
  uint64_t due_until_ = 0;
  uint64_t mark_ = 0;
  std::deque<ClientId> waiting_;
};

}  // namespace chainring::session

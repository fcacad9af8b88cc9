// The requests of one client that wait at the router for its earlier ones [one-line].
//
// A request enters the line when it arrives, or when it returns from the cluster without having run. It takes its place
// by its position among the client's requests, and only the first one can leave.
//
// Pure. Thread-safety: none. Ownership: it owns its entries. Limits: the session bounds the number of a client's
// requests, and ClientLines their size.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "router/operation/operation.h"

namespace chainring::router {

// What a request needs before it may leave its line.
enum class Needs : uint8_t {
  earlier_sent,      // an ordinary request after a transaction; the ordinary ones before it need not be answered
  round,             // a transaction over several slots; it leaves in a round when the earlier requests are answered
  earlier_answered,  // it runs alone
};

struct LineEntry {
  // Copies the request. `of_command` is nullptr for a MULTI, and where nobody needs it.
  LineEntry(Needs needed, const Dispatcher::Submission& copied, const protocol::CommandSpec* of_command = nullptr);
  explicit LineEntry(std::unique_ptr<Operation> waiting);

  // Lifetime of the result: until the entry is moved.
  [[nodiscard]] Dispatcher::Submission submission() const;
  [[nodiscard]] uint64_t position() const { return request.to.ticket.position; }
  [[nodiscard]] bool writes() const { return (request.flags & protocol::kRequestWrite) != 0; }

  Needs needs = Needs::earlier_answered;
  Dispatcher::Submission request{};  // without its views; an operation has only its ticket and its deadline here
  SharedBytes bytes;
  std::optional<protocol::UserRef> user;
  const protocol::CommandSpec* command = nullptr;
  std::unique_ptr<Operation> operation;  // that has not begun
  bool must_split = false;               // the command has proved too large for a transaction
};

// `unanswered` is always the position of the client's first request that has no reply yet.
class ClientLine {
 public:
  // The legs of a split command have the same position, and leave together.
  void add(LineEntry entry);
  // Until the request at this position is answered, all requests that return have to enter the line.
  void keep_order_until(uint64_t position);

  // Whether a request has returned and is not answered yet. No new request may be sent meanwhile.
  [[nodiscard]] bool has_returned(uint64_t unanswered) const { return unanswered < returned_end_; }
  // Whether a request that was sent on and has not run must enter the line, because it could overtake a returned one.
  // If so, it counts as returned from now on, because it may first have to ask for its outcome.
  [[nodiscard]] bool must_return(uint64_t position, uint64_t unanswered);

  // Whether the first entry may leave. `follows`: an ordinary request has just left for the queue of its slot.
  [[nodiscard]] bool is_ready(uint64_t unanswered, bool follows) const;
  [[nodiscard]] LineEntry take();  // the first entry; REQUIRES: there is one

  [[nodiscard]] const std::deque<LineEntry>& entries() const { return entries_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // Whether any entry is a transaction for a round, or waits after one.
  [[nodiscard]] bool has_transactions() const { return entries_.size() > lone_entries_; }

 private:
  std::deque<LineEntry> entries_;
  size_t bytes_ = 0;
  size_t lone_entries_ = 0;
  uint64_t returned_from_ = UINT64_MAX;  // the lowest position that has returned
  uint64_t returned_end_ = 0;            // one more than the highest
};

}  // namespace chainring::router

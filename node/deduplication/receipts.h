// Asks routers which replies they have received, so that the deduplication tables can forget them [replies-forgotten].
//
// Each member asks for itself. So it does not matter whether a reply came in a record, in a copy or from the log, and
// routers keep no state for it. A router has at most one open question from a member.
//
// **[replies-forgotten]** Every member forgets a reply within about a second after its router has received it. Each
// write states the router's `answered_below`, but a slot may get no further write. So the member sends `receipt_wanted`
// at each review of its tables, except for a single reply of at most 15 bytes, which takes no memory of its own. A
// router that has sent no receipt for twice request-timeout-ms counts as gone. The member then forgets its longer
// replies of that age but keeps their numbers, so a late retry is refused. A member whose room is full does so sooner
// while it is cut off from the router, but not in the slots that it heads.
//
// Pure. Thread-safety: none; one owner. The tables are not owned and outlive it. Memory: one entry for each sender
// that has replies in the tables.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "base/world/transport.h"
#include "node/deduplication/deduplication_tables.h"

namespace chainring::node {

class Receipts {
 public:
  explicit Receipts(DeduplicationTables& tables) : tables_(tables) {}

  struct Question {
    ConnId link = kNoConn;
    protocol::ReceiptWanted wanted;
  };
  // Returns the questions that the caller has to send, and forgets the replies of routers that have gone. `link_of`
  // returns kNoConn for a router without a link. `heads` says whether this member heads a slot. It does nothing before
  // next_tick().
  [[nodiscard]] std::vector<Question> ask(Micros now, Millis request_timeout_ms,
                                          const std::function<ConnId(Incarnation)>& link_of,
                                          const std::function<bool(Slot)>& heads);
  [[nodiscard]] Micros next_tick() const { return tables_.next_review(); }
  void on_receipt(Incarnation sender, const protocol::Receipt& receipt);

 private:
  struct Awaited {
    Micros since = 0;
    ConnId asked_on = kNoConn;
  };

  DeduplicationTables& tables_;
  std::map<Incarnation, Awaited> awaited_;
  Millis routers_timeout_ms_ = 0;  // the longest that a receipt has stated
};

}  // namespace chainring::node

// The committed transactions whose home this node heads. Their outcome is told until every slot has carried it out, and
// the next head takes them over [decision-record, presumed-abort, decision-kept].
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <map>
#include <set>

#include "node/backup/backups.h"
#include "node/member/node_view.h"
#include "node/store/store.h"
#include "node/transaction/messenger.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {

class Decisions final : private ReplyReceiver {
 public:
  Decisions(const NodeView& view, Store& store, Messenger& messenger, const Backups& backups)
      : view_(view), store_(store), messenger_(messenger), backups_(backups) {}

  void on_finished(const protocol::Finished& finished);
  // REQUIRES: the attempt is not under way.
  void on_ask(ConnId via, const protocol::AskOutcome& ask);
  // Tells what is new or overdue.
  void work();
  [[nodiscard]] Micros next_tick() const;

 private:
  using TransactionId = protocol::TransactionId;
  struct Told {
    std::set<Slot> slots;  // that have not carried it out yet
    Micros again_at = 0;
  };

  void adopt(Slot home);
  void tell(const TransactionId& id, Told& told);
  void send(ConnId link, const protocol::Outcome& outcome);
  void release(Slot /*slot*/, const Destination& to, std::string_view outcome) override {
    messenger_.send(to.link, protocol::FrameType::outcome, outcome);
  }
  [[nodiscard]] bool is_committed(const TransactionId& id) const;

  const NodeView& view_;
  Store& store_;
  Messenger& messenger_;
  const Backups& backups_;
  std::map<TransactionId, Told> told_;
  Micros check_at_ = 0;
};

}  // namespace chainring::node

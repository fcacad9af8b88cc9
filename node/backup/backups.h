// The backups that routers take from this node (docs/design/backups.md). It answers their requests, and limits the
// memory of their snapshots [backup-yields]. An attempt ends with the link on which it was armed.
//
// A snapshot may hold the memory that is free below maxmemory, and as much as the node's uncommitted writes may take
// [auto-fits]. Without a maxmemory, it may add a quarter to the data. Beyond that limit, the node drops the snapshot.
// It also does so rather than copy more than 64 MiB for one op, such as the trim of a long list [short-turns].
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it. Limits: kAttemptsMax at once.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "node/backup/slots_at_cut.h"
#include "node/member/node_view.h"
#include "protocol/wire/backup_messages.h"

namespace chainring::node {

class Backups {
 public:
  static constexpr size_t kAttemptsMax = 16;

  Backups(const NodeView& view, Store& store, Transport& transport)
      : view_(view), store_(store), transport_(transport) {}

  // The owner lets the cut number rise before it passes on a request for which this is true.
  [[nodiscard]] bool waits_for_cut(const protocol::BackupRequest& request) const;
  void on_request(ConnId via, const protocol::BackupRequest& request);
  // Call it when the cut number has risen, before anything else runs.
  void on_cut();
  // The cut number for the outcome of a transaction that this node has committed [backup-decided].
  [[nodiscard]] protocol::Cut cut_of(const protocol::TransactionId& id) const;

  void link_closed(ConnId link);
  void drop_abandoned();
  [[nodiscard]] Micros next_tick() const;

 private:
  struct Attempt {
    ConnId via = kNoConn;
    protocol::Cut cut = 0;
    std::string map = {};
    Micros abandoned_at = 0;
    bool is_followed = false;
    bool tells_deadlines = false;
    std::string_view refusal = {};                // at the cut; a constant
    std::unique_ptr<SlotsAtCut> taken = nullptr;  // from the cut on
    uint64_t bytes_at_cut = 0;                    // of the database
  };

  // These return why the attempt has failed, or nothing.
  [[nodiscard]] std::string_view arm(ConnId via, const protocol::BackupRequest& request);
  [[nodiscard]] std::string_view refusal_at_cut(const Attempt& attempt) const;
  [[nodiscard]] std::string_view advance(Attempt& attempt, const protocol::BackupRequest& request,
                                         protocol::BackupReply& reply);
  [[nodiscard]] std::string_view confirm_stream(const Attempt& attempt, protocol::BackupReply& reply) const;
  void read(engine::Snapshot& snapshot, const protocol::BackupRequest& request, protocol::BackupReply& reply);
  [[nodiscard]] uint64_t share() const;
  void limit_memory();

  const NodeView& view_;
  Store& store_;
  Transport& transport_;
  std::map<uint64_t, Attempt> attempts_;
  engine::Snapshot::Piece piece_;  // the reply refers to it
};

}  // namespace chainring::node

// One attempt to get the keys of all slots as of one cut (docs/design/backups.md). It lets the heads take snapshots,
// checks that these fit together, and reads them into two spools. One has whole keys, and the other has the long keys,
// which come in parts and from one node at a time.
//
// A usual reply has 256 KiB. The router then lets that head rest for as long as the reply took. The busier its clients
// keep the head, the longer it rests, up to ten times as long. A head that holds many old values is read without rests.
//
// Thread-safety: none. The services are not owned and outlive it. Memory: that of the spools, and one reply of each
// head.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/wire/backup_messages.h"
#include "router/export/spool.h"
#include "router/export/walk.h"
#include "router/operation/operation.h"

namespace chainring::router {

class CutReader {
 public:
  CutReader(Services& services, const ExportOptions& options);  // REQUIRES: the table has ranges

  // It ignores the replies of other attempts.
  void on_reply(const Lane& lane, const protocol::BackupReply& reply, Micros now);
  // Sends the requests that are due. After an error, the attempt is over.
  [[nodiscard]] Status work(Micros now);
  [[nodiscard]] Micros next_work() const { return work_at_; }
  // Lets the nodes free their snapshots.
  void abandon();

  // The next RDB records. Nothing else may stand between them in the file.
  [[nodiscard]] std::optional<std::string> take();

  [[nodiscard]] std::string take_deadline_ops() { return std::exchange(deadline_ops_, {}); }

  [[nodiscard]] protocol::Cut number() const { return cut_; }
  [[nodiscard]] bool has_cut() const { return step_ >= Step::read; }
  [[nodiscard]] bool is_taken() const { return step_ == Step::end && records_->empty() && long_keys_->empty(); }
  [[nodiscard]] uint64_t keys() const { return keys_; }
  [[nodiscard]] uint64_t hashes_with_deadlines() const { return hashes_with_deadlines_; }

 private:
  using Step = protocol::BackupRequest::Step;
  struct Head {
    MemberId member = kNoMember;
    std::string name = {};
    ConnId conn = kNoConn;
    std::shared_ptr<const void> kept_link = nullptr;
    std::optional<Micros> asked_at = {};  // while a request is in flight
    Micros answered_at = 0;
    Micros ask_at = 0;
    uint64_t requests_us = 0;  // as of answered_at
    bool is_complete = false;  // the present step
    bool is_urgent = false;
    bool has_long = false;
  };

  [[nodiscard]] Lane* lane_of(const Head& head) const;  // nullptr if the link has broken
  void fail(const Head& head, std::string_view why);
  void take_keys(Head& head, const protocol::BackupReply& reply);
  void next_step();
  void ask(Head& head, Micros now);
  [[nodiscard]] uint32_t wanted(const Head& head, const Spool& spool) const;
  [[nodiscard]] bool has_long_turn(const Head& head) const;
  [[nodiscard]] uint32_t reply_bytes_max() const;

  Services& services_;
  const ExportOptions options_;
  const uint64_t attempt_;
  const protocol::Cut cut_;
  const std::string map_;
  Step step_ = Step::arm;
  std::vector<Head> heads_;
  std::vector<protocol::SlotRange> covered_;
  const std::unique_ptr<Spool> records_;
  const std::unique_ptr<Spool> long_keys_;
  MemberId sends_long_ = kNoMember;  // it is within a long key, or was asked for one
  bool pushed_within_long_ = false;
  bool taken_within_long_ = false;
  std::string deadline_ops_;
  uint64_t keys_ = 0;
  uint64_t hashes_with_deadlines_ = 0;
  Micros work_at_ = 0;
  Status failure_;
};

}  // namespace chainring::router

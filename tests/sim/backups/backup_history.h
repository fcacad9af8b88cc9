// Checks backups against the history of the clients [backup-cut].
//
// A backup counts as one read of each key, which lasts from its start to its end. The usual checkers judge these reads.
// So each value was committed and was the key's current one at some moment of the backup. A backup must also
// show each transaction whole or not at all, and a prefix of the writes of the ledger.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/backups/backup_client.h"
#include "tests/sim/power/ledger.h"

namespace chainring::sim {

class RestoredBackup;

class BackupHistory {
 public:
  BackupHistory(Notebook& notebook, const Ledger& ledger) : notebook_(notebook), ledger_(ledger) {}

  // REQUIRES: the backup has succeeded.
  void add(const Backup& backup);
  // The same for the state of a follower, which has no locks, and keeps expired keys. `key_time` is that of `began`.
  void add_followed(RestoredBackup& data, Micros began, Micros ended, Millis key_time, bool counts_as_reads);
  // Returns the first violation that no loss of slots explains, or an empty text. REQUIRES: all losses are known.
  [[nodiscard]] std::string violation() const;
  // For the checker of linearizability. The reads of lists over several slots are in the notebook.
  [[nodiscard]] const std::vector<Operation>& reads() const { return reads_; }
  [[nodiscard]] size_t size() const { return size_; }

 private:
  struct Finding {
    std::string text;
    std::vector<std::string> keys;  // the loss of any of them explains it
  };

  void check(RestoredBackup& data, bool counts_as_reads);
  void note_reads(RestoredBackup& data);
  void note_lists(RestoredBackup& data, bool counts_as_reads);
  void check_within_slots(RestoredBackup& data);
  void check_across_slots(RestoredBackup& data);
  void check_queues(RestoredBackup& data);
  void check_ledger(RestoredBackup& data);
  void report(std::string_view what, std::vector<std::string> keys = {});

  Notebook& notebook_;
  const Ledger& ledger_;
  Micros began_ = 0, ended_ = 0;  // of the backup that is being added
  bool has_locks_ = true;
  size_t size_ = 0;
  std::vector<Operation> reads_;
  std::vector<Finding> findings_;
};

}  // namespace chainring::sim

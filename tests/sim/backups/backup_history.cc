#include "tests/sim/backups/backup_history.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "tests/sim/backups/restored_backup.h"
#include "tests/sim/clients/container_calls.h"

namespace chainring::sim {
namespace {

constexpr size_t kFirstBackupReader = 1000;  // above the numbers of all clients

int64_t counter_in(RestoredBackup& data, const std::string& key) {
  return parse_int(data.run({"GET", key}).text).value_or(0);
}

std::vector<std::string> list_in(RestoredBackup& data, const std::string& key) {
  const protocol::ReplyValue reply = data.run({"LRANGE", key, "0", "-1"});
  std::vector<std::string> elements;
  for (const protocol::ReplyValue& item : reply.items) elements.push_back(item.text);
  return elements;
}

}  // namespace

void BackupHistory::add(const Backup& backup) {
  ++size_;
  began_ = backup.began;
  ended_ = backup.ended;
  RestoredBackup data(backup.file);
  if (!data.fault().empty()) return report(data.fault());
  if (!data.claims_one_cut()) return report("does not say that it shows one moment");
  has_locks_ = true;
  check(data, true);
}

void BackupHistory::add_followed(RestoredBackup& data, Micros began, Micros ended, Millis key_time,
                                 bool counts_as_reads) {
  began_ = began;
  ended_ = ended;
  has_locks_ = false;
  data.hide_expired(key_time);
  check(data, counts_as_reads);
  data.hide_expired(0);
}

void BackupHistory::check(RestoredBackup& data, bool counts_as_reads) {
  if (counts_as_reads) note_reads(data);
  note_lists(data, counts_as_reads);
  check_queues(data);
  if (data.keys().contains({0, "ghost"})) report("has a provisional key", spanning_keys());
  check_within_slots(data);
  check_across_slots(data);
  check_ledger(data);
}

void BackupHistory::note_reads(RestoredBackup& data) {
  SeededRandom random(1);
  const auto note = [&](const std::string& key, const std::vector<Operation::Command>& commands) {
    protocol::ReplyValue replies;
    replies.kind = protocol::ReplyValue::Kind::array;
    for (const Operation::Command& command : commands) replies.items.push_back(data.run(command));
    // Each read has a client of its own, because the reads have no order.
    Calls calls(kFirstBackupReader + reads_.size(), 0, notebook_, ended_, random);
    Operation read = calls.make(is_container_group(key) ? Operation::Kind::run : Operation::Kind::get, key);
    read.argument = "by a backup";
    read.commands = commands;
    read.called = began_;
    if (!calls.take(read, commands.size() == 1 ? replies.items[0] : replies)) report(concat("has no string ", key));
    reads_.push_back(std::move(read));
  };
  for (const std::string& key : has_locks_ ? lock_strings() : std::vector<std::string>()) note(key, {{"GET", key}});
  const std::vector<std::string> all_pairs = pairs();
  for (const std::string& key : all_keys()) {
    if (!is_container_group(key)) {
      note(key, {{"GET", std::ranges::count(all_pairs, key) != 0 ? half_of(key, "left") : key}});
    } else {
      note(key, container_reads(key));
    }
  }
}

// Each list is a read of its own, because a cut does not keep the real-time order of unrelated writes.
void BackupHistory::note_lists(RestoredBackup& data, bool counts_as_reads) {
  std::set<std::string> elements;
  for (const std::string& key : spanning_keys()) {
    if (key.find("list") == std::string::npos || (!has_locks_ && key.starts_with("lock:"))) continue;
    const std::vector<std::string> found = list_in(data, key);
    elements.insert(found.begin(), found.end());
    if (!counts_as_reads) continue;
    notebook_.list_transactions.push_back(
        {kFirstBackupReader, {{key, {}, found}}, began_, ended_, Operation::Outcome::returned});
  }
  for (const ListTransaction& transaction : notebook_.list_transactions) {
    std::string present, missing;
    for (const ListTransaction::Step& step : transaction.steps) {
      if (step.appended.empty()) continue;
      const bool is_there = elements.contains(step.appended);
      if ((is_there || !has_locks_) && step.list.starts_with("lock:")) continue;  // locks are read after the cut
      (is_there ? present : missing) = concat(step.appended, " in ", step.list);
    }
    if (!present.empty() && !missing.empty()) report(concat("has ", present, " without ", missing), spanning_keys());
  }
}

void BackupHistory::check_within_slots(RestoredBackup& data) {
  for (const std::string& pair : pairs()) {
    const bool differ = counter_in(data, half_of(pair, "left")) != counter_in(data, half_of(pair, "right"));
    if (differ && !notebook_.keys_may_go) report(concat("has half of a transaction on ", pair));
  }
  notebook_.ordered_reads.push_back({counter_in(data, ordered_keys()[0]), counter_in(data, ordered_keys()[1]), ended_});
}

void BackupHistory::check_across_slots(RestoredBackup& data) {
  int64_t sum = 0, batons = 0;
  std::vector<std::string> twins;
  bool twins_expire = false;
  for (const auto& [name, expiry] : data.keys()) {
    const std::string& key = name.second;
    if (key.starts_with("account")) sum += counter_in(data, key);
    if (key.starts_with("baton")) ++batons;
    if (!key.starts_with("twin")) continue;
    twins.push_back(data.run({"GET", key}).text);
    twins_expire = expiry != engine::kNoDeadline;
  }
  if (sum != 0) report(concat("has accounts whose sum is ", sum), spanning_keys());
  if (batons > 1) report("has more than one baton", spanning_keys());
  // Each head removes its own twin when that expires.
  if ((twins.size() == 1 && !twins_expire) || (twins.size() == 2 && twins[0] != twins[1]))
    report("has twins that differ", spanning_keys());
}

void BackupHistory::check_queues(RestoredBackup& data) {
  std::set<std::string> seen;
  for (const std::string& key : queue_keys()) {
    for (const std::string& element : list_in(data, key)) {
      if (element == "ghost") report(concat("has a provisional element in ", key), queue_keys());
      if (!seen.insert(element).second) report(concat("has the job ", element, " twice"), queue_keys());
    }
  }
}

// A backup may lack what a power cut of all hosts at its start may take back.
void BackupHistory::check_ledger(RestoredBackup& data) {
  std::vector<std::string> keys, values;
  for (size_t index = 0; index < Ledger::kKeys; ++index)
    values.push_back(data.run({"GET", keys.emplace_back(ledger_.key(index))}).text);
  const Rollback cut = {.moment_of = [this](Slot) { return began_; }, .kept_before = began_, .is_of_all = true};
  const std::string wrong = Ledger(ledger_).judge(values, cut);
  if (!wrong.empty()) report(concat("is no prefix: ", wrong), std::move(keys));
}

void BackupHistory::report(std::string_view what, std::vector<std::string> keys) {
  findings_.push_back({concat(has_locks_ ? "[backup-cut] the backup" : "[stream-by-cuts] the follower's state",
                              " from ", began_, " to ", ended_, " ", what),
                       std::move(keys)});
}

std::string BackupHistory::violation() const {
  const auto was_lost = [this](const std::string& key) { return !losses_of(key, notebook_).empty(); };
  for (const Finding& finding : findings_) {
    if (std::ranges::none_of(finding.keys, was_lost)) return finding.text;
  }
  return {};
}

}  // namespace chainring::sim

// The bytes of the entries of the coordinators' log [deterministic-apply].
#include "coordinator/state/entries.h"

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

#include "base/text.h"
#include "tests/protocol/wire/archives.h"
#include "tests/protocol/wire/message_samples.h"

#include <catch2/catch.hpp>

#include "tests/support/source_path.h"

namespace chainring::coordinator {
namespace {

template <class E>
std::string numbered_entry() {
  E entry;
  protocol::testing::Numbering numbers;
  entry.fields(numbers);
  return encode_entry(entry).substr(1);  // without the version
}

// One request has a grant, and the other has none.
std::string numbered_lock_batch() {
  LockBatchEntry entry;
  protocol::testing::Numbering numbers;
  numbers(entry.time, entry.unlogged, entry.parts, entry.outcomes);
  entry.requests.resize(2);
  for (auto& [tag, client, address, effect, reply] : entry.requests) {
    numbers(tag, client, address, effect.ops, effect.sizes, effect.flushes, reply);
  }
  numbers(entry.requests[0].effect.grant.emplace());
  return encode_entry(entry).substr(1);
}

// The compiler wants a line for each type. Empty for a number that is none.
std::string sample(EntryType type) {
  switch (type) {
    case EntryType::found:
      return numbered_entry<FoundEntry>();
    case EntryType::found_with_rules:
      return numbered_entry<FoundWithRulesEntry>();
    case EntryType::settings:
      return numbered_entry<SettingsEntry>();
    case EntryType::longest_lease:
      return numbered_entry<LongestLeaseEntry>();
    case EntryType::register_member:
      return numbered_entry<RegisterEntry>();
    case EntryType::member_states:
      return numbered_entry<MemberStatesEntry>();
    case EntryType::intention:
      return numbered_entry<IntentionEntry>();
    case EntryType::activation:
      return numbered_entry<ActivationEntry>();
    case EntryType::shutdown:
      return numbered_entry<ShutdownEntry>();
    case EntryType::lock_command:
      return numbered_entry<LockCommandEntry>();
    case EntryType::lock_time:
      return numbered_entry<LockTimeEntry>();
    case EntryType::digest:
      return numbered_entry<DigestEntry>();
    case EntryType::reshard:
      return numbered_entry<ReshardEntry>();
    case EntryType::target:
      return numbered_entry<TargetEntry>();
    case EntryType::goals:
      return numbered_entry<GoalsEntry>();
    case EntryType::lock_transaction:
      return numbered_entry<LockTransactionEntry>();
    case EntryType::serve_empty:
      return numbered_entry<ServeEmptyEntry>();
    case EntryType::recover:
      return numbered_entry<RecoverEntry>();
    case EntryType::coordinators:
      return numbered_entry<CoordinatorsEntry>();
    case EntryType::stop_lapsed:
      return numbered_entry<StopLapsedEntry>();
    case EntryType::rules:
      return numbered_entry<RulesEntry>();
    case EntryType::rules_outcome:
      return numbered_entry<RulesOutcomeEntry>();
    case EntryType::scripts:
      return numbered_entry<ScriptsEntry>();
    case EntryType::lock_changes:
      return numbered_entry<LockChangesEntry>();
    case EntryType::lock_part:
      return numbered_entry<LockPartEntry>();
    case EntryType::lock_outcome:
      return numbered_entry<LockOutcomeEntry>();
    case EntryType::lock_batch:
      return numbered_lock_batch();
    case EntryType::shared:
      return numbered_entry<SharedEntry>();
    case EntryType::quarantine:
      return numbered_entry<QuarantineEntry>();
    case EntryType::expiry_hold:
      return numbered_entry<ExpiryHoldEntry>();
    case EntryType::raise_tokens:
      return numbered_entry<RaiseTokensEntry>();
    case EntryType::stop:
      return numbered_entry<StopEntry>();
    case EntryType::seal:
      return numbered_entry<SealEntry>();
    case EntryType::saved:
      return numbered_entry<SavedEntry>();
    case EntryType::logs_found:
      return numbered_entry<LogsFoundEntry>();
    case EntryType::crash_seal:
      return numbered_entry<CrashSealEntry>();
    case EntryType::log_state:
      return numbered_entry<LogStateEntry>();
    case EntryType::log_lengths:
      return numbered_entry<LogLengthsEntry>();
    case EntryType::log_start:
      return numbered_entry<LogStartEntry>();
    case EntryType::serve_older:
      return numbered_entry<ServeOlderEntry>();
    case EntryType::serve_kept:
      return numbered_entry<ServeKeptEntry>();
    case EntryType::users:
      return numbered_entry<UsersEntry>();
    case EntryType::recover_with_users:
      return numbered_entry<RecoverWithUsersEntry>();
    case EntryType::recover_with_shared:
      return numbered_entry<RecoverWithSharedEntry>();
    case EntryType::scale:
      return numbered_entry<ScaleEntry>();
  }
  return {};
}

}  // namespace

TEST_CASE("entries: golden bytes, others need another kWireVersion, and another type than what disks may hold") {
  std::string text = concat("kWireVersion ", kWireVersion, "\n");
  for (int type = 0; type < 256; ++type) {
    const std::string entry = sample(static_cast<EntryType>(type));
    if (!entry.empty()) append_text(text, type, " ", protocol::testing::hex(entry), "\n");
  }
  const std::string path = testing::source_path("tests/coordinator/testdata/entries.txt");
  if (std::getenv("CHAINRING_REWRITE") != nullptr) std::ofstream(path) << text;
  std::ifstream file(path);
  CHECK(text == std::string(std::istreambuf_iterator<char>(file), {}));
}

}  // namespace chainring::coordinator

// The replicated state and the leader's LockService. The test ends the turns, commits the entries and confirms the
// rounds of read-index, one by one or all together.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "coordinator/locks/lock_service.h"
#include "coordinator/state/state.h"
#include "protocol/wire/transaction.h"
#include "tests/coordinator/own_entries.h"
#include "tests/coordinator/ring/ring_fixture.h"

namespace chainring::coordinator {

// Words separated by single spaces; "" is an empty one.
inline std::vector<std::string> words(std::string_view line) {
  std::vector<std::string> parts;
  while (!line.empty()) {
    const size_t end = std::min(line.find(' '), line.size());
    const std::string_view word = line.substr(0, end);
    parts.emplace_back(word == "\"\"" ? std::string_view() : word);
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return parts;
}

// The payload of an EXEC as a router sends it.
std::string transaction_payload(const std::vector<std::string_view>& lines, std::vector<std::string> marks = {});
protocol::ReplyValue parsed(std::string_view reply);
// The reply to the grant that has the `nth` token of the fixture's cluster.
std::string granted(uint64_t nth, Millis validity);
std::string read_testdata(std::string_view name);

inline constexpr uint64_t kTokenBase = uint64_t{1} << kTokenGenerationShift;  // the first token is one more
inline constexpr std::string_view kNil = "$-1\r\n";
inline constexpr std::string_view kOk = "+OK\r\n";

struct LockFixture : LockHost {
  LockFixture() : LockFixture(kWireVersion) {}
  explicit LockFixture(WireVersion wire_version);

  // ---- requests. Each returns the id of its answer. It runs when a turn ends.

  uint64_t submit(std::string_view line, uint64_t number = 0, uint64_t answered_below = 0);
  uint64_t submit_words(const std::vector<std::string>& command, uint64_t number = 0, uint64_t answered_below = 0);
  uint64_t submit_transaction(const std::vector<std::string_view>& lines, std::vector<std::string> marks = {},
                              uint64_t number = 0);
  // LOCK ACQUIRE with WAIT, of a client that has waited so long elsewhere. `again`: the id of a wait that is repeated.
  uint64_t submit_wait(std::string_view line, Millis waited = 0, uint64_t again = 0);
  // The body of the answer, or the name of its status if that is not `done`, or "none".
  [[nodiscard]] std::string reply(uint64_t id) const;

  // These settle. The first three return the reply.
  std::string await(uint64_t id);
  std::string run(std::string_view line, uint64_t number = 0) { return await(submit(line, number)); }
  std::string exec(const std::vector<std::string_view>& lines, std::vector<std::string> marks = {}) {
    return await(submit_transaction(lines, std::move(marks)));
  }
  std::string watch(std::string_view keys);  // returns the mark
  uint64_t wait(std::string_view line);      // returns the id

  // ---- turns, the log and time

  void turn();
  void commit();  // the entry in flight, if there is one
  void confirm() { service->confirmed(service->take_round()); }
  // Commits, confirms and ends turns for as long as the service asks for one without time passing.
  void settle();
  void advance(Millis ms);  // only the clocks move
  void pass(Millis ms) {
    advance(ms);
    settle();
  }
  // The entry in flight is lost with its leader, unless `commits`.
  void change_leader(bool commits = false);
  void lead(Millis known_time) {
    service.emplace(state.locks(), state.answers(), *this, random, lock_names, known_time, now);
  }
  void set_names(const LockNames& names) { service->set_names(lock_names = names); }
  void restore(std::string_view snapshot);  // and lead at `time()` or later
  // For entries that the service does not propose. REQUIRES: none is in flight.
  Applied apply(const std::string& entry);
  void limit_locks(uint64_t count) { apply(encode_entry(SettingsEntry{count})); }

  [[nodiscard]] Millis time() const { return service->time(); }
  [[nodiscard]] const LockSpace& locks() const { return state.locks(); }
  [[nodiscard]] uint64_t token(std::string_view key) const;  // 0: the lock is free

  // ---- LockHost
  [[nodiscard]] const ClusterVersion& version() const override { return cluster_version; }

  Result<uint64_t> propose(LockBatch batch) override;
  const engine::Catalogue& scripts() const override { return state.scripts().catalogue(); }
  uint64_t lock_count_max() const override { return state.ring().settings().lock_count_max; }
  const MemoryBudget& budget() const override { return memory_budget; }
  size_t replicas() const override { return 1; }
  std::string_view write_refusal(const LeaderRequest&) const override { return refusal_of_writes; }
  bool stops_revoked(LeaderRequest& request) override;
  void script_ran(const Origin& origin, protocol::ScriptRan ran) override;
  void answer(const Origin& origin, protocol::ReplyStatus status, std::string_view body) override;
  void hold_back(const Origin& origin) override { held_back.insert(origin.request); }
  void outcome_unknown(const Origin& origin) override { note_answer(origin, "unknown"); }
  bool grant(const Origin& origin, std::string_view body, std::string_view give_back) override;
  bool is_out_of_touch(ConnId of) const override { return silent.contains(of); }
  void send(ConnId, protocol::FrameType, std::string_view) override;  // only invalidations are expected
  ConnId link_of_head(Slot) const override { return kNoConn; }
  void log_broken(std::string_view description) override { broken.emplace_back(description); }

  // Of the next requests.
  ConnId link = 5;
  session::ClientId client = 0;
  std::string address;
  Incarnation sender = 77;
  protocol::Sent sent = protocol::Sent::once;
  bool of_router = false;
  bool tracks = false;
  bool only_asks_outcome = false;
  uint8_t db = 0;
  protocol::RespVersion resp = protocol::RespVersion::resp2;
  protocol::UserRef user;
  uint64_t users_revision = 0;
  // Of the world around the service.
  ClusterVersion cluster_version;
  MemoryBudget memory_budget;
  uint64_t revoked_at = 0;
  std::optional<ErrorCode> refusal;  // with which the log refuses entries
  std::set<ConnId> silent;
  std::string_view refusal_of_writes;
  bool client_is_gone = false;  // when a client that is connected here is granted a lock

  State state;
  SeededRandom random{1};
  LockNames lock_names;
  std::optional<LockService> service;      // of the present term
  Now now{10'000'000, 1'700'000'001'000};  // the lock time begins at 1000
  uint64_t index = 0;                      // of the last applied entry
  std::vector<std::string> log;            // what the service has proposed
  bool in_flight = false;                  // the last of these
  uint64_t requests = 0;                   // so far; also the id of the last one
  std::map<uint64_t, std::string> answers;
  std::map<uint64_t, protocol::LockGiveBack> give_backs;
  std::set<uint64_t> held_back;
  std::vector<std::string> broken;
  std::string invalidated;                 // "NAME by CLIENT;" for each lock
  std::vector<std::string> refused_calls;  // of scripts: the request and the object

 private:
  uint64_t take_in(LeaderRequest request, uint64_t number, uint64_t answered_below);
  Origin next_origin();
  void note_answer(const Origin& origin, std::string_view text);
};

}  // namespace chainring::coordinator

// The commands of simulated clients, for routers and for nodes. All clients share a few keys. This file draws the
// commands, records calls and results, and interprets replies.
//
// There are several kinds of keys, so that the answer to each command can be judged: strings, counters (numbers only),
// totals (only ever incremented), keys that expire, keys that a placement rule would move, and keys in the lock
// keyspace, and groups of containers (container_calls.h). Some worlds also have keys with long values and a counter
// whose increments take long.
//
// Thread-safety: none.
#pragma once

#include <bitset>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "protocol/resp.h"
#include "protocol/wire/messages.h"
#include "tests/sim/history/history.h"
#include "tests/sim/history/list_history.h"
#include "tests/sim/history/lock_history.h"
#include "tests/sim/history/queue_history.h"

namespace chainring::sim {

// A placement rule that operators add and remove, and the tag that it gives to matching keys.
inline constexpr std::string_view kPlacementRule = "bull:(*):**";
inline constexpr std::string_view kPlacementTag = "queue";
// Rules whose keys operators move in some runs, and their tags. Nearly every key without a {tag} matches one.
inline constexpr std::string_view kMovingRules[] = {"**(t)**", "**(e)**"};
inline constexpr std::string_view kMovingTags[] = {"t", "e"};

// By how much a key's expiry may differ from true time: wall clocks are stepped by 250 ms to either side, and a node
// learns the leader's clock only now and then.
inline constexpr Micros kExpirySkew = 600 * kMicrosPerMilli;

// Slots that are served again, empty, because an operator gave up their data.
struct SlotLoss {
  std::bitset<kSlotCount> slots;
  Loss when;
};

// How the keys of a run have been placed so far [one-slot].
enum class Sharding : uint8_t { always, never, sometimes };

// The record that all clients and operators of a world write to. Times are the world's, not a process's.
struct Notebook {
  // Calls that a router gave up before their timeout. That is allowed only when the leases of two members lapsed
  // [short-turns].
  struct GivenUp {
    Micros called = 0, answered = 0;
    std::string what;
  };
  std::vector<Operation> operations;
  std::vector<Grant> grants;
  std::vector<OrderedRead> ordered_reads;
  std::vector<Walk> walks;
  // KEYS, DBSIZE, or one SCAN. What the client sends meanwhile waits for it [program-order].
  struct AllSlotsCall {
    size_t client = 0;
    Micros called = 0, answered = 0;
  };
  std::vector<AllSlotsCall> all_slots_calls;
  struct Mset {
    size_t first = 0, count = 0;  // in `operations`
  };
  std::vector<Mset> msets;
  // The newest map that a node has applied, and the times at which such a map had other chains or placement rules
  // than the one before.
  TableVersion newest_map = 0;
  std::vector<protocol::TableRange> newest_chains;
  std::vector<std::string> newest_rules;
  std::vector<Micros> placed_anew_at;
  // The most slots that one node heads, from each time on. It is 0 until the operator or a fault may have raised that.
  std::map<Micros, int64_t> busiest_head_from = {{0, 0}};
  std::map<Micros, uint64_t> era_from = {{0, 0}};  // the KeyMove::era of the newest map, from each time on
  // When a client was told that the reply to its write was too long to be kept [run-once], by Operation::place.
  std::map<uint64_t, Micros> forgotten_at;
  // Of transactions over several slots (spanning_client.h).
  struct Sum {
    Micros called = 0, returned = 0;
    int64_t sum = 0;  // of all accounts, in one read
  };
  std::vector<Sum> sums;
  std::vector<ListTransaction> list_transactions;
  std::vector<std::string> seen_in_part;  // transactions of which a read saw only some changes
  bool baton_made = false;
  // Of transactions on keys that expire (expiry_client.h).
  struct Expiry {
    std::vector<ListTransaction> transactions;
    std::vector<std::string> faults;  // replies that are wrong in any order
    uint64_t lease = 0;               // the last one whose grant was acknowledged; 0 for none
    uint64_t seen_gone = 0;           // the last lease that a client has seen expired
  };
  Expiry expiry;
  LockHistory locks;              // waiting_client.h
  QueueHistory queues;            // queue_client.h
  bool last_write_begun = false;  // the last one that is told to listening clients
  // What listening clients have published, and their writes, which cause events.
  struct Publication {
    std::string channel;
    bool is_event = false;
    bool may_follow_reply = false;  // a participant of a transaction sends its events after the decision
    Micros called = 0, acknowledged = kNever;
  };
  std::map<uint64_t, Publication> publications;  // by the number of the call
  bool subscribers_stay = false;                 // a router must not close one, although other calls may fail
  // The port of the router whose process is being killed, stopped, frozen or cut off with its node, or 0. Its clients
  // may wait and lose their connections. [only-a-pause] holds for those of all other routers.
  uint16_t failing_router = 0;
  std::set<std::pair<size_t, Micros>> at_failing_router;  // the calls that were open there: by whom, and since when
  std::map<uint16_t, Micros> drained_until;  // by port: the last turn of an inner router that had a reason to stop
  std::vector<SlotLoss> lost_slots;
  std::vector<Loss> lost_locks;
  std::vector<std::string> complaints;  // replies that no client should ever see
  std::vector<GivenUp> given_up_early;
  // Some node has less memory than it uses, now and then. Where that is so at all, keys may go at any time.
  bool memory_is_short = false;
  bool keys_may_go = false;
  bool splits_commands = false;  // the routers list all commands on keys in split-commands
  bool may_be_loading = false;   // the routers have `outage-reply loading`
  bool keys_move = false;        // by kMovingRules, or because sharding is switched
  Sharding sharding = Sharding::always;
  bool has_spread_siblings = false;  // see SiblingClient; otherwise it stops when keys are spread
  bool rules_change = false;         // in the newest map
  // For calls from this time on, every error of a router is a complaint.
  Micros no_errors_from = kNever;
  // For calls from this time on, errors of nodes are complaints too, except MOVED: nothing fails any more, and the ring
  // does not change.
  Micros at_rest_from = kNever;
  // Locks that are requested from this time on are granted: all earlier ones have expired.
  Micros locks_free_from = kNever;
  // Numbers all calls, so that no two write the same value, not even in different lives of a client.
  uint64_t calls = 0;
  uint64_t answered = 0;
  uint64_t errors = 0;
};

[[nodiscard]] std::vector<std::string> data_keys();     // all but pairs
[[nodiscard]] std::vector<std::string> string_keys();   // plain strings
[[nodiscard]] std::vector<std::string> counted_keys();  // totals, pairs, and the ordered keys
[[nodiscard]] std::vector<std::string> ordered_keys();  // two of one slot: clients increment the first, then the second
[[nodiscard]] std::vector<std::string> lock_strings();  // strings in the lock keyspace
[[nodiscard]] std::vector<std::string> long_keys();     // with long values
[[nodiscard]] std::string slow_key();                   // alone in its slot: a write there keeps its node busy for long
[[nodiscard]] std::vector<std::string> all_keys();      // of all kinds except locks
[[nodiscard]] std::vector<std::string> pairs();
[[nodiscard]] std::string half_of(const std::string& pair, std::string_view half);  // "left" or "right"
[[nodiscard]] std::string draw_pair(Random& random);
[[nodiscard]] std::vector<Slot> slots_in_use();
// The losses in the notebook that affected this key.
[[nodiscard]] std::vector<Loss> losses_of(const std::string& key, const Notebook& notebook);
// An atomic MSET keeps its decision in one of its slots. If every copy of that slot is lost, the other slots roll back
// the parts that they have not applied yet [presumed-abort]. This gives such parts an unknown outcome. Their keys stay
// locked until the loss is declared, so a part stays certain if a later call on its key was answered before that.
void doubt_undecided_msets(Notebook& notebook);
// The tags that the placement rules of this run may give to the key.
[[nodiscard]] std::vector<std::string_view> tags_by_rules(const std::string& key, const Notebook& notebook);

// Whether the reply, or one within it, refuses a command for lack of memory.
[[nodiscard]] bool says_out_of_memory(const protocol::ReplyValue& reply);
[[nodiscard]] bool says_out_of_memory(std::string_view error);
// Whether this is one of the errors by which a router reports an outage.
[[nodiscard]] bool says_outage(std::string_view error, const Notebook& notebook);

class Calls {
 public:
  // `long_per_mille` of a thousand calls are on keys with long values.
  Calls(size_t client, uint64_t long_per_mille, Notebook& notebook, const Micros& world_time, Random& random);

  // Draw an operation on any key, or on this one. It is not recorded yet.
  [[nodiscard]] Operation draw();
  [[nodiscard]] Operation draw_for(const std::string& key);
  [[nodiscard]] Operation make(Operation::Kind kind, std::string key);
  // Adds commands on the same containers, which make it a transaction. REQUIRES: Kind::run.
  void add_commands(Operation& operation);
  // REQUIRES: no transaction.
  [[nodiscard]] static std::vector<std::string> words(const Operation& operation);
  // Records the operation. Returns its index in the notebook.
  size_t note(Operation operation);

  // Sets the operation's result from the reply. Returns false for an error, which the caller judges.
  bool take(Operation& operation, const protocol::ReplyValue& reply);

 private:
  [[nodiscard]] Operation::Kind draw_kind(const std::string& key);
  [[nodiscard]] const std::string& draw_key();
  [[nodiscard]] std::string lately_written(const std::string& key) const;

  size_t client_;
  uint64_t long_per_mille_;
  Notebook& notebook_;
  const Micros& world_time_;
  Random& random_;
};

}  // namespace chainring::sim

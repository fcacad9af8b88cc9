// Decides which transactions wait for each other at their leader, and which commit together [group-commit].
//
// Each transaction is in one queue. It enters that of its client's previous transaction, or else that of a transaction
// with the same home and a key in common, or else a new one. Only the first of a queue is attempted, and it takes those
// behind it along. So nothing waits for company, and the transactions of a client run in order [transaction-order].
//
// The queues only save time. Transactions of different queues may share keys, and the locks of the keys isolate them.
//
// Pure. Thread-safety: none; one owner. The transactions are not owned, and must stay until remove(). No call takes
// time for the transactions that merely wait [wake-next].
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <list>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "node/transaction/led_transaction.h"

namespace chainring::node {

struct GroupQueue {
  std::list<GroupQueue>::iterator self;
  std::list<LedTransaction*> transactions;  // never empty
  bool is_open = false;                     // to the transactions of other clients
  std::set<LedTransaction::Key> contended;  // named by a transaction that has ended, and by one that waits
};

class GroupQueues {
 public:
  // The limits of a group. It claims more keys than its members do, so it meets more conflicts.
  static constexpr size_t kMembersMax = 256;
  static constexpr size_t kKeysMax = 4096;
  static constexpr size_t kBytesMax = size_t{4} << 20;
  // A larger transaction gains little from company.
  static constexpr size_t kMemberKeysMax = kKeysMax / 4;
  static constexpr size_t kMemberBytesMax = kBytesMax / 16;

  void add(LedTransaction& transaction);
  // These two return the transaction that has become the first of the old queue, or nullptr.
  [[nodiscard]] LedTransaction* remove(LedTransaction& transaction);
  // Moves the transaction and the later ones of its client to a queue of their own, so that no other client waits for
  // them. REQUIRES: it is the earliest of its client.
  [[nodiscard]] LedTransaction* set_aside(LedTransaction& transaction);

  [[nodiscard]] static LedTransaction& first_of(const LedTransaction& transaction) {
    return *transaction.position.queue->transactions.front();
  }
  [[nodiscard]] static bool is_first(const LedTransaction& transaction) {
    return &first_of(transaction) == &transaction;
  }
  // The transactions that run in an attempt of `first`, in their order. The group ends when it has `enough_bytes`.
  [[nodiscard]] static std::vector<LedTransaction*> group_of(LedTransaction& first, uint64_t enough_bytes = kBytesMax);
  // The keys that the next group will most likely find locked. They are returned only once.
  [[nodiscard]] static KnownKeys take_contended(const LedTransaction& first, bool home_is_locked);

 private:
  using Client = std::tuple<Slot, Incarnation, uint64_t>;  // home, the sender, and its client
  using HomeKey = std::pair<Slot, uint64_t>;               // home, and the hash of a key in any slot
  struct Attraction {
    GroupQueue* queue = nullptr;
    size_t count = 0;  // of the entries in LedTransaction::Position::attracts
  };

  [[nodiscard]] static Client client_of(const LedTransaction& transaction) {
    return {transaction.requested.slot, transaction.requested.sender, transaction.requested.client};
  }
  [[nodiscard]] GroupQueue& make_queue(bool is_open);
  [[nodiscard]] GroupQueue& queue_for(const LedTransaction& transaction);
  void enter(GroupQueue& queue, LedTransaction& transaction);
  void leave(LedTransaction& transaction, bool has_ended);
  [[nodiscard]] LedTransaction* advance(GroupQueue& queue, bool first_has_left);

  std::list<GroupQueue> queues_;
  boost::unordered_flat_map<HomeKey, Attraction> attractions_;
  std::map<Client, LedTransaction*> latest_;
};

}  // namespace chainring::node

// The writes of one client, and the judgement of what is left of them after a crash.
//
// The client has a few keys of its own, each in another slot. Its writes are numbered, and each appends its number to
// one key or, in a transaction, to several. So the values show exactly which writes are there, and which by half.
//
// Thread-safety: none. Units: the world's time.
#pragma once

#include <bitset>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::sim {

// What a crash may have done to the data.
struct Rollback {
  // The moment that the start has named for a slot; nothing when the slot did not come from a log.
  std::function<std::optional<Micros>(Slot)> moment_of;
  Micros kept_before = 0;  // writes that were acknowledged before this time are there
  // All hosts have crashed. So no transaction is there by half, and a client's writes survive as a prefix.
  bool is_of_all = false;
  bool ends_at_moment = false;  // writes that were sent after the moment are not there
  bool is_older = false;        // an operator has accepted logs that do not count
  // `appendfsync always` has been in force. So each write that was acknowledged or read is there, and none by half.
  bool loses_nothing = false;
};

class Ledger {
 public:
  static constexpr size_t kClients = 3;
  static constexpr size_t kKeys = 6;  // of each client
  using Keys = std::bitset<kKeys>;

  // Keys without a {tag} have the same slots, until a placement rule moves them.
  explicit Ledger(size_t client, bool has_tags = true) : client_(client), has_tags_(has_tags) {}

  [[nodiscard]] std::string key(size_t index) const;

  // Returns the number of the write.
  size_t note_call(Keys keys, Micros now);
  // Both are about the last write. After an error it may still happen.
  void note_acknowledged(Micros now) { writes_.back().acknowledged = now; }
  void note_error(Micros now) { last_error_at_ = now; }
  // Another client has read this value of one of the keys.
  void note_read(std::string_view value);

  [[nodiscard]] size_t writes() const { return writes_.size(); }
  [[nodiscard]] Micros last_error_at() const { return last_error_at_; }  // 0 for never
  // The longest time that a write took, among the acknowledged ones that were sent from this time on.
  [[nodiscard]] Micros longest_wait(Micros from) const;
  [[nodiscard]] uint64_t undone() const { return undone_; }  // acknowledged writes that judge() has found missing

  // `values` are those of all keys, from one read. Returns the violation, or an empty text. Later judgements demand
  // that what is lost stays lost.
  [[nodiscard]] std::string judge(const std::vector<std::string>& values, const Rollback& rollback);

 private:
  struct Write {
    Keys keys;
    Micros called = 0;
    Micros acknowledged = kNever;
    Keys lost = {};    // an earlier judgement has found it missing there
    Keys loaded = {};  // it has come from a log there, so it is in the next log from its beginning
    bool was_read = false;
    bool is_torn = false;  // the loss of some chains has left it by half
  };

  [[nodiscard]] std::optional<std::vector<Keys>> places_of_writes(const std::vector<std::string>& values) const;
  [[nodiscard]] static std::string judge_part(const Write& write, size_t key, bool is_there,
                                              std::optional<Micros> moment, const Rollback& rollback);

  size_t client_;
  bool has_tags_;
  std::vector<Write> writes_;
  Micros last_error_at_ = 0;
  uint64_t undone_ = 0;
};

}  // namespace chainring::sim

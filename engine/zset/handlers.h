// What the handlers of sorted sets share, also those of geo commands.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "engine/call.h"
#include "engine/dispatch.h"
#include "engine/zset/zset.h"

namespace chainring::engine {

void register_zset_range_commands(Dispatch& dispatch);    // commands_range.cc
void register_zset_pop_commands(Dispatch& dispatch);      // commands_pop.cc
void register_zset_combine_commands(Dispatch& dispatch);  // commands_combine.cc
void register_zset_scan_commands(Dispatch& dispatch);     // commands_scan.cc

// The sorted set of an argument's key, an empty one when the key is absent. Nothing, with the error written, when the
// key holds another type.
[[nodiscard]] std::optional<Zset> zset_to_read(Call& call, size_t arg);

// Writes many members, and takes the reply back when it becomes too long.
class MembersReply {
 public:
  enum class Scores {
    none,
    flat,   // member, score, member, score ...
    pairs,  // an array for each member
  };
  // How replies have scores WITHSCORES.
  [[nodiscard]] static Scores with_scores(const Call& call) {
    return call.reply.version() == protocol::RespVersion::resp3 ? Scores::pairs : Scores::flat;
  }
  // `from`: the reply begins with this key, as that of commands which take members from one of several keys.
  MembersReply(Call& call, uint64_t count, Scores scores, const Key* from = nullptr);
  void add(std::string_view member, double score);
  [[nodiscard]] bool too_long() const { return too_long_; }
  // Writes the error when the reply is too long. Returns whether it stands.
  bool finish();

 private:
  Call& call_;
  Scores scores_;
  size_t begin_;
  bool too_long_ = false;
};

struct ScoredMember {
  double score;
  std::string_view member;
};
struct AddOptions {
  bool only_new = false;       // NX
  bool only_present = false;   // XX
  bool only_greater = false;   // GT
  bool only_less = false;      // LT
  bool count_changed = false;  // CH
  bool increment = false;      // INCR, of a single member
};
// ZADD to the first key, with its reply.
void add_members(Call& call, const AddOptions& options, std::span<const ScoredMember> members);

// Removes these members, and with the last one the key. Many are removed bit by bit, with Call::pace() in between.
// REQUIRES: `zset` is the key's, and has them.
void remove_ranks(Call& call, const Key& key, const Zset& zset, const Ranks& ranks);

// A sorted set that a command makes. Unless it becomes the value of a key, it is freed bit by bit after the command.
class NewZset {
 public:
  explicit NewZset(KeyStore& store) : store_(store), set_(std::make_unique<LargeZset>(store.context().hash_seed)) {}
  ~NewZset() {
    if (set_ != nullptr) store_.free_later(ValueType::zset, {Encoding::skiplist, set_.release()});
  }
  NewZset(const NewZset&) = delete;
  NewZset& operator=(const NewZset&) = delete;

  [[nodiscard]] LargeZset* operator->() const { return set_.get(); }
  [[nodiscard]] Zset view() const { return Zset(Value{Encoding::skiplist, set_.get()}); }
  [[nodiscard]] std::unique_ptr<LargeZset> release() { return std::move(set_); }  // nothing may follow

 private:
  KeyStore& store_;
  std::unique_ptr<LargeZset> set_;
};

// Makes the set the key's value, or removes the key when it is empty. Writes the number of members.
void store_members(Call& call, const Key& key, NewZset& set);

}  // namespace chainring::engine

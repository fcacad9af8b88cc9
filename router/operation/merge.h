// Combines several replies into one: for split commands, for cluster-wide commands, and for INFO.
//
// Thread-safety: none; plain state of one operation.
#pragma once

#include <cstdint>
#include <map>
#include <memory_resource>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/shared_bytes.h"
#include "protocol/reply.h"
#include "protocol/slot_figures.h"
#include "router/operation/work_share.h"
#include "router/route/route.h"
#include "session/sender/outstanding.h"

namespace chainring::router {

using session::Ending;

// A command split by place: sum (DEL), values in the keys' order (MGET), OK (MSET), or the list of marks (WATCH).
class SplitMerge {
 public:
  enum class Kind : uint8_t { sum, values, ok, marks };

  // When the values are longer than `reply_bytes_max`, they are dropped and the whole reply is an error.
  SplitMerge(Kind kind, bool write, size_t keys, size_t reply_bytes_max = protocol::kReplyBytesMax);

  // Returns the number of a new leg. Each of its `keys` has its index among the request's keys in `order`.
  // REQUIRES: these ascend, and no other leg has one of them.
  uint32_t add_leg(const auto& keys) {
    const auto leg = static_cast<uint32_t>(legs_.size());
    for (const auto& key : keys) leg_of_key_[key.order] = leg;
    legs_.push_back({keys.size(), {}});
    return leg;
  }
  [[nodiscard]] bool has_leg(uint32_t order) const { return leg_of_key_[order] != kNoLeg; }

  // REQUIRES: called once for each leg.
  void add(uint32_t leg, Ending ending, std::string_view reply);
  [[nodiscard]] size_t kept_bytes() const { return std::min(reply_bytes_, reply_bytes_max_); }  // at most
  [[nodiscard]] bool complete() const { return missing_ == 0; }
  // Does a part of the merge, and returns whether the reply is ready. REQUIRES: complete().
  [[nodiscard]] bool merge(WorkShare share);
  // The reply. If any leg failed, it is the first error that came. When a leg of a write was given up and another leg
  // was executed, or may have been, the error says "outcome unknown" instead of "not executed".
  // REQUIRES: merge() has returned true.
  [[nodiscard]] std::string take();

 private:
  static constexpr uint32_t kNoLeg = UINT32_MAX;
  struct Leg {
    size_t keys;
    std::string_view reply;  // its mark, or its values that are not merged yet
  };

  void fail(std::string_view error);
  void keep(uint32_t leg, std::string_view values);

  const Kind kind_;
  const bool write_;
  const size_t reply_bytes_max_;
  std::vector<uint32_t> leg_of_key_;
  std::vector<Leg> legs_;
  std::pmr::monotonic_buffer_resource kept_;  // the memory of short replies
  std::vector<SharedBytes> shared_;           // and of long ones
  std::string merged_;
  size_t next_key_ = 0;
  std::string_view uncopied_;  // the rest of the value before that key
  size_t reply_bytes_ = 0;
  size_t missing_;         // keys
  bool executed_ = false;  // some leg was
  bool given_up_ = false;  // a leg was given up without having been executed
  bool unknown_ = false;   // it is not known whether some leg was executed
  int64_t sum_ = 0;
  std::string error_;
};

// A command that all heads answered, each for its slots.
class WideMerge {
 public:
  enum class Kind : uint8_t {
    sum,     // DBSIZE
    concat,  // KEYS
    any,     // SCRIPT KILL: OK when one of the numbers is not 0
    choice,  // RANDOMKEY: one of the answers that are not null, weighted by the slots behind them
  };
  WideMerge(Kind kind, protocol::RespVersion version, size_t reply_bytes_max = protocol::kReplyBytesMax)
      : kind_(kind), version_(version), reply_bytes_max_(reply_bytes_max) {}

  // Forgets the arrays that were added.
  void clear() {
    sum_ = 0;
    body_.clear();
  }

  // Adds the answer of a head for `slots` slots; the lock keyspace counts as one slot. Returns false when the answer is
  // an error, does not fit the command, or makes the reply longer than a reply may be. take() then returns an error
  // that says so, and nothing more may be added.
  bool add(std::string_view reply, uint32_t slots, Random& random);
  [[nodiscard]] bool has_choice() const { return weight_ != 0; }  // a reply of Kind::choice was not null
  [[nodiscard]] size_t kept_bytes() const { return body_.size(); }
  [[nodiscard]] std::string take();

 private:
  bool fail(std::string_view error);

  const Kind kind_;
  const protocol::RespVersion version_;
  const size_t reply_bytes_max_;
  uint64_t sum_ = 0;     // of integers, or of elements
  uint64_t weight_ = 0;  // slots behind the answers that were candidates
  std::string body_;     // elements, or the choice so far
  bool failed_ = false;
};

// Stands for the nodes' answers to CLUSTER SLOT-STATS among the sections of INFO.
inline constexpr std::string_view kSlotStats = "cluster slot-stats";
// The "section" of a request that is passed on as it is. The answers of the nodes are only collected.
inline constexpr std::string_view kPassedOn = "passed on";

// The nodes' figures for INFO, added up. Sections: keyspace, memory, stats, and kSlotStats.
class NodeFigures {
 public:
  struct Keyspace {
    int64_t keys = 0;
    int64_t expires = 0;
    double ttl_sum = 0;  // avg_ttl of each node, weighted by its expires
    int64_t subexpiry = 0;
  };

  // `text`: lines "name:value" of one node at that host. Lines of a keyspace are "db0:keys=1,expires=0,avg_ttl=0".
  // Values that are not numbers cannot be added up and are left out. The memory of a host counts once, and scripts,
  // which all nodes share, as often as the node says that knows the most.
  void add(std::string_view section, std::string_view text, std::string_view host);
  void set(std::string_view section, std::string_view name, int64_t value) {
    sections_[std::string(section)][std::string(name)] = value;
  }

  [[nodiscard]] const std::map<std::string, int64_t, std::less<>>* section(std::string_view name) const;
  [[nodiscard]] const std::map<uint32_t, Keyspace>& keyspace() const { return keyspace_; }
  // Of each slot that a node has told of, ascending.
  [[nodiscard]] std::vector<protocol::SlotFigures> slots() const;
  [[nodiscard]] const std::vector<std::string>& answers() const { return answers_; }  // of kPassedOn

 private:
  void add_database(std::string_view name, std::string_view fields);
  void add_slots(std::string_view encoded);

  std::map<std::string, std::map<std::string, int64_t, std::less<>>, std::less<>> sections_;
  std::vector<std::string> answers_;
  std::map<uint32_t, Keyspace> keyspace_;
  std::vector<protocol::SlotFigures> slots_;  // by slot; kNoSlot where no node has told of it
  std::set<std::string, std::less<>> hosts_;  // whose memory is counted
};

// The text of a bulk string reply; nullopt for any other reply.
[[nodiscard]] std::optional<std::string> text_of_reply(std::string_view reply);

}  // namespace chainring::router

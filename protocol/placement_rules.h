// Placement rules: they say which part of a key is its tag, for keys that carry no {tag} ([agreed-slot];
// docs/architecture.md).
//
// A pattern is literal text with wildcards. `*` matches any bytes but ':', also none. `**` matches any bytes. A
// backslash makes the next byte literal. The part between the one pair of parentheses is the tag. Where a pattern fits
// a key in several ways, each wildcard matches as little as possible, the first wildcard first. A rule whose tag would
// be empty does not match. The first matching rule decides. A key that matches no rule is hashed whole.
//
// A lock pattern is a rule of another kind [lock-patterns]. It has no parentheses, and the keys that match it, whole or
// by their {tag}, are in no slot but at the coordinators. Lists of rules have it with kLockRuleMark in front.
//
// kHomeRule is the rule of `sharding no` [home-stays]. Wherever it stands in a list, it puts every key that is no lock
// into kHomeSlot, whatever the key's tag or length. Only a *spread rule* lets keys leave [spread-rules]. That is
// kSpreadRuleMark and a pattern without parentheses, in which `#` is a `*` that matches only an id. It is compared with
// the key's {tag}, or else with the key, up to kPlacementKeyBytesMax. A key that matches is in the slot that it would
// have without kHomeRule.
//
// Other rules and patterns apply to names of at most kPlacementKeyBytesMax. That limit cannot change, because it has
// decided where stored keys are. A longer name that fits a lock pattern is refused [long-lock-names].
//
// Thread-safety: immutable values. Cost: none for a key whose first two bytes begin no rule. A rule with wildcards
// takes at most kPlacementKeyBytesMax squared steps, and hardly ever more than the key's length.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "protocol/slot.h"
#include "protocol/wire/move_messages.h"

namespace chainring::protocol {

inline constexpr size_t kPlacementRulesMax = 64;
inline constexpr size_t kPlacementPatternBytesMax = 256;
inline constexpr size_t kPlacementKeyBytesMax = 512;  // longer keys match no rule
inline constexpr char kLockRuleMark = ')';            // no other rule can begin with it
inline constexpr std::string_view kHomeRule = "**";
inline constexpr std::string_view kSpreadRuleMark = "spread:";  // from kGrowthVersion on
inline constexpr Slot kHomeSlot = 0;                            // the slot of the empty tag
inline constexpr std::string_view kTooLongForPattern =
    "ERR a name that matches a lock pattern may have at most 512 bytes; shorten it, or begin it with one of the "
    "lock-prefixes";

[[nodiscard]] inline bool is_lock_rule(std::string_view rule) { return rule.starts_with(kLockRuleMark); }
// A rule that names a tag may begin in the same way.
[[nodiscard]] inline bool is_spread_rule(std::string_view rule) {
  return rule.starts_with(kSpreadRuleMark) && rule.find('(') == std::string_view::npos;
}
// Whether the rule says which keys are at home. That depends on the machines, so backups do not carry such rules.
[[nodiscard]] inline bool concerns_home(std::string_view rule) { return rule == kHomeRule || is_spread_rule(rule); }

class PlacementRule {
 public:
  // The error says what is wrong with the pattern, for the operator.
  [[nodiscard]] static Result<PlacementRule> compile(std::string_view pattern);

  // The tag of a key that matches. Lifetime: the key's.
  [[nodiscard]] std::optional<std::string_view> tag_of(std::string_view key) const;
  // Whether the keys with this hash_tag() leave home. REQUIRES: the rule is a spread rule.
  [[nodiscard]] bool spreads(std::string_view tag) const {
    return tag_of(tag.substr(0, kPlacementKeyBytesMax)).has_value();
  }
  // Whether a name of any length fits the pattern. It subtracts its work from `steps`, and returns true when they run
  // out. REQUIRES: the rule is a lock pattern.
  [[nodiscard]] bool may_fit(std::string_view name, size_t& steps) const;
  // Whether a key that matches can have this byte at this index. It may be true although no such key matches.
  [[nodiscard]] bool may_have(size_t index, char byte) const;

 private:
  enum class Kind : uint8_t { literal, within_segment, id, anything, open, close };
  struct Part {
    Kind kind;
    char byte;  // of a literal
  };
  struct Walk;

  // Calls may_go_on() before each step, and finds no match once that returns false.
  template <class MayGoOn>
  [[nodiscard]] std::optional<std::string_view> match(std::string_view key, MayGoOn may_go_on) const;

  std::vector<Part> parts_;
};

// A list of rules, in the order in which they were added.
class PlacementRules {
 public:
  // Refuses more than kPlacementRulesMax beside kHomeRule, and the same pattern twice.
  [[nodiscard]] static Result<PlacementRules> compile(const std::vector<std::string>& patterns);

  [[nodiscard]] bool empty() const { return rules_.empty() && !has_home_; }
  [[nodiscard]] bool has_home() const { return has_home_; }
  [[nodiscard]] bool is_unsharded() const { return is_unsharded_; }  // all keys are at home [one-slot]
  // The bytes that decide the slot: the {tag}, else the tag of the first rule that matches, else the whole key.
  // The tag of a key at home is empty.
  [[nodiscard]] std::string_view tag_of(std::string_view key) const;
  [[nodiscard]] Slot slot_of(std::string_view key) const { return slot_of(key, hash_tag(key)); }
  // REQUIRES: `tag` is hash_tag(key).
  [[nodiscard]] Slot slot_of(std::string_view key, std::string_view tag) const {
    if (is_unsharded_ || (has_home_ && !spreads(tag))) return kHomeSlot;
    const bool may_match =
        key.size() < 2 || (first_bytes_[static_cast<uint8_t>(key[0])] && second_bytes_[static_cast<uint8_t>(key[1])]);
    return slot_of_tag(may_match ? tag_outside_home(key) : tag);
  }
  // Whether a lock pattern matches. Keys that begin with a lock prefix are locks, too (protocol/lock_keys.h).
  [[nodiscard]] bool makes_lock(std::string_view key) const { return !lock_rules_.empty() && matches_lock_rule(key); }
  // Whether only its length keeps a lock pattern from making the key a lock. This takes a bounded number of steps, and
  // is also true of a name for which they are not enough. REQUIRES: the key is no lock.
  [[nodiscard]] bool is_too_long_for_pattern(std::string_view key) const {
    return key.size() > kPlacementKeyBytesMax && !lock_rules_.empty() && may_fit_lock_rule(key);
  }

 private:
  [[nodiscard]] bool spreads(std::string_view tag) const;
  [[nodiscard]] std::string_view tag_outside_home(std::string_view key) const;
  [[nodiscard]] bool matches_lock_rule(std::string_view key) const;
  [[nodiscard]] bool may_fit_lock_rule(std::string_view key) const;

  std::vector<PlacementRule> rules_;
  std::vector<PlacementRule> lock_rules_;
  std::vector<PlacementRule> spread_rules_;
  bool has_home_ = false;
  bool is_unsharded_ = false;
  // The bytes with which keys that match rules_ can begin. Nearly every cluster has rules, and few keys match them. The
  // first byte alone would not tell `user:1` from `unacked`.
  std::array<bool, 256> first_bytes_{};
  std::array<bool, 256> second_bytes_{};
};

// Returns the right spelling of a rule that has stray characters around it, or that is several rules without commas.
[[nodiscard]] std::optional<std::string> probably_meant_rules(std::string_view rule);
// Reads the setting placement-rules [typed-lists]. The error is for the operator.
[[nodiscard]] Result<std::vector<std::string>> parse_placement_rules(std::string_view setting);

// The rules in force, and the other rules of a change in progress. Those are the previous ones while keys move,
// and otherwise the next ones.
class Placement {
 public:
  Placement() = default;
  explicit Placement(PlacementRules in_force) : in_force_(std::move(in_force)) {}
  Placement(PlacementRules in_force, PlacementRules other, RulesPhase phase = RulesPhase::check)
      : in_force_(std::move(in_force)), other_(std::move(other)), phase_(phase), changing_(phase != RulesPhase::plan) {}

  // The one way from a key to its slot.
  [[nodiscard]] Slot slot_of(std::string_view key) const { return in_force_.slot_of(key); }
  [[nodiscard]] Slot slot_of(std::string_view key, std::string_view tag) const { return in_force_.slot_of(key, tag); }
  // Whether kHomeSlot gets the keys that no rule spreads, and all messages. It may be much larger than other slots.
  [[nodiscard]] bool has_home() const { return in_force_.has_home(); }
  // Whether all requests for data go to kHomeSlot. Keys may still be on their way there.
  [[nodiscard]] bool is_unsharded() const { return in_force_.is_unsharded(); }
  // Whether all keys are in kHomeSlot, so that the other slots need no visit.
  [[nodiscard]] bool has_one_slot() const { return is_unsharded() && (!is_moving() || other_.is_unsharded()); }
  // The same, and no process can have other rules in force without asking that slot for its keys. So the head of that
  // slot may rely on this even if its map is outdated.
  [[nodiscard]] bool keeps_one_slot() const { return has_one_slot() && (!holds_keys_back() || other_.is_unsharded()); }
  [[nodiscard]] bool changing() const { return changing_; }
  [[nodiscard]] bool holds_keys_back() const { return changing_ && phase_ == RulesPhase::check; }
  [[nodiscard]] bool is_moving() const { return phase_ == RulesPhase::move; }
  // REQUIRES for these two: there are other rules.
  [[nodiscard]] Slot other_slot_of(std::string_view key) const { return other_.slot_of(key); }
  [[nodiscard]] bool has_two_slots(std::string_view key) const { return other_slot_of(key) != slot_of(key); }
  // Whether the key may still be in its previous slot [key-moves-once].
  [[nodiscard]] bool moves(std::string_view key) const { return is_moving() && has_two_slots(key); }
  // Whether the slot may store the key.
  [[nodiscard]] bool may_be_in(Slot slot, std::string_view key) const {
    return slot_of(key) == slot || (is_moving() && other_slot_of(key) == slot);
  }
  [[nodiscard]] bool makes_lock(std::string_view key) const { return in_force_.makes_lock(key); }
  [[nodiscard]] bool is_too_long_for_pattern(std::string_view key) const {
    return in_force_.is_too_long_for_pattern(key);
  }
  // Whether the change in progress would make the key a lock, or data again.
  [[nodiscard]] bool would_change_kind(std::string_view key) const {
    return changing_ && other_.makes_lock(key) != in_force_.makes_lock(key);
  }
  // Whether it would do that, or give the key another slot without moving it there. No node serves such a key until
  // the change ends [agreed-slot].
  [[nodiscard]] bool would_move(std::string_view key) const {
    return holds_keys_back() && (has_two_slots(key) || would_change_kind(key));
  }

 private:
  PlacementRules in_force_;
  PlacementRules other_;
  RulesPhase phase_ = RulesPhase::check;
  bool changing_ = false;
};

[[nodiscard]] bool has_home_rule(const std::vector<std::string>& rules);
// The patterns of the spread rules, without their mark.
[[nodiscard]] std::vector<std::string> spread_kinds(const std::vector<std::string>& rules);

}  // namespace chainring::protocol

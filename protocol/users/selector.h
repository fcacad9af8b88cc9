// A selector is a set of commands with the keys and channels on which they may be used. Each user has one, and one more
// for each rule in parentheses.
//
// Thread-safety: none; a value. Matching may use scratch memory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "protocol/users/command_rules.h"
#include "protocol/users/name_pattern.h"

namespace chainring::protocol {

// The channels of a new user or selector, and of a user after the rule `reset`: the setting acl-pubsub-default.
enum class NewChannels : bool { none, all };

// What may be done to a key, as bits. With `none` a command learns only facts such as the key's type or length, which
// every pattern allows.
enum class KeyAccess : uint8_t { none = 0, read = 1, write = 2, both = 3 };
[[nodiscard]] constexpr KeyAccess operator|(KeyAccess a, KeyAccess b) {
  return static_cast<KeyAccess>(static_cast<uint8_t>(a) | static_cast<uint8_t>(b));
}

class Selector {
 public:
  explicit Selector(NewChannels channels) : has_all_channels_(channels == NewChannels::all) {}

  // Applies a rule about commands, keys or channels. The error is the reason, as Redis words it. After an error the
  // selector must be discarded.
  [[nodiscard]] Status apply(std::string_view rule);
  // These rules, in this order, make an equal selector of any new one. None has white space.
  [[nodiscard]] std::vector<std::string> rules() const;
  [[nodiscard]] std::vector<std::string> key_rules() const;
  [[nodiscard]] std::vector<std::string> channel_rules() const;  // without `resetchannels`

  [[nodiscard]] const CommandRules& commands() const { return commands_; }
  [[nodiscard]] bool allows_all_keys(KeyAccess access) const { return grants(on_all_keys_, access); }
  // Whether some pattern allows only reading or only writing. If not, the access to a key makes no difference.
  [[nodiscard]] bool tells_access_apart() const { return tells_access_apart_; }
  // As in Redis, one pattern must grant the whole access.
  [[nodiscard]] bool allows_key(std::string_view key, KeyAccess access) const;
  // Whether all keys may certainly be read that match the glob pattern, or that begin with the prefix.
  [[nodiscard]] bool reads_pattern(std::string_view pattern) const;
  [[nodiscard]] bool reads_prefix(std::string_view prefix) const;

  [[nodiscard]] bool allows_all_channels() const { return has_all_channels_; }
  [[nodiscard]] bool allows_channel(std::string_view channel) const;
  // As in Redis, the pattern of a PSUBSCRIBE must be equal to one of the selector's.
  [[nodiscard]] bool allows_channel_pattern(std::string_view pattern) const;

  // Whether it certainly allows every request that `older` allows.
  [[nodiscard]] bool covers(const Selector& older) const;

 private:
  struct KeyRule {
    NamePattern pattern;
    KeyAccess access;
  };

  [[nodiscard]] static bool grants(KeyAccess granted, KeyAccess wanted) { return (granted | wanted) == granted; }
  [[nodiscard]] Status add_keys(std::string_view rule);
  [[nodiscard]] Status add_channels(std::string_view pattern);
  void reset_keys(KeyAccess on_all_keys);
  void reset_channels(bool has_all);
  [[nodiscard]] bool includes_keys(std::string_view pattern, KeyAccess access) const;

  CommandRules commands_;
  std::vector<KeyRule> keys_;
  KeyAccess on_all_keys_ = KeyAccess::none;  // the access of the pattern `*`
  bool refuses_key_rules_ = false;           // after `allkeys`
  bool tells_access_apart_ = false;
  std::vector<NamePattern> channels_;
  bool has_all_channels_;
};

}  // namespace chainring::protocol

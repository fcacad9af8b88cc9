// The scripts that clients have run by EVAL lately. A node knows only those that it was told itself. So EVALSHA of one
// is sent with its text to a node that this router has not sent it to: what one Redis would know is known here, too
// [shared-scripts].
//
// Thread-safety: none; what the constructor takes is not owned and outlives it. Memory: kBytesMax of texts, or less in
// a router with a small budget [state-fits].
#pragma once

#include <optional>
#include <string>
#include <unordered_map>

#include "base/settings/settings.h"
#include "protocol/wire/transaction.h"
#include "router/route/links.h"

namespace chainring::router {

class EvalTexts {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 20;
  static constexpr size_t kTextsMax = 4096;

  EvalTexts(const Links& links, const Settings& settings) : links_(links), settings_(settings) {}

  // The request's bytes, with the script's text when the place's head needs it. Lifetime: until the next call.
  [[nodiscard]] std::string_view with_text(const session::ClientRequest& request, Place place);
  // The same for the payload of a transaction. Without a place it spans several slots: then it may begin again at any
  // head, so the texts go along. The keys of the commands stay the same. If no text is missing, the result is the
  // payload itself.
  [[nodiscard]] std::string_view with_texts(const protocol::LazyTransaction& lazy, std::optional<Place> place);
  // nullptr when the script is not known here, or when `member` has got it before. From now on it has.
  [[nodiscard]] const std::string* text_of(std::string_view sha1, MemberId member = kNoMember);
  // SCRIPT FLUSH in the cluster, as the leader counts them.
  void set_flushes(uint64_t flushes) {
    if (std::exchange(flushes_, flushes) != flushes) clear();
  }
  void clear();

 private:
  struct Script {
    std::string text;
    std::set<MemberId> members;    // that have got it
    std::optional<bool> compiles;  // once somebody has asked for it by its SHA1
  };
  void add(std::string_view text, MemberId member);
  [[nodiscard]] const std::string* missing_text(protocol::CommandId id, std::span<const std::string_view> args,
                                                std::optional<Place> place);

  const Links& links_;
  const Settings& settings_;
  std::unordered_map<std::string, Script> by_sha1_;        // elements stay where they are
  std::unordered_map<std::string_view, Script*> by_text_;  // views of their texts
  size_t bytes_ = 0;
  uint64_t flushes_ = 0;
  std::string scratch_;
};

}  // namespace chainring::router

// The scripts that clients have run by EVAL lately. A node knows only those that it was told itself. So EVALSHA of one
// is sent with its text to a node that this router has not sent it to: what one Redis would know is known here, too
// [shared-scripts].
//
// Thread-safety: none; one router owns it. Memory: kBytesMax of texts.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/text.h"
#include "engine/script/library.h"
#include "engine/script/sha1.h"

namespace chainring::router {

class EvalTexts {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 20;
  static constexpr size_t kTextsMax = 4096;

  // EVAL of this text goes to the member.
  void told(std::string_view text, MemberId member) {
    if (text.size() > kBytesMax / 16) return;
    auto at = by_text_.find(text);
    if (at == by_text_.end()) {
      if (bytes_ + text.size() > kBytesMax || by_text_.size() >= kTextsMax) clear();
      auto script = by_sha1_.try_emplace(engine::sha1_hex(text)).first;
      script->second.text = text;
      bytes_ += text.size();
      at = by_text_.emplace(script->second.text, &script->second).first;
    }
    add(*at->second, member);
  }

  // The text with which EVALSHA has to go to the member, which is then told; nullptr: it goes as it is.
  [[nodiscard]] const std::string* missing_at(std::string_view sha1, MemberId member) {
    if (by_sha1_.empty()) return nullptr;
    const auto at = by_sha1_.find(to_lower(sha1));
    if (at == by_sha1_.end() || knows(at->second, member) || !runs(at->second)) return nullptr;
    add(at->second, member);
    return &at->second.text;
  }

  // The text; nullptr when it is not known here.
  [[nodiscard]] const std::string* text_of(std::string_view sha1) {
    return has(sha1) ? &by_sha1_.find(to_lower(sha1))->second.text : nullptr;
  }

  [[nodiscard]] bool has(std::string_view sha1) {
    const auto at = by_sha1_.find(to_lower(sha1));
    return at != by_sha1_.end() && runs(at->second);
  }

  void clear() {
    by_text_.clear();
    by_sha1_.clear();
    bytes_ = 0;
  }

 private:
  struct Script {
    std::string text;
    std::vector<MemberId> members;
    std::optional<bool> compiles;  // once somebody has asked for it by its SHA1
  };
  static bool runs(Script& script) {
    if (!script.compiles) script.compiles = engine::check_script(script.text).ok();
    return *script.compiles;
  }
  static bool knows(const Script& script, MemberId member) {
    return std::find(script.members.begin(), script.members.end(), member) != script.members.end();
  }
  static void add(Script& script, MemberId member) {
    if (member != kNoMember && !knows(script, member)) script.members.push_back(member);
  }

  std::unordered_map<std::string, Script> by_sha1_;        // elements stay where they are
  std::unordered_map<std::string_view, Script*> by_text_;  // views of their texts
  size_t bytes_ = 0;
};

}  // namespace chainring::router

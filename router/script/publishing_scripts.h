// Which scripts and functions may publish. The router asks the leading coordinator about those whose
// text it has not seen. They count as publishing until it has the answer.
//
// **[publishers-wait]** The message of a transaction or a script travels through the slot of their keys. So one that
// may publish waits for the earlier writes and messages of its connection in other slots, whatever their ranks. The
// timeout of the waiting requests begins again as such a pipeline advances. A script may publish if PUBLISH or SPUBLISH
// is a string in its text or one of its arguments. For a function, the text is that of its library.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Limits: beyond kScriptsMax, it forgets
// all. At most kQuestionsMax questions are in flight.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <map>

#include "router/operation/operation.h"
#include "router/script/eval_texts.h"

namespace chainring::router {

class PublishingScripts final : public session::LegOwner {
 public:
  static constexpr size_t kScriptsMax = 65'536;
  static constexpr size_t kQuestionsMax = 256;

  PublishingScripts(Dispatcher& dispatcher, EvalTexts& texts) : dispatcher_(dispatcher), texts_(texts) {}

  // `deadline` is for the question. REQUIRES: the request runs a script or a function.
  [[nodiscard]] bool may_publish(const session::ClientRequest& request, Micros now, Micros deadline);
  void answered(uint32_t leg, std::string_view reply);
  // Takes protocol::Scripts::revision, which grows when a function is replaced.
  void set_revision(uint64_t revision) {
    if (std::exchange(revision_, revision) != revision) scripts_.clear();
  }

 private:
  using Key = std::pair<protocol::CommandId, uint64_t>;  // with the hash of the text, the SHA1 or the name
  struct Script {
    bool may_publish = true;
    Micros ask_at = 0;  // kNever once it is known
    uint32_t leg = 0;   // of the last question
  };

  Dispatcher& dispatcher_;
  EvalTexts& texts_;
  boost::unordered_flat_map<Key, Script> scripts_;
  std::map<uint32_t, Key> questions_;  // by Recipient::leg
  uint32_t last_leg_ = 0;
  uint64_t revision_ = 0;
};

}  // namespace chainring::router

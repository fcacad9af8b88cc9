#include "router/script/eval_texts.h"

#include <algorithm>

#include "base/settings/client_state.h"
#include "base/text.h"
#include "engine/script/library.h"
#include "engine/script/sha1.h"
#include "protocol/resp.h"
#include "protocol/wire/transaction.h"

namespace chainring::router {
namespace {

// EVALSHA as EVAL with the script's text.
void append_with_text(std::string& out, std::span<const std::string_view> evalsha, std::string_view text) {
  std::vector<std::string_view> args(evalsha.begin(), evalsha.end());
  args[0] = protocol::find_command(evalsha)->id == protocol::CommandId::evalsha ? "EVAL" : "EVAL_RO";
  args[1] = text;
  protocol::append_request(out, args);
}

}  // namespace

void EvalTexts::add(std::string_view text, MemberId member) {
  if (text.size() > kBytesMax / 16) return;
  auto at = by_text_.find(text);
  if (at == by_text_.end()) {
    const size_t room = std::min(kBytesMax, forgetful_table_bytes(settings_.memory_budget()));
    if (bytes_ + text.size() > room || by_text_.size() >= kTextsMax) clear();
    auto script = by_sha1_.try_emplace(engine::sha1_hex(text)).first;
    script->second.text = text;
    bytes_ += text.size();
    at = by_text_.emplace(script->second.text, &script->second).first;
  }
  at->second->members.insert(member);
}

const std::string* EvalTexts::text_of(std::string_view sha1, MemberId member) {
  const auto at = by_sha1_.empty() ? by_sha1_.end() : by_sha1_.find(to_lower(sha1));
  if (at == by_sha1_.end()) return nullptr;
  Script& script = at->second;
  if (member != kNoMember && !script.members.insert(member).second) return nullptr;
  if (!script.compiles) script.compiles = engine::check_script(script.text).ok();
  return *script.compiles ? &script.text : nullptr;
}

void EvalTexts::clear() {
  by_text_.clear();
  by_sha1_.clear();
  bytes_ = 0;
}

// Notes the text of an EVAL. Returns the text with which an EVALSHA has to be sent; nullptr: it goes as it is.
const std::string* EvalTexts::missing_text(protocol::CommandId id, std::span<const std::string_view> args,
                                           std::optional<Place> place) {
  using protocol::CommandId;
  if (place && !is_slot(*place)) return nullptr;
  const Lane* const head = place ? links_.lane(*place) : nullptr;
  const MemberId member = head == nullptr ? kNoMember : head->member();
  if (id == CommandId::eval || id == CommandId::eval_ro) add(args[1], member);
  return id == CommandId::evalsha || id == CommandId::evalsha_ro ? text_of(args[1], member) : nullptr;
}

std::string_view EvalTexts::with_text(const session::ClientRequest& request, Place place) {
  const std::string* const text = missing_text(request.command->id, request.args, place);
  if (text == nullptr) return request.bytes;
  scratch_.clear();
  append_with_text(scratch_, request.args, *text);
  return scratch_;
}

std::string_view EvalTexts::with_texts(const protocol::LazyTransaction& lazy, std::optional<Place> place) {
  const Result<protocol::Transaction>& parsed = lazy.parsed();
  ASSERT(parsed.ok(), "the session queues whole commands");
  protocol::TransactionHead head;
  head.marks = parsed->marks;
  std::string commands;
  uint8_t db = lazy.db();
  bool changed = false;
  for (const protocol::QueuedCommand& queued : parsed->commands) {
    if (queued.db != db) head.databases.push_back({head.commands, db = queued.db});
    ++head.commands;
    const std::string* const text = missing_text(queued.spec->id, queued.args, place);
    changed = changed || text != nullptr;
    if (text == nullptr) protocol::append_request(commands, queued.args);
    if (text != nullptr) append_with_text(commands, queued.args, *text);
  }
  if (!changed) return lazy.payload();
  scratch_ = encode(head) + commands;
  return scratch_;
}

}  // namespace chainring::router

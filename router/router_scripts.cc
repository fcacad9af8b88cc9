// Scripts that clients know by their SHA1, on their way to a node that may not know them [shared-scripts].

#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/wire/transaction.h"
#include "router/router.h"

namespace chainring::router {
namespace {

// EVALSHA as EVAL with the script's text.
void append_with_text(std::string& out, std::span<const std::string_view> evalsha, std::string_view text) {
  std::vector<std::string_view> args(evalsha.begin(), evalsha.end());
  args[0] = equals_ignoring_case(args[0], "evalsha") ? "EVAL" : "EVAL_RO";
  args[1] = text;
  protocol::append_request(out, args);
}

}  // namespace

// For a script that goes to a node. Returns the text with which EVALSHA has to be sent, when the node may not know it;
// else nullptr.
const std::string* Router::missing_text(protocol::CommandId id, std::span<const std::string_view> args, Place place) {
  using protocol::CommandId;
  const bool tells = id == CommandId::eval || id == CommandId::eval_ro;
  if (!is_slot(place) || (!tells && id != CommandId::evalsha && id != CommandId::evalsha_ro)) return nullptr;
  const Lane* const lane = links_.lane(place);
  const MemberId member = lane == nullptr ? kNoMember : lane->member();
  if (!tells) return eval_texts_.missing_at(args[1], member);
  eval_texts_.told(args[1], member);
  return nullptr;
}

const std::string* Router::text_anywhere(protocol::CommandId id, std::span<const std::string_view> args) {
  using protocol::CommandId;
  if (id == CommandId::eval || id == CommandId::eval_ro) eval_texts_.told(args[1], kNoMember);
  const bool by_sha1 = id == CommandId::evalsha || id == CommandId::evalsha_ro;
  return by_sha1 ? eval_texts_.text_of(args[1]) : nullptr;
}

// The request's bytes, with the script's text when it is needed. Lifetime: until the next call.
std::string_view Router::with_text(const session::ClientRequest& request) {
  const std::string* const text = missing_text(request.command->id, request.args, plan_.place);
  if (text == nullptr) return request.bytes;
  told_.clear();
  append_with_text(told_, request.args, *text);
  return told_;
}

// The same for the payload of a transaction. Without a place it spans several slots: then it may begin again at any
// head, so the texts go along.
std::string_view Router::with_texts(std::string_view payload, uint8_t db, std::optional<Place> place) {
  const Result<protocol::Transaction> parsed = protocol::parse_transaction(payload, db);
  ASSERT(parsed.ok(), "the session queues whole commands");
  protocol::TransactionHead head;
  head.marks = parsed->marks;
  std::string commands;
  bool changed = false;
  for (const protocol::QueuedCommand& queued : parsed->commands) {
    if (queued.db != db) head.databases.push_back({head.commands, db = queued.db});
    ++head.commands;
    const std::string* const text =
        place ? missing_text(queued.spec->id, queued.args, *place) : text_anywhere(queued.spec->id, queued.args);
    changed = changed || text != nullptr;
    if (text == nullptr) protocol::append_request(commands, queued.args);
    if (text != nullptr) append_with_text(commands, queued.args, *text);
  }
  if (!changed) return payload;
  told_ = encode(head) + commands;
  return told_;
}

}  // namespace chainring::router

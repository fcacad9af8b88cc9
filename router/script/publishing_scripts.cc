#include "router/script/publishing_scripts.h"

#include "engine/script/names_publish.h"
#include "protocol/slot.h"
#include "protocol/wire/questions.h"

namespace chainring::router {

// Some libraries pass the name of the command as an argument.
bool PublishingScripts::may_publish(const session::ClientRequest& request, Micros now, Micros deadline) {
  if (std::ranges::any_of(request.args.subspan(2), engine::is_publish)) return true;
  if (scripts_.size() >= kScriptsMax) scripts_.clear();
  const std::string_view named = request.args[1];
  const Key key{request.command->id, protocol::key_hash(named)};
  Script& script = scripts_[key];
  if (now < script.ask_at) return script.may_publish;
  const bool is_function = protocol::is_function(*request.command);
  if (request.command->id == protocol::CommandId::eval) {
    script = {engine::names_publish(named), kNever};
  } else if (const std::string* const text = is_function ? nullptr : texts_.text_of(named)) {
    script = {engine::names_publish(*text), kNever};
  } else if (questions_.size() < kQuestionsMax) {
    script = {true, deadline, ++last_leg_};
    questions_[script.leg] = key;
    const std::string question = protocol::encode_may_publish(concat(is_function ? 'f' : 's', to_lower(named)));
    const uint16_t flags = protocol::request_flags(protocol::RespVersion::resp2, false);
    dispatcher_.submit({kRingPlace, 0, flags, question, {{}, this, script.leg}, deadline, true}, now);
  }
  return script.may_publish;
}

void PublishingScripts::answered(uint32_t leg, std::string_view reply) {
  const auto script = scripts_.find(questions_.extract(leg).mapped());
  if (script != scripts_.end() && script->second.leg == leg && reply.starts_with(':'))
    script->second = {reply != ":0\r\n", kNever};
}

}  // namespace chainring::router

#include "session/client/running_request.h"

#include "session/client/transaction.h"
#include "session/quarantine/request_digest.h"

namespace chainring::session {
namespace {

// A bug that corrupts memory can blame an innocent request, so some commands must never be refused.
bool may_be_refused(const protocol::CommandSpec& command) {
  switch (command.id) {
    case protocol::CommandId::ping:       // pools and probes would close all connections
    case protocol::CommandId::ring_lift:  // it ends a quarantine
    case protocol::CommandId::select:     // without these three, the rest of a pipeline would have another meaning
    case protocol::CommandId::multi:
    case protocol::CommandId::discard:
      return false;
    default:
      return !command.has(protocol::kNoAuth);  // a client needs these to log in
  }
}

}  // namespace

std::string_view RunningRequest::command() const {
  if (request == nullptr || request->command == nullptr || !may_be_refused(*request->command)) return {};
  if (request->command->id == protocol::CommandId::exec) return transaction->command();
  return name_in_digest(*request->command);
}

RequestDigest RunningRequest::digest() const {
  if (command().empty()) return {};
  return request->command->id == protocol::CommandId::exec ? transaction->digest() : digest_of(request->args);
}

}  // namespace chainring::session

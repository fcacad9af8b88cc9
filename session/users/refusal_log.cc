#include "session/users/refusal_log.h"

namespace chainring::session {

void RefusalLog::note(const Client& /*client*/, const protocol::Denial& /*denial*/) {}
void RefusalLog::note_failed_login(const Client& /*client*/, std::string_view /*user*/) {}

}  // namespace chainring::session

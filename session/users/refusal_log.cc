#include "session/users/refusal_log.h"

#include <algorithm>

#include "session/client/connections.h"
#include "session/diagnostics/slow_log.h"

namespace chainring::session {
namespace {

std::string_view context_of(const Client& client) { return client.transaction.open() ? "multi" : "toplevel"; }

}  // namespace

void RefusalLog::note(const Client& client, const protocol::Denial& denial) {
  note_denial(client, denial, context_of(client));
}

void RefusalLog::note_in_script(const Client& client, const protocol::Denial& denial) {
  note_denial(client, denial, "lua");
}

void RefusalLog::note_failed_login(const Client& client, std::string_view user, std::string_view password) {
  const auto is_user = [this](std::string_view name) {
    return name == protocol::kDefaultUser || env_.users.users()->find(name) != nullptr;
  };
  const bool are_swapped = !is_user(user) && is_user(password);
  add(client, {"auth", context_of(client), "AUTH", SlowLog::shortened(are_swapped ? SlowLog::kRedacted : user)});
}

void RefusalLog::note_denial(const Client& client, const protocol::Denial& denial, std::string_view context) {
  const auto reason = static_cast<size_t>(denial.reason);
  ++connections_.counters().denials.at(reason);
  add(client, {Counters::kDenialReasons.at(reason), context, SlowLog::shortened(denial.object),
               std::string(client.login.name())});
}

void RefusalLog::add(const Client& client, Event event) {
  const Millis now = env_.now.wall;
  const auto end = entries_.begin() + static_cast<ptrdiff_t>(std::min(entries_.size(), kMergedEntriesMax));
  const auto equal = std::find_if(entries_.begin(), end, [&](const Entry& entry) {
    return entry.event == event && now - entry.updated_at <= kMergeInterval;
  });
  if (equal == end) {
    entries_.push_front({.event = std::move(event), .id = next_id_++, .created_at = now});
  } else {
    std::rotate(entries_.begin(), equal, equal + 1);
  }
  Entry& entry = entries_.front();
  ++entry.count;
  entry.updated_at = now;
  entry.client = describe_(client);
  while (std::ssize(entries_) > env_.settings.number(Setting::acllog_max_len)) entries_.pop_back();
}

}  // namespace chainring::session

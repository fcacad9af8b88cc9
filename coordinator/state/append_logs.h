// What the coordinators note of the nodes' append-only logs (docs/design/persistence.md).
//
// Replicated, pure and deterministic. Thread-safety: a plain value. Limits: one note for each member.
#pragma once

#include "coordinator/state/entries/disk_entries.h"
#include "coordinator/state/members.h"

namespace chainring::coordinator {

struct AppendLogNote {
  protocol::LogStatus status;
  // The last two notes of its synced length [log-lengths].
  uint64_t length_demanded = 0;
  uint64_t length_expected = 0;
  bool is_given_up = false;   // its node is not waited for any more
  bool may_be_older = false;  // an operator lets every log count for the chains of this member [serve-older]
  void fields(auto& a) { a(status, length_demanded, length_expected, is_given_up, may_be_older); }
};

class AppendLogs {
 public:
  // Returns whether the cluster map has changed.
  [[nodiscard]] bool apply(const LogStateEntry& entry, const Members& members, const Ranges& ranges);
  void apply(const LogLengthsEntry& entry);
  void set_start(protocol::LogStart start) { start_ = std::move(start); }
  void give_up(MemberId member);
  void allow_older(MemberId member);

  [[nodiscard]] const std::vector<AppendLogNote>& all() const { return notes_; }  // by ascending member
  // Returns nullptr when the member has never reported a log.
  [[nodiscard]] const AppendLogNote* of(MemberId member) const;
  [[nodiscard]] protocol::LogState state_of(MemberId member) const;
  // Whether a member of the chain writes a log, or did so when it ended. That log need not count.
  [[nodiscard]] bool any_of(const std::vector<MemberId>& chain) const;
  [[nodiscard]] bool all_behind(const std::vector<MemberId>& chain) const;  // [log-brakes]
  [[nodiscard]] bool may_be_older(const std::vector<MemberId>& chain) const;
  // It stays when its slots are served again, so that the status can name its moment.
  [[nodiscard]] const protocol::LogStart& start() const { return start_; }

  void fields(auto& a) { a(notes_, start_); }

 private:
  [[nodiscard]] AppendLogNote* find(MemberId member) { return const_cast<AppendLogNote*>(of(member)); }

  std::vector<AppendLogNote> notes_;
  protocol::LogStart start_;
};

}  // namespace chainring::coordinator

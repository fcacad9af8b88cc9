// Which members have left the files of a final save, and which seals were made without a barrier [final-save,
// crash-seal].
//
// Replicated, pure and deterministic. Thread-safety: a plain value.
#pragma once

#include "coordinator/state/entries/disk_entries.h"
#include "coordinator/state/ranges.h"

namespace chainring::coordinator {

class FinalSaves {
 public:
  // The first note about a member stays.
  void add(const LogNote& note) {
    if (of(note.member) == nullptr) notes_.push_back(note);
  }
  void add_crash_seal(Epoch epoch) { crash_seals_.push_back(epoch); }

  // Forgets the saves that can never count again [log-of-the-chain], and the crash seals that have ended. So there is
  // at most one note for each member that the table names.
  void forget_void(const Ranges& ranges, const std::vector<protocol::Seal>& seals) {
    std::erase_if(notes_, [&](const LogNote& note) { return !is_named(ranges, note.member); });
    std::erase_if(crash_seals_,
                  [&](Epoch epoch) { return std::ranges::count(seals, epoch, &protocol::Seal::epoch) == 0; });
  }

  [[nodiscard]] const std::vector<LogNote>& all() const { return notes_; }
  // Returns nullptr when the member is not known to have made one.
  [[nodiscard]] const LogNote* of(MemberId member) const {
    const auto at = std::ranges::find(notes_, member, &LogNote::member);
    return at == notes_.end() ? nullptr : &*at;
  }
  [[nodiscard]] bool any_of(const std::vector<MemberId>& chain) const {
    return std::ranges::any_of(chain, [&](MemberId id) { return of(id) != nullptr; });
  }
  // Whether the epoch was sealed without a barrier, so that the copies of its slots may differ [crash-seal].
  [[nodiscard]] bool is_crash_seal(Epoch epoch) const { return std::ranges::count(crash_seals_, epoch) != 0; }

  void fields(auto& a) { a(notes_, crash_seals_); }

 private:
  std::vector<LogNote> notes_;
  std::vector<Epoch> crash_seals_;
};

}  // namespace chainring::coordinator

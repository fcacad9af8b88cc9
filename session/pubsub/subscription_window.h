// How far the changes of a process's subscriptions are ahead of what the nodes know, and how much more the nodes have
// room for [subscriptions-fit].
//
// Pure. Thread-safety: none; one owner. Units: bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

#include "protocol/wire/channel_messages.h"

namespace chainring::session {

class SubscriptionWindow {
 public:
  // Other processes may have used the room that the nodes have named some time ago. So only this much of it counts
  // until they answer again.
  static constexpr uint64_t kUnaskedRoomBytes = 64 << 10;

  [[nodiscard]] uint64_t version() const { return version_; }  // the last one that the nodes were told
  [[nodiscard]] uint64_t known() const { return known_.version; }
  // Both take the bytes of all changes so far.
  uint64_t next_version(uint64_t changed) {
    is_asking_ = false;
    if (told_.empty() || told_.back().changed != changed) told_.emplace_back();
    told_.back() = {++version_, changed, added_};
    return version_;
  }
  [[nodiscard]] uint64_t unknown_bytes(uint64_t changed) const { return changed - known_.changed; }
  void note_known(uint64_t version, const protocol::ListenerRoom& room) {
    for (; !told_.empty() && told_.front().version <= version; told_.pop_front()) known_ = told_.front();
    known_.version = version;
    room_ = room;
  }

  void outdate_room() {
    room_.for_any = std::min(room_.for_any, kUnaskedRoomBytes);
    room_.for_small = std::min(room_.for_small, kUnaskedRoomBytes);
  }
  [[nodiscard]] uint64_t room(bool is_small) const { return is_small ? room_.for_small : room_.for_any; }
  // Takes the bytes if they fit beside those that the nodes do not know yet.
  [[nodiscard]] bool take_room(uint64_t bytes, bool is_small) {
    if (added_ - known_.added + bytes > room(is_small)) return false;
    added_ += bytes;
    return true;
  }
  // Asks for the next version even without a change, so that the nodes name their room. Returns that version.
  uint64_t ask() {
    is_asking_ = true;
    return version_ + 1;
  }
  [[nodiscard]] bool is_asking() const { return is_asking_; }

 private:
  struct Told {
    uint64_t version = 0;
    uint64_t changed = 0;
    uint64_t added = 0;
  };

  uint64_t version_ = 0;
  uint64_t added_ = 0;
  std::deque<Told> told_;
  Told known_;
  protocol::ListenerRoom room_{kUnaskedRoomBytes, kUnaskedRoomBytes};
  bool is_asking_ = false;
};

}  // namespace chainring::session

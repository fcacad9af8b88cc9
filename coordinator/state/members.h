// The members of the ring: every incarnation of a node that has registered and is not forgotten [new-incarnation].
//
// Replicated, pure and deterministic. Thread-safety: none; one owner. Pointers are valid until the list changes.
#pragma once

#include <map>
#include <optional>
#include <type_traits>
#include <unordered_map>

#include "base/bytes.h"
#include "coordinator/state/ranges.h"

namespace chainring::coordinator {

inline constexpr size_t kMembersMax = 4096;  // members that are not gone; further nodes are not registered
// Kept although no chain names them, so that they are refused when they return.
inline constexpr size_t kGoneMembersMax = 64;

struct Member {
  protocol::TableMember listed;
  // The version of the last intention that named it; it gets no lease before it has applied that [lease-grant].
  TableVersion must_apply = 0;
  bool placed = false;  // it is to have slots; other members are registered and idle
  // Removed from the target because it is absent for too long; it gets its place back when it returns.
  bool dropped_from_target = false;
  bool draining = false;           // it was asked to end; others take over its slots as soon as they can
  bool evacuated = false;          // the target was computed without it, because slots would be lost with it
  bool weight_overridden = false;  // its weight was set by an operator, not by its node
  bool missed_stop = false;        // it was absent when the orderly stop was recorded, so its end is not waited for
  std::optional<Millis> absent_since = {};  // in lock time; not known at first in a recovered generation
  void fields(auto& a) {
    a(listed, must_apply, placed, dropped_from_target, draining, evacuated, weight_overridden, missed_stop,
      absent_since);
  }
  [[nodiscard]] bool gone() const { return listed.state == protocol::MemberState::gone; }
  [[nodiscard]] bool is_there() const { return !gone() && listed.state != protocol::MemberState::absent; }
  // Whether it is to have slots and is neither absent for too long, nor about to end, nor gone.
  [[nodiscard]] bool in_target() const { return placed && !dropped_from_target && !draining && !gone(); }
};

using SlotsByMember = std::map<MemberId, uint32_t>;

// By ascending id. The id, the name and the incarnation of a member must not be changed, because they are indexed.
class Members {
 public:
  [[nodiscard]] auto begin() const { return members_.begin(); }
  [[nodiscard]] auto end() const { return members_.end(); }
  [[nodiscard]] auto begin() { return members_.begin(); }
  [[nodiscard]] auto end() { return members_.end(); }
  [[nodiscard]] size_t size() const { return members_.size(); }
  [[nodiscard]] const Member& operator[](size_t position) const { return members_[position]; }
  [[nodiscard]] MemberId last_id() const { return members_.empty() ? kNoMember : members_.back().listed.id; }

  // These return nullptr when there is none. The newest incarnation of a name is one that is not gone.
  [[nodiscard]] const Member* by_id(MemberId id) const;
  [[nodiscard]] const Member* find(Incarnation incarnation) const;
  [[nodiscard]] const Member* newest(std::string_view name) const;
  [[nodiscard]] Member* by_id(MemberId id) { return const_cast<Member*>(std::as_const(*this).by_id(id)); }
  [[nodiscard]] Member* newest(std::string_view name) { return const_cast<Member*>(std::as_const(*this).newest(name)); }

  // Whether a later incarnation of the same name has registered.
  [[nodiscard]] bool superseded(const Member& older) const;
  [[nodiscard]] bool all_gone(const std::vector<MemberId>& chain) const {
    return std::ranges::all_of(chain, [&](MemberId id) { return by_id(id) == nullptr || by_id(id)->gone(); });
  }
  [[nodiscard]] bool full() const;  // no further member can register
  // The number of nodes that are to have slots, without those that are struck from the target.
  [[nodiscard]] size_t placed_count() const;
  // Whether the runs ascend, and their chains name each member once at most and nobody else.
  [[nodiscard]] bool well_formed(const std::vector<IntendedRun>& runs, bool may_be_empty) const;

  // These two return the number of changes that affect the target. REQUIRES: the new id is the greatest.
  [[nodiscard]] uint64_t add(Member member);
  [[nodiscard]] uint64_t evacuate_leaving(const Ranges& ranges);
  void recover(const protocol::TableMessage& table);  // REQUIRES: there is no member
  void refresh_states(const SlotsByMember& held);
  void forget_gone(const Ranges& ranges);

  template <class Archive>
  void fields(Archive& a) {
    a(members_);
    if constexpr (Archive::kReads) index_all();
  }

 private:
  [[nodiscard]] bool holds_alone(const Member& leaving, const Ranges& ranges) const;
  void index(const Member& member);
  void index_all();

  std::vector<Member> members_;
  // Each heartbeat looks its member up in both.
  std::unordered_map<Incarnation, MemberId> by_incarnation_;
  std::unordered_map<std::string, MemberId> last_by_name_;
};

// How many slots a node had in its place, by its name. A later incarnation may take as many again into the last of its
// memory (protocol::CopyRoom). More than the target gives to a node that is up do not count, nor do slots that it has
// not had yet.
class PlaceSizes {
 public:
  [[nodiscard]] uint32_t of(std::string_view name) const;
  void measure(const Members& members, const SlotsByMember& held, const std::vector<IntendedRun>& target,
               bool target_is_current);
  void fields(auto& a) { a(place_sizes_); }

 private:
  struct PlaceSize {
    std::string name;
    uint32_t slots = 0;
    void fields(auto& a) { a(name, slots); }
  };
  std::vector<PlaceSize> place_sizes_;  // by ascending name
};

}  // namespace chainring::coordinator

// Which lanes lead to a place. By itself it knows the coordinators' leader alone; a router adds the chains of slots.
//
// Thread-safety: none. Ownership: owns the leader's lane, and no other.
#pragma once

#include <span>
#include <vector>

#include "session/sender/lane.h"

namespace chainring::session {

class Lanes {
 public:
  explicit Lanes(Transport& transport) : leader_(transport, kNoMember) { forget_chains(); }
  virtual ~Lanes() = default;

  // The members of a place's chain, the head first; for the lock keyspace the coordinators' leader. Empty while nobody
  // serves the place. Lanes may be closed. Lifetime: until the next table.
  [[nodiscard]] std::span<Lane* const> chain(Place place) const {
    const ChainLanes& chain = chains_[chain_of_place_[place]];
    return std::span(lanes_).subspan(chain.first, chain.count);
  }
  // The lane to the head; nullptr while nobody serves the place. It may be closed.
  [[nodiscard]] Lane* lane(Place place) const {
    const ChainLanes& chain = chains_[chain_of_place_[place]];
    return chain.count == 0 ? nullptr : lanes_[chain.first];
  }
  // Returns the lane to the head if it is open, and nullptr otherwise.
  [[nodiscard]] Lane* open_lane(Place place) const {
    Lane* const head = lane(place);
    return head != nullptr && head->open() ? head : nullptr;
  }
  [[nodiscard]] Lane& leader() { return leader_; }
  [[nodiscard]] const Lane& leader() const { return leader_; }
  // Whether the table says that the member's lease has lapsed, or does not name the member any more.
  [[nodiscard]] virtual bool has_lapsed(MemberId) const { return false; }
  // Whether the member may be about to lapse: it has not answered for half a lease although it was asked, but the
  // silence is not yet so long that it would have lapsed if the coordinators did not hear it either.
  [[nodiscard]] virtual bool may_be_about_to_lapse(MemberId, Micros /*now*/) const { return false; }

 protected:
  // The part of lanes_ that belongs to one chain.
  struct ChainLanes {
    uint32_t first = 0;
    uint32_t count = 0;
  };

  void forget_chains() {
    lanes_ = {&leader_};
    chains_ = {{0, 0}, {0, 1}};  // nobody, and the leader
    chain_of_place_.assign(kPlaceCount, 0);
    chain_of_place_[kLockPlace] = chain_of_place_[kRingPlace] = 1;
  }

  Lane leader_;
  // Each chain of the table is stored once. There are few chains, so the data that every request looks up stays in the
  // cache.
  std::vector<uint16_t> chain_of_place_;
  std::vector<ChainLanes> chains_;
  std::vector<Lane*> lanes_;
};

}  // namespace chainring::session

// Which members watch each other, so that the leader can ask for a second opinion about any of them [second-opinion].
//
// The hosts form a circle, in which neighbours are in different zones where possible. The *witnesses* of a member are
// one member on each of the four nearest hosts. So the cost for a node does not grow with the cluster. When all members
// share one host, each node with its workers counts as a host.
//
// Pure and deterministic: nodes and coordinators get the same result. Thread-safety: none; one owner.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "protocol/wire/table_messages.h"

namespace chainring::ring {

class Witnesses {
 public:
  // Members that are gone, or whose name a later member has, are left out. Returns whether anything has changed.
  // REQUIRES: the ids ascend.
  bool follow(std::span<const protocol::TableMember* const> members);

  // A name that all members of the host share. It is empty for a member that is left out.
  [[nodiscard]] std::string_view host_of(MemberId member) const;
  [[nodiscard]] std::vector<MemberId> of(MemberId member) const;
  [[nodiscard]] std::vector<MemberId> watched_by(MemberId witness) const;  // ascending

 private:
  struct Host {
    std::string name;
    std::vector<MemberId> members;
  };
  struct Place {
    size_t host = 0, index = 0;
  };
  [[nodiscard]] std::vector<size_t> neighbours_of(size_t host) const;

  std::vector<MemberId> ids_;  // of the last call
  std::vector<Host> hosts_;
  std::map<MemberId, Place> places_;
};

}  // namespace chainring::ring

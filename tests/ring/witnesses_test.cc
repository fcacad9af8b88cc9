#include "ring/witnesses.h"

#include <deque>
#include <set>

#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring::ring {

TEST_CASE("Witnesses: each member is watched from up to four other hosts, or other nodes of the only host") {
  const size_t nodes = GENERATE(size_t{2}, size_t{3}, size_t{9});
  const bool has_one_host = GENERATE(false, true);
  std::deque<protocol::TableMember> members;
  std::vector<const protocol::TableMember*> listed;
  for (size_t node = 0; node < nodes; ++node) {
    for (size_t worker = 1; worker <= 1 + node % 3; ++worker) {
      protocol::TableMember& member = members.emplace_back();
      member.id = static_cast<MemberId>(members.size());
      member.name = concat("n", node, '-', worker);
      member.failure_host = concat("h", has_one_host ? 0 : node);
      listed.push_back(&member);
    }
  }
  Witnesses witnesses;
  CHECK(witnesses.follow(listed));
  CHECK_FALSE(witnesses.follow(listed));
  for (const protocol::TableMember& member : members) {
    std::set<std::string> parents = {member.name.substr(0, 2)};
    for (const MemberId witness : witnesses.of(member.id)) {
      CHECK(parents.insert(members[witness - 1].name.substr(0, 2)).second);
      CHECK(std::ranges::binary_search(witnesses.watched_by(witness), member.id));
    }
    CHECK(parents.size() == std::min<size_t>(nodes, 5));
  }
}

}  // namespace chainring::ring

// The states that the coordinators report about the cluster and about themselves. docs/status.md explains those of the
// JSON replies.
//
// The name of an enumerator is what JSON, texts and metric labels show, so it must not change. The numbers are neither
// stored nor sent. Every enum has the value `unknown`, which stands for any name that a later release has added.
//
// Thread-safety: constants and pure functions.
#pragma once

#include <array>
#include <boost/describe/enum.hpp>
#include <boost/describe/enumerators.hpp>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace chainring::coordinator {

// A coordinator as the leader sees it.
BOOST_DEFINE_FIXED_ENUM_CLASS(CoordinatorState, uint8_t, unknown, leader, follower, learner, catching_up, leaving,
                              unreachable)

// A coordinator as it describes itself in INFO.
BOOST_DEFINE_FIXED_ENUM_CLASS(ReplicaState, uint8_t, unknown, not_founded, waiting, learner, removed, follower, leader,
                              went_back)

// The reported form of protocol::MemberState.
BOOST_DEFINE_FIXED_ENUM_CLASS(NodeState, uint8_t, unknown, joining, up, absent, leaving, gone)

// The reported form of protocol::LogState.
BOOST_DEFINE_FIXED_ENUM_CLASS(NodeLogState, uint8_t, unknown, off, starting, counts, behind)

BOOST_DEFINE_FIXED_ENUM_CLASS(ReshardState, uint8_t, unknown, idle, moving, paused, waiting)

// A change of the placement rules, in the reply to RING RULES STATUS.
BOOST_DEFINE_FIXED_ENUM_CLASS(RulesState, uint8_t, unknown, idle, counting, checking, moving)

// The data that is kept across a graceful shutdown.
BOOST_DEFINE_FIXED_ENUM_CLASS(StopState, uint8_t, unknown, none, saving, saved, loading, waiting)

// Slots that are to be loaded from append-only logs.
BOOST_DEFINE_FIXED_ENUM_CLASS(LogWaitState, uint8_t, unknown, waiting, reading, loading, stuck)

// Whether such slots can be loaded from one node's log.
BOOST_DEFINE_FIXED_ENUM_CLASS(LogVerdict, uint8_t, unknown, counts, doubtful, incomplete, damaged, behind, too_short,
                              outdated, missing, unread, awaited, given_up, off)

// An upgrade is `mixed` while some process lacks the new release, and `ready` when it can be finished.
BOOST_DEFINE_FIXED_ENUM_CLASS(UpgradeState, uint8_t, unknown, none, mixed, ready)

// Only the status of an earlier release can have `upgrading`.
BOOST_DEFINE_FIXED_ENUM_CLASS(HitCurveState, uint8_t, unknown, estimated, too_few_reads, warming_up, no_eviction,
                              upgrading)

namespace states_detail {

// Two released names contain a space.
constexpr std::string_view released_name(std::string_view enumerator) {
  if (enumerator == "catching_up") return "catching up";
  return enumerator == "not_founded" ? "not founded" : enumerator;
}

template <template <class...> class List, class... Enumerators>
constexpr std::array<std::string_view, sizeof...(Enumerators)> released_names(List<Enumerators...>) {
  return {released_name(Enumerators::name)...};
}

}  // namespace states_detail

// The names of all values of one of the enums above, indexed by the value.
template <class Enum>
inline constexpr auto kNamesOfStates = states_detail::released_names(boost::describe::describe_enumerators<Enum>());

// The text is static.
template <class Enum>
[[nodiscard]] constexpr std::string_view state_name(Enum state) {
  return kNamesOfStates<Enum>.at(static_cast<size_t>(state));
}

// Returns `unknown` for a name that this release does not have.
template <class Enum>
[[nodiscard]] constexpr Enum parse_state(std::string_view name) {
  for (size_t i = 0; i < kNamesOfStates<Enum>.size(); ++i) {
    if (kNamesOfStates<Enum>[i] == name) return static_cast<Enum>(i);
  }
  return Enum::unknown;
}

}  // namespace chainring::coordinator

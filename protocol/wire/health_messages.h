// What a node reports about the processes that it watches (docs/design/sick-hosts.md).
//
// Thread-safety: plain values.
#pragma once

#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::protocol {

inline constexpr int kLatenessSeconds = 10;

// The slowest answer of each of the last kLatenessSeconds seconds.
struct Lateness {
  Micros usual = 0;  // more than half of these seconds had an answer that took so long
  Micros worst = 0;
  void fields(auto& a) { a(usual, worst); }
};

enum class Contact : uint8_t {
  heard,
  silent,   // for half a lease
  refused,  // its host answers that the process is not there
  stalled,  // it answers handshakes, but no large ping [large-packets]
};

struct WatchedMember {
  MemberId member = kNoMember;
  Contact contact = Contact::heard;
  Lateness pings = {};
  void fields(auto& a) { a(member, contact, pings); }
};

// A link has brought the node no byte for so long [one-way-silence].
struct Unheard {
  Micros quiet_us = 0;
  void fields(auto& a) { a(quiet_us); }
};

// A part of each heartbeat.
struct WitnessReport {
  std::vector<WatchedMember> watched = {};  // those of ring/witnesses.h, and all that are accused
  Lateness grants = {};
  void fields(auto& a) { a(watched, grants); }
};

}  // namespace chainring::protocol

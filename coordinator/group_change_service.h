// Requests RING COORDINATOR ADD and REMOVE that wait at the leader, until the new coordinator has told its disk id and
// until the change is done. The changes are recorded in the roster (coordinator/group_change.h): a client that gives up
// undoes nothing, and the next leader continues. A command that is sent again waits again, or is answered when the
// change is done.
//
// Volatile: a new leader begins without requests. Pure: time is an argument; links and replies are behind interfaces.
// Thread-safety: none; one owner. Links and Sink are not owned and outlive it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"
#include "base/time.h"
#include "base/world/process.h"
#include "coordinator/group_change.h"
#include "coordinator/group_links.h"
#include "coordinator/lock_service.h"
#include "protocol/resp.h"

namespace chainring::coordinator {

class GroupChangeService {
 public:
  static constexpr size_t kWaitingMax = 64;
  static constexpr Micros kLookupTimeout = 5 * kMicrosPerSecond;  // for an answer of the coordinator to add
  static constexpr Micros kTellInterval = kMicrosPerSecond / 4;   // less than any request-timeout-ms
  static constexpr Micros kReplyTimeout =
      60 * kMicrosPerSecond;  // then the request is answered, and the change goes on

  GroupChangeService(GroupLinks& links, LockService::Sink& sink) : links_(links), sink_(sink) {}

  void add(const Origin& origin, protocol::RespVersion resp, const Settings::NamedAddress& whom, const GroupView& view,
           Micros now);
  void remove(const Origin& origin, protocol::RespVersion resp, std::string_view name, const GroupView& view,
              Micros now);
  // Leadership is lost: waiting requests are sent to the next leader.
  void resign();

  // Answers requests whose change is done, and returns the next step. Call it at next_tick(), after each change of the
  // roster or the configuration, and each turn while a change is under way. A step that was not carried out is returned
  // again.
  [[nodiscard]] GroupStep advance(const GroupView& view, Micros now);
  // Lets those wait on whose requests come from other processes. Call it at next_tick().
  void tell_who_waits(Micros now);
  [[nodiscard]] Micros next_tick() const;

 private:
  struct Waiting {
    Origin origin;
    protocol::RespVersion resp = protocol::RespVersion::resp2;
    std::string name;
    bool adds = false;
    uint64_t disk_id = 0;   // of the coordinator to add; 0: not known yet
    bool recorded = false;  // of a removal: the roster has shown it as leaving
    Micros give_up_at = kNever;
  };
  void wait(Waiting waiting);
  void answer(const Waiting& waiting, std::string_view error);  // empty: done
  void answer_all(std::string_view name, std::string_view error);
  [[nodiscard]] GroupStep add_to_roster(const GroupView& view, Micros now);
  [[nodiscard]] GroupStep record_removal(const GroupView& view);
  void stop_lookup();
  void answer_settled(const GroupView& view, Micros now);

  GroupLinks& links_;
  LockService::Sink& sink_;
  std::vector<Waiting> waiting_;
  Micros lookup_until_ = kNever;
  Micros tell_at_ = 0;
};

}  // namespace chainring::coordinator

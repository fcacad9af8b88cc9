// Clients in blocking commands: where they wait, and one try of their command.
//
// A pop tries its first key alone, because that often has elements. It then tries the second, and peeks at the others
// meanwhile. A peek reserves nothing, so workers on the same queues do not hold each other up. XREADGROUP reads its
// first stream while it checks that the others have the group, so no stream delivers entries after an earlier one has
// failed. Raft locks are tried in turn.
//
// **[ask-at-once]** Independent keys in several slots are asked at once, and their replies count in the order in which
// the command names them. So the number of round trips does not grow with the number of empty keys.
//
// Thread-safety: none. What the constructors get by reference outlives them, but for the request and the plan.
#pragma once

#include <unordered_map>

#include "protocol/command/blocking.h"
#include "protocol/waiter_id.h"
#include "router/operation/operation.h"

namespace chainring::router {

// Where the clients of this router wait for elements: at the heads of their keys' slots, each of which tells when there
// may be something [waiters-queue, waiter-turn].
class WaitingKeys {
 public:
  // A command's keys are asked for in so many parts at most: its waiters' ids are its client's, and a part's number.
  static constexpr size_t kPartsMax = size_t{1} << protocol::kWaiterPartBits;

  WaitingKeys(Links& links, const ring::Table& table, session::Clients& clients)
      : links_(links), table_(table), clients_(clients) {}

  // The head of the place has found nothing for this waiter, and will tell when there is something. Or it has only
  // looked, and the head keeps its turn.
  void add(uint64_t waiter, Place place);
  // The client waits no more, or begins to ask again: the heads forget it, but for the waiter `served`, which has got
  // something from its head.
  static constexpr uint64_t kNone = 0;
  void remove(session::ClientId client, uint64_t served = kNone);
  // The same if the client waits at other places than its parts have now, under new placement rules [waiters-follow].
  void remove_if_replanned(session::ClientId client, size_t parts, const std::function<Place(size_t)>& place_of_part);
  // The head has made this waiter wait for a command that was answered meanwhile.
  void cancel(uint64_t waiter, Place place);
  // The number of the first part for which a head has woken the client; 0 if there is none.
  [[nodiscard]] size_t first_woken(session::ClientId client) const;
  // The head at this lane may have something for these waiters.
  void on_turns(Lane& lane, const protocol::TryAgain& message);
  // Clients that wait at a head that is not in charge any more, or whose link broke: they have to ask again.
  void retry_outdated();

 private:
  struct Waiter {
    uint64_t id = kNone;
    Place place = 0;
    ConnId link = kNoConn;  // to the head
    Epoch epoch = 0;        // of the slot
    bool is_woken = false;
  };
  [[nodiscard]] ConnId link_to(Place place) const;

  Links& links_;
  const ring::Table& table_;
  session::Clients& clients_;
  std::unordered_map<session::ClientId, std::vector<Waiter>> waiters_;  // by the number of the part
};

// One try of a blocking command: it takes elements, or finds nothing, and then its client waits at the heads that were
// asked (WaitingKeys). Keys in several slots are divided into parts, whose replies count in the order of the keys.
//
// A pop runs in one part at a time, because only one may take elements. *Probes* find out at once which parts it can
// skip. XREAD runs in all parts at once. XREADGROUP does so when probes have shown that it will not fail [ask-at-once].
//
// When the client has gone meanwhile, what was taken is given back [waiter-retries].
class Blocking final : public Operation {
 public:
  // `plan`: as route() has it. REQUIRES: request.blocks.
  Blocking(Services& services, const session::ClientRequest& request, Micros deadline, const Plan& plan,
           WaitingKeys& waiting);

  void start(Micros now) override;

 private:
  struct Part {
    enum class State : uint8_t {
      unknown,
      probed,   // its probe is in flight
      ready,    // its probe is answered, and its command has to run
      running,  // its command is in flight
      done,     // with `reply`
    };

    Place place = 0;
    uint16_t flags = 0;  // of protocol::RequestFlag
    std::string bytes;
    uint64_t waiter = WaitingKeys::kNone;  // only with kRequestWaits
    bool looks = false;                    // it only looks whether there is something: then the part before it is tried
    State state = State::unknown;
    bool lets_others_run = false;  // of streams: later parts need not wait for its reply
    std::string reply = {};
  };

  void leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros now) override;
  void add_part(Place place, std::string bytes);
  void plan_move(const session::ClientRequest& request, const Plan& plan);
  void ask(size_t part, Micros now);
  void probe(size_t first, size_t end, Micros now);
  [[nodiscard]] std::string probe_request(const Part& part) const;
  void advance(Micros now);
  void read_streams(Micros now);
  void conclude();
  void finish(std::string_view reply, uint64_t served);
  [[nodiscard]] std::string give_back(std::string_view reply) const;

  WaitingKeys& waiting_;
  const protocol::CommandSpec& command_;
  protocol::BlockingCall call_;
  bool from_left_ = false;  // of lists: what is given back goes there
  std::vector<Part> parts_;
  const session::ClientId client_;
  size_t next_ = 0;       // the parts before it are done
  size_t woken_ = 0;      // see WaitingKeys::first_woken()
  size_t read_end_ = 0;   // of streams: the parts before it were asked
  size_t in_flight_ = 0;  // legs
  bool has_probed_all_ = false;
  bool is_finished_ = false;  // the client has its reply, and only legs in flight remain
};

}  // namespace chainring::router

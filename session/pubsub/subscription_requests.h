// Runs the requests that change subscriptions, and removes those that have ended. It works in steps, and refuses what
// does not fit [subscriptions-fit]. A client is held while its request runs.
//
// **[subscriptions-in-steps]** A process adds and removes only a few hundred names in a turn, and pauses while the
// nodes have many changes to confirm. A subscription that ends gets no further message, and is removed later. The reply
// to a long UNSUBSCRIBE or RESET waits until the nodes know of the removal. The full list for a new link leaves in
// parts, and the node keeps to the old list until the last part has come.
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it. Units: work is in bytes, as
// SubscriptionSets::bytes_of() counts them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/wire/channel_messages.h"
#include "session/client/backend.h"
#include "session/pubsub/subscription_sets.h"
#include "session/pubsub/subscription_window.h"

namespace chainring::session {

class SubscriptionRequests {
 public:
  using Kind = protocol::ChannelKind;
  static constexpr size_t kNamesMax = 100'000;
  // Clients of a sentinel-port may have given no password, so they get little memory.
  static constexpr size_t kSentinelNamesMax = 64;
  static constexpr size_t kSentinelNameBytesMax = 64;
  // A client is *small* while its subscriptions take at most this much. It may use memory that others may not.
  static constexpr size_t kSmallClientBytesMax = 8 << 10;
  // The work of one turn for new requests, and as much again for those that wait. One name may exceed it.
  static constexpr size_t kStepBytes = 64 << 10;
  // The requests that wait pause while the nodes have yet to confirm so many changes, and new ones at twice as many.
  static constexpr size_t kUnknownBytesMax = 256 << 10;

  SubscriptionRequests(const Environment& env, Connections& connections, SubscriptionSets& sets,
                       SubscriptionWindow& window)
      : env_(env), connections_(connections), sets_(sets), window_(window) {}

  // SUBSCRIBE and UNSUBSCRIBE, and their kin.
  void run(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args);
  // UNSUBSCRIBE and its kin inside EXEC, whose reply cannot wait.
  void unsubscribe_at_once(Client& client, std::span<const std::string_view> args, protocol::ReplyWriter& reply);
  // Answers the open position with OK when the nodes know all the prefixes. If one is refused, none of them stays, the
  // answer is the error, and `on_refusal` is called unless it is empty.
  void add_prefixes(Client& client, uint64_t position, std::span<const std::string> prefixes,
                    std::function<void(Client&)> on_refusal);
  void end_all(Client& client, Kind kind);
  void forget(Client& client);  // ends all its subscriptions, and drops its request
  // Answers a command that may have ended subscriptions. If these were many, the reply waits until the nodes know.
  void answer(Client& client, std::string_view reply);

  [[nodiscard]] bool has_work() const { return has_work_; }
  void work();        // call it once in a turn while has_work()
  void note_told();   // call it when the nodes have been told of all changes, if there were any
  void note_known();  // call it after SubscriptionWindow::note_known()

  // The open position behind whose reply the messages of a subscription have to wait, because it is not confirmed yet.
  [[nodiscard]] std::optional<uint64_t> position_before(ClientId client, uint64_t since) const {
    if (unanswered_.empty()) return std::nullopt;
    const auto open = unanswered_.find(client);
    return open == unanswered_.end() || since < open->second.since ? std::nullopt : std::optional(open->second.last);
  }

 private:
  enum class Action : uint8_t { subscribe, unsubscribe, unsubscribe_all, only_answer };
  struct Request {
    Action action = Action::only_answer;
    Kind kind = Kind::channel;
    std::string_view event = {};  // the name of the command
    uint64_t position = 0;
    std::string names = {};
    std::vector<size_t> ends = {};  // of each of the names
    size_t done = 0;
    std::string reply = {};
    uint64_t asked = 0;  // the version whose confirmation tells the present room of the nodes; 0: none
    size_t counted_bytes = 0;
    bool is_held = false;
    bool is_refused = false;  // only for prefixes
    std::function<void(Client&)> on_refusal = {};

    void add_names(const auto& all);
    [[nodiscard]] std::string_view name(size_t index) const;
  };
  // A reply that waits until the nodes know of this version.
  struct Unconfirmed {
    uint64_t version;
    Ticket ticket;
    std::string reply;
  };
  // A client's requests for subscriptions that have no reply yet.
  struct Unanswered {
    uint64_t since = 0;  // the first version that one of them may have used
    uint64_t last = 0;   // position
  };
  enum class Progress : uint8_t { goes_on, waits, done };

  void begin(Client& client, std::optional<Request> request);
  // Returns whether nothing is left to do for the client. Adds its work to `spent`.
  bool advance(ClientId id, std::optional<Request>& request, size_t& spent, size_t unknown_bytes_max);
  [[nodiscard]] Progress step(Client& client, Request& request, size_t& spent);
  [[nodiscard]] Progress subscribe(Client& client, Request& request, std::string_view name);
  // Returns the error, an empty text if the name may be added, or nullopt if that is not known yet.
  [[nodiscard]] std::optional<std::string> admit(const Client& client, Request& request, std::string_view name);
  void finish(Client& client, Request request);
  void confirm(ClientId client, std::string_view event, Kind kind, std::optional<std::string_view> name,
               protocol::ReplyWriter& reply) const;
  [[nodiscard]] uint64_t unknown_bytes() const { return window_.unknown_bytes(sets_.changed_bytes()); }

  const Environment& env_;
  Connections& connections_;
  SubscriptionSets& sets_;
  SubscriptionWindow& window_;
  std::map<ClientId, std::optional<Request>> waiting_;  // nullopt: the client has only ended subscriptions
  ClientId served_last_ = 0;
  size_t spent_on_new_ = 0;  // in this turn
  bool has_work_ = false;
  std::deque<Unconfirmed> unconfirmed_;
  std::map<ClientId, Unanswered> unanswered_;
};

}  // namespace chainring::session

// What a router may ask of the node in its own process [local-read].
//
// Thread-safety: none; both roles run on one event loop. Lifetime: all views live until the call returns.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "protocol/split_reply.h"
#include "protocol/wire/joint_read.h"

namespace chainring::session {

struct ReadKey {
  std::string_view name;
  protocol::JointRead::OfSlot of;  // what the router knows about its slot
  uint8_t db = 0;
  uint64_t hash = 0;  // the node sets it
};

// REQUIRES: protocol::reads_jointly(*spec), and the arity fits.
struct ReadCommand {
  const protocol::CommandSpec* spec = nullptr;
  std::span<const std::string_view> args;
  size_t key_count = 0;  // at least one
};

// A command or a transaction that only reads the keys that it names.
struct LocalRead {
  std::span<const ReadCommand> commands;
  std::span<const ReadKey> keys;  // of one command after the other
  uint16_t flags = 0;             // of protocol::RequestFlag; kRequestSingle unless the reply is that of EXEC
  size_t bytes = 0;               // of the request
  // If it is set, it gets the long strings, and the reply is only an outline. Not owned. REQUIRES: it is empty.
  protocol::LentStrings* lent = nullptr;
  size_t room = SIZE_MAX;  // a longer reply is declined [reply-room]
};

class LocalNode {
 public:
  // What the router knows. On a link, the order of the frames keeps the two roles in step instead.
  struct Reader {
    Incarnation incarnation = 0;
    uint64_t generation = 0;  // these two name the map by which it places keys [agreed-slot]
    uint64_t table_version = 0;
    uint64_t users_revision = 0;  // [requests-state-revision]
    uint64_t cut = 0;             // [one-cut]
  };
  enum class Outcome : uint8_t { declined, read_at_head, read_at_member };

  virtual ~LocalNode() = default;

  // The router derives its own from it (peer/inner_router.h). With 0, the router draws one.
  [[nodiscard]] virtual Incarnation incarnation() const { return 0; }

  // The router's clients have sent or received so many more bytes over the host's link [load-is-no-fault].
  virtual void add_router_traffic(uint64_t /*bytes*/) {}

  // Whether the node takes reads of this router. The answer holds until the router's turn ends, or it learns more.
  // REQUIRES: the node has had its turn in this iteration [node-turns-first], or has finished.
  [[nodiscard]] virtual bool begin_reads(const Reader& reader) = 0;
  // The others REQUIRE that begin_reads() has returned true.
  // Sets the hashes of the keys, and begins to load them from memory. It needs only their names, slots and databases.
  virtual void look_ahead(std::span<ReadKey> keys) = 0;
  // Appends the reply to `out`, or declines and appends nothing. REQUIRES: the keys have their hashes.
  [[nodiscard]] virtual Outcome read(const LocalRead& read, std::string& out) = 0;
  // Call it at the end of the router's turn.
  virtual void end_reads() = 0;
};

}  // namespace chainring::session

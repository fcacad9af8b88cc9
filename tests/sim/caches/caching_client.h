// A simulated client that caches what it reads with CLIENT TRACKING, as a client library does. It pipelines GET, MGET,
// transactions and scripts, and often reads a key again as soon as it is invalidated. It discards everything when it is
// told so, and when one of its connections closes. It sends no PING, so it learns of an outage only from its router.
//
// Thread-safety: none. The book and the notebook are not owned and outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "protocol/resp.h"
#include "tests/sim/caches/cache_book.h"
#include "tests/sim/caches/cached_keys.h"
#include "tests/sim/clients/calls.h"

namespace chainring::sim {

struct CacheMode {
  enum class Kind : uint8_t { plain, opt_in, opt_out, broadcast, prefixes };
  static constexpr size_t kKinds = 5;

  Kind kind = Kind::plain;
  bool has_no_loop = false;
  uint16_t port = 0;
  // Where a second connection gets the invalidations by REDIRECT. Both then speak RESP2. 0: there is one, with RESP3.
  uint16_t listener_port = 0;

  [[nodiscard]] std::vector<std::string> options() const;  // of CLIENT TRACKING ON, without REDIRECT
};

class CachingClient final : public Process {
 public:
  struct Plan {
    size_t cache = 0;  // its number in the book
    CachedKeys keys;
    std::function<CacheMode(Random&)> draw_mode;  // for each new connection
    Micros think_most = 0;
    bool changes_mode = false;  // it reconnects now and then
  };
  CachingClient(Plan plan, CacheBook& book, Notebook& notebook, const Micros& world_time, Transport& transport,
                Random& random)
      : plan_(std::move(plan)),
        book_(book),
        notebook_(notebook),
        world_time_(world_time),
        transport_(transport),
        random_(random) {}

  [[nodiscard]] Status start(Now) override { return {}; }
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override {
    return !is_dialled() || (is_tracking_ && calls_) ? act_at_ : kNever;
  }
  void request_stop(Now) override { stop_calling(); }
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

  void stop_calling() { calls_ = false; }
  [[nodiscard]] bool is_quiet() const { return is_tracking_ && open_.empty(); }
  [[nodiscard]] const CacheMode& mode() const { return mode_; }

 private:
  using Command = std::vector<std::string>;
  using Reply = protocol::ReplyValue;
  struct Open {
    enum class What : uint8_t { other, tracking, read, write };
    What what = What::other;
    std::vector<std::string> keys = {};
    std::set<std::string> to_cache = {};  // those of `keys` that the server tracks, and has not invalidated meanwhile
    std::string written = {};
    Micros called = 0;
  };

  [[nodiscard]] bool is_dialled() const { return data_ != kNoConn || listener_ != kNoConn; }
  void dial();
  void hang_up();
  void on_event(const NetEvent& event);
  void begin_tracking();
  void send(ConnId conn, const Command& command);
  void ask(const Command& command, Open open);

  void call();
  void read(const std::vector<std::string>& keys, bool is_plain);
  void write(const std::string& key);

  [[nodiscard]] std::optional<Reply> next_reply(ConnId conn);
  void take_from_listener(const Reply& reply);
  void take(const Reply& reply);
  void take_error(const Open& open, const Reply& error);
  void invalidate(const Reply& keys);
  [[nodiscard]] bool must_be_served(Micros from) const;
  void complain(std::string_view what);

  const Plan plan_;
  CacheBook& book_;
  Notebook& notebook_;
  const Micros& world_time_;
  Transport& transport_;
  Random& random_;
  bool calls_ = true;
  Micros now_ = 0;  // by its own clock, like `act_at_`
  Micros act_at_ = 0;
  // Of the present connections.
  CacheMode mode_;
  ConnId data_ = kNoConn;
  ConnId listener_ = kNoConn;
  int64_t listener_id_ = 0;
  bool is_tracking_ = false;
  std::deque<Open> open_;
};

}  // namespace chainring::sim

// What a process answers at its HTTP port (docs/metrics.md). No path changes anything.
//
// The status is the leading coordinator's, and is fetched only while somebody asks for it. Pure.
// Thread-safety: none; one owner.
#pragma once

#include <array>
#include <optional>

#include "base/world/process.h"
#include "io/http_server.h"
#include "protocol/wire/status_messages.h"

namespace chainring::server {

// What the pages need from the role that they show. The functions mean the same as those of a Process.
class PageSource {
 public:
  virtual ~PageSource() = default;

  virtual void metrics(Now now, MetricsWriter& out) const = 0;
  [[nodiscard]] virtual Status health(Now now) const = 0;
  [[nodiscard]] virtual Status readiness(Now now) const = 0;
  virtual void ask_status(StatusKind kind) = 0;
};

class Pages {
 public:
  // After so long without an answer, the status says that no coordinator leads.
  static constexpr Micros kLeaderPatience = 700 * kMicrosPerMilli;

  Pages(std::string role, std::string name) : role_(std::move(role)), name_(std::move(name)) {}

  // nullopt: the leader has to answer first. Call it again after each turn of the process.
  [[nodiscard]] std::optional<io::HttpResponse> get(std::string_view target, const PageSource& source, Now now);
  // In each turn of the process, which has one by next_tick().
  void ask_leader(PageSource& source, Micros now);
  [[nodiscard]] Micros next_tick() const { return next_tick_; }
  // The payload of a frame `status`.
  void on_status(std::string_view payload, Micros now);

 private:
  struct Fetch {
    protocol::CachedStatus answer;
    bool wanted = false;
    Micros give_up_at = kNever;  // while it is asked for
  };

  [[nodiscard]] std::optional<io::HttpResponse> status(StatusKind kind, const PageSource& source, Now now);

  const std::string role_;
  const std::string name_;
  std::array<Fetch, kStatusKinds> fetches_;
  Micros next_tick_ = kNever;
};

}  // namespace chainring::server

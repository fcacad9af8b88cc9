// INFO, HOTKEYS and their like: asks every node for its figures, so that a router describes the cluster.
// Figures that do not come within kInfoWaitMax are left out, because clients use INFO to find out whether a server is
// there at all.
//
// Thread-safety: none.
#pragma once

#include <functional>

#include "protocol/resp.h"
#include "router/operation/merge.h"
#include "router/operation/operation.h"

namespace chainring::router {

inline constexpr Micros kInfoWaitMax = 300 * kMicrosPerMilli;

class NodeInfo final : public Operation {
 public:
  // Returns the reply, as RESP, with these figures.
  using Render = std::function<std::string(const NodeFigures&)>;
  // Asks the nodes for these sections of INFO, as far as they have figures for them. An empty list means the default.
  NodeInfo(Services& services, const session::ClientRequest& request, Micros deadline,
           std::vector<std::string> sections, Render render)
      : Operation(services, request, deadline), sections_(std::move(sections)), render_(std::move(render)) {}
  // Passes the request itself on to the nodes.
  NodeInfo(Services& services, const session::ClientRequest& request, Micros deadline, Render render)
      : Operation(services, request, deadline),
        passed_on_(protocol::request_bytes(request.args)),
        render_(std::move(render)) {}

  void start(Micros now) override;

 private:
  void call_answered(SlotsCall& call, const protocol::SlotsReply& reply, std::string_view body, Micros now) override;
  void call_lost(SlotsCall&, Micros) override { end_call(); }
  void time_passed(Micros) override { finish(); }
  [[nodiscard]] Micros next_attempt() const override { return give_up_at_; }

  [[nodiscard]] bool wants(std::string_view section) const;
  void end_call() {
    if (--missing_ == 0) finish();
  }
  void note_counters(MemberId member, std::string_view stats, Micros now);
  void finish();

  const std::vector<std::string> sections_;
  const std::string passed_on_;
  const Render render_;
  NodeFigures figures_;
  struct Asked {
    std::string_view section;
    std::string host;
    MemberId member;
  };
  std::vector<Asked> asked_;  // a call's tag is its index here
  size_t missing_ = 0;
  Micros give_up_at_ = 0;
};

}  // namespace chainring::router

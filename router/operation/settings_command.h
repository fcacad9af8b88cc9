// CONFIG SET, CONFIG RESETSTAT, CLIENT PAUSE and CLIENT UNPAUSE. The coordinators' leader has all processes do them,
// and answers when all have [shared-settings]. None of the client's other requests is under way with one.
//
// Thread-safety: none.
#pragma once

#include "protocol/resp.h"
#include "router/operation/operation.h"

namespace chainring::router {

class SettingsCommand final : public Operation {
 public:
  // REQUIRES: request.command->has(protocol::kSetsForAll).
  SettingsCommand(Services& services, const session::ClientRequest& request, Micros deadline)
      : Operation(services, request, deadline, Reach::alone),
        split_(session::split_setting(services.clients, request.args)) {}

  // Whether it concerns this router alone. Then it waits for nothing.
  [[nodiscard]] bool stays_here() const { return split_.told.empty(); }

  void start(Micros now) override {
    if (split_.told.empty()) return answer(run(split_.own));
    submit_leg(0, kRingPlace, Leg::write, protocol::request_bytes(views(split_.told)), now);
  }

 private:
  void leg_ended(uint32_t, Ending, std::string_view reply, Micros) override {
    const bool agreed = !reply.starts_with('-');
    answer(agreed && !split_.own.empty() ? run(split_.own) : std::string(reply));
  }
  [[nodiscard]] std::string run(const std::vector<std::string>& args) {
    return services_.clients.run(ticket_.client, views(args), resp_);
  }
  static std::vector<std::string_view> views(const std::vector<std::string>& args) {
    return {args.begin(), args.end()};
  }

  const session::SettingForAll split_;
};

}  // namespace chainring::router

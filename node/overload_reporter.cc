#include "node/overload_reporter.h"

#include "base/text.h"
#include "session/diagnostics/slow_log.h"

namespace chainring::node {

[[gnu::noinline]] void OverloadReporter::report() {
  state_ = watch_.state();
  if (state_.seconds == 0) return;
  const protocol::HotSlot hottest = store_.statistics.hottest();
  Destination running;
  for (const auto& [slot, to] : store_.executions.suspended()) {
    if (slot == hottest.slot) running = to;
  }
  // A load or a move of keys takes all the time that it can get, and no client is to blame for that.
  if (disk_copies_.is_loading() || store_.chains().learner().on_disk().any() || move_walk_.is_at_work()) return;
  router_requests_.tell_overload(running);
  if (!watch_.is_log_due()) return;

  const session::SlowLog& slow_log = sessions_.slow_log();
  std::string client = slow_log.heaviest_client({});
  if (client.empty() && running.ticket.client != 0)
    client = concat(slow_log.client_text(running.ticket.client), " is running a long command");
  if (client.empty()) {
    client = "the logs of the routers name their clients";
    if (const session::ClientId direct = watch_.most_active_client(); direct != 0 && running.link == kNoConn)
      append_text(client, ", and ", slow_log.client_text(direct), " is the most active direct one");
  }
  const bool is_home = view_.table.placement().has_home() && hottest.slot == protocol::kHomeSlot;
  const bool names_slot = hottest.busy_us >= kMicrosPerSecond / 100 && !is_home;
  watch_.log(names_slot ? concat(hottest.text(), "; ", client) : client);
}

}  // namespace chainring::node

#include "transfer/standby/demote.h"

#include <algorithm>

#include "base/quantity.h"
#include "base/text.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "io/real_clock.h"
#include "transfer/import_requests.h"
#include "transfer/router_client.h"
#include "transfer/stream/handover.h"

namespace chainring::transfer {
namespace {

using FollowerList = std::vector<client::StatusReport::Follower>;

constexpr Micros kAskForFollowersEvery = 50 * kMicrosPerMilli;
constexpr Micros kReportWaitingEvery = 3 * kMicrosPerSecond;  // a follower needs up to two seconds

struct DemoteCommand : client::ClusterOptions {
  int timeout = 60;  // seconds
};

Result<FollowerList> followers_of(client::RedisClient& router) {
  const Result<client::StatusReport> status = client::status_at(router);
  if (!status) return status.status();
  return status->followers.value_or(FollowerList());
}

// A follower whose link breaks leaves the list, and may come back under another address. So they are counted.
Result<FollowerList> await_followers(client::RedisClient& router, size_t count, uint64_t end, Micros patience) {
  console::Interrupts interrupts;
  Micros report_at = io::read_mono() + kReportWaitingEvery;
  for (const Micros until = io::read_mono() + patience;;) {
    Result<FollowerList> followers = followers_of(router);
    if (!followers && followers.status().code() != ErrorCode::unavailable) return followers;
    std::string why(followers.status().message());
    if (followers) {
      count = std::max(count, followers->size());
      for (const auto& one : *followers) {
        if (one.cut < end) append_listed(why, "the follower ", one.address, " lacks some writes");
      }
      if (followers->size() < count)
        append_listed(why, quantity_text(count - followers->size(), "follower has", "followers have"), " gone away");
      if (why.empty()) return followers;
    }
    if (io::read_mono() >= report_at) {
      console::print_now(concat("waiting: ", why, '\n'));
      report_at += kReportWaitingEvery;
    }
    if (io::read_mono() >= until || !interrupts.wait(kAskForFollowersEvery)) return Status(ErrorCode::unavailable, why);
  }
}

void print_next_steps(const FollowerList& followers) {
  if (followers.empty()) console::print_now("no server follows this cluster; `chainring export` can save its keys\n");
  for (const auto& one : followers) {
    console::print_now(concat("the follower ", one.address, " has every write; ",
                              one.kind == "redis" ? "send it REPLICAOF NO ONE, and point the clients at it\n"
                                                  : "if it is a standby, run `chainring promote` there\n"));
  }
}

Status demote(const DemoteCommand& command) {
  Result<ImportTarget> cluster = ImportTarget::over(connect_to_router(command));
  const Result<std::string> before = cluster ? setting_at(cluster->router(), "standby-of") : cluster.status();
  if (!before) return before.status();
  if (names_source(*before))
    return {ErrorCode::invalid_argument, concat("this cluster is a standby of ", *before, " already")};
  const Result<FollowerList> known = followers_of(cluster->router());
  if (!known) return known.status();
  // The cluster has taken writes, so a note of its time as a standby is wrong.
  if (before->empty()) {
    if (Status deleted = cluster->run({"DEL", std::string(kStandbyNoteKey)}); !deleted.ok()) return deleted;
  }
  console::print_now("closing the cluster for writes and locks; to undo that, run `chainring promote` here\n");
  const Result<uint64_t> end = stop_writes(cluster->router());
  if (end.status().is(ErrorKind::other_refusal, ErrorKind::no_permission)) {
    const Result<std::string> after = setting_at(cluster->router(), "standby-of");
    if (after && after->empty()) return end.status();  // nothing was closed
  }
  const Result<FollowerList> followers =
      end ? await_followers(cluster->router(), known->size(), *end, command.timeout * kMicrosPerSecond) : end.status();
  if (followers) {
    print_next_steps(*followers);
    return {};
  }
  return {followers.status().code(),
          concat(followers.status().message(),
                 "\nthe cluster may REFUSE WRITES now; run this command again, or open it with `chainring promote`")};
}

int run_demote(const DemoteCommand& command) {
  const Status status = demote(command);
  return status.ok() ? console::kDone : console::fail_command("demote", status.message());
}

}  // namespace

console::CommandParser define_demote(console::CommandBuilder app) {
  app.description("Stop all writes, and wait until the servers that follow the cluster have them.");
  const auto command = std::make_shared<DemoteCommand>();
  client::add_cluster_options(app, *command);
  app.add_option("--timeout", command->timeout, "How long to wait for the followers. [60]")
      .type_name("SECONDS")
      .range(1, 86'400);
  app.footer(
      "The cluster keeps serving reads, and `chainring promote` opens it again. A switch to a standby does not need\n"
      "this command. See docs/operations/standby.md.");
  return console::parser_for(command, run_demote);
}

}  // namespace chainring::transfer

#include "cli/commands/top.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/commands/top_view.h"
#include "client/options.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/interrupt.h"
#include "console/phrases.h"
#include "console/print.h"
#include "coordinator/report/sharding.h"
#include "protocol/usage/usage_replies.h"
#include "transfer/router_client.h"

namespace chainring::cli {
namespace {

struct TopCommand : client::ClusterOptions {
  bool json = false;
  int count = 10;
  int seconds = 3;
};

// The nodes keep counting for some seconds after each request.
Result<protocol::TopReport> ask_top(const TopCommand& command, Result<client::RedisClient>& router) {
  if (!router) router = transfer::connect_to_router(command);
  if (!router) return router.status();
  protocol::TopReport keys, locks;
  for (const auto& [word, report] : {std::pair("KEYS", &keys), std::pair("LOCKS", &locks)}) {
    const Result<client::RedisReply> reply = router->command({"RING", "TOP", word});
    if (!reply) {
      router = reply.status();  // the next call connects again
      const bool lacks_right = reply.status().is(ErrorKind::no_permission);
      return Status(reply.status().code(), lacks_right ? concat(printable(reply.status().message()),
                                                                "; the user needs the rules +info, +ring|top and %R~*")
                                                       : client::explain_error(reply.status()));
    }
    std::optional<protocol::TopReport> decoded = protocol::decode_top(reply->text);
    if (!decoded) return Status(ErrorCode::corrupt, "the reply to RING TOP is malformed");
    *report = *std::move(decoded);
  }
  keys.locks = std::move(locks.locks);
  return keys;
}

// A suggested command has to reach the cluster that `top` shows. At a terminal it asks before it moves keys.
TopFormat top_format(const TopCommand& command, bool is_live) {
  std::string options;
  if (command.host) append_text(options, " --host ", console::shell_quoted(*command.host));
  if (command.port) append_text(options, " --port ", *command.port);
  if (command.directory_given) append_text(options, " --dir ", console::shell_quoted(command.directory));
  return {.count = static_cast<size_t>(command.count), .cluster_options = options, .moves_unasked = !is_live};
}

// A user who may not read the status is shown the rules, and nothing about the home.
void add_status(const Result<protocol::TopReport>& report, Result<client::RedisClient>& router, TopFormat& format) {
  format.remedy = TopRemedy::none;
  format.home.reset();
  if (!report || !router) return;
  const Result<client::RedisReply> reply = router->command({"RING", "STATUS", "JSON"});
  if (!reply && !reply.status().is(ErrorKind::no_permission)) router = reply.status();
  const Result<client::StatusReport> status = reply ? client::parse_status(reply->text) : reply.status();
  if (status) format.home = status->home;
  if (report->rules.empty() && report->awaited_keys.empty()) return;
  if (status && coordinator::can_do_without_sharding(*status)) {
    format.remedy = TopRemedy::no_sharding;
  } else if (!status || !coordinator::has_home(*status)) {
    format.remedy = TopRemedy::rules;
  }
}

void draw_top(const Result<protocol::TopReport>& report, TopFormat format) {
  if (winsize window{}; ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_row > 0 && window.ws_col > 0) {
    format.width = window.ws_col;
    format.height = window.ws_row;
  }
  console::print_now(
      concat(console::kHomeAndClear, report ? top_text(*report, format) : concat(report.status().message(), '\n')));
}

int run_top(const TopCommand& command) {
  const auto fail = [](const Status& why) { return console::fail_command("top", why.message()); };
  Result<client::RedisClient> router = Status(ErrorCode::unavailable, "not connected");
  Result<protocol::TopReport> report = ask_top(command, router);
  if (!report) return fail(report.status());
  const bool is_live = !command.json && ::isatty(STDOUT_FILENO) == 1;
  TopFormat format = top_format(command, is_live);
  console::Interrupts interrupts;
  if (is_live) {
    for (;; report = ask_top(command, router)) {
      add_status(report, router, format);
      draw_top(report, format);
      if (!interrupts.wait(kMicrosPerSecond)) return console::kDone;
    }
  }
  for (int left = command.seconds; left > 0; --left) {
    if (!interrupts.wait(kMicrosPerSecond)) return console::fail_command("top", "interrupted");
    report = ask_top(command, router);
  }
  if (!report) return fail(report.status());
  add_status(report, router, format);
  console::print_now(command.json ? top_json(*report, format) : top_text(*report, format));
  return console::kDone;
}

}  // namespace

console::CommandParser define_top(console::CommandBuilder app) {
  app.description("Show the hottest and largest keys, and what fills the memory.");
  const auto command = std::make_shared<TopCommand>();
  client::add_cluster_options(app, *command);
  app.add_flag("--json", command->json, "Print JSON once (see docs/status.md).");
  app.add_option("--count", command->count, "The most rows of each list. [10]")
      .type_name("N")
      .range(1, int{protocol::HotKeysOptions::kCountMax});
  app.add_option("--seconds", command->seconds,
                 "How long to measure before printing once. Requests count for ten seconds at most. [3]")
      .type_name("SECONDS")
      .range(1, 3600);
  app.footer(
      "In a terminal, it refreshes every second until Ctrl-C. Otherwise it prints once. All figures are estimates.\n"
      "The user needs the right to read all keys. See docs/operations/sizing.md.");
  return console::parser_for(command, run_top);
}

}  // namespace chainring::cli

#include "transfer/standby/promote.h"

#include <algorithm>
#include <set>

#include "base/quantity.h"
#include "base/text.h"
#include "client/ring_connection.h"
#include "console/command_error.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "io/entropy.h"
#include "io/real_clock.h"
#include "transfer/import_requests.h"
#include "transfer/router_client.h"
#include "transfer/source/server_url.h"
#include "transfer/standby/note.h"
#include "transfer/standby/sites.h"
#include "transfer/stream/handover.h"

namespace chainring::transfer {
namespace {

constexpr Micros kReadNoteEvery = 10 * kMicrosPerMilli;
// It covers the takeover by another follower. The source refuses writes for at most so long before a switch fails.
constexpr Micros kNoteWaitMax = 15 * kMicrosPerSecond;
// A standby that needs longer for the source's present cut is not ready for a short pause.
constexpr Micros kCaughtUpRoundMax = 2 * kMicrosPerSecond;
constexpr int kCatchUpRoundsMax = 20;
constexpr Micros kOwnCutWaitMax = 5 * kMicrosPerSecond;

struct PromoteCommand : SiteOptions {
  bool force = false;
  bool incomplete = false;
  std::string own_url;  // empty: the addresses of this cluster's routers
};

class Promotion {
 public:
  Promotion(const PromoteCommand& command, ImportTarget here) : command_(command), here_(std::move(here)) {}

  Status run() {
    const Result<std::string> url = setting_at(here_.router(), "standby-of");
    if (Status read = url ? look() : url.status(); !read.ok()) return read;
    if (url->empty() || (!names_source(*url) && note_ == StandbyNote())) {
      const Status opened = url->empty() ? tidy_up() : open();
      if (opened.ok()) console::print_now(concat("the cluster takes writes ", url->empty() ? "already\n" : "again\n"));
      return opened;
    }
    if (command_.force) return promote_by_force();
    if (names_source(*url)) return switch_sites(*url);
    return {
        ErrorCode::invalid_argument,
        "this standby follows nobody, so it may lack writes of its last source; set standby-of again, or add --force"};
  }

 private:
  // ---- this cluster

  Status look() {
    const Result<SiteState> site = read_site(here_.router());
    if (!site) return site.status();
    note_ = site->note;
    own_ = site->own;
    return {};
  }

  [[nodiscard]] bool is_exact() const { return note_.own == history_of(own_.id); }

  [[nodiscard]] std::string obstacle() const {
    if (note_.phase == StandbyNote::Phase::loading) return "the standby has loaded only a part of a full copy";
    if (note_.phase == StandbyNote::Phase::applying) return "the standby has applied only a part of a large segment";
    if (!is_exact()) return "the standby needs a full copy";
    return concat("the standby has the source's writes only up to ", utc_text(time_of_cut(note_.place.cut)));
  }

  // Waits until the follower has finished its file, and until `is_reached` holds.
  Status await(const std::function<bool()>& is_reached) {
    for (const Micros until = io::read_mono() + kNoteWaitMax;;) {
      Status read = look();
      if (read.ok() && !note_.is_unfinished() && is_reached()) return {};
      if (!read.ok() && (read.code() != ErrorCode::unavailable || io::read_mono() >= until)) return read;
      if (io::read_mono() >= until)
        return {ErrorCode::unavailable, concat(obstacle(), "; `chainring status` shows what its follower does")};
      if (!interrupts_.wait(kReadNoteEvery)) return {ErrorCode::unavailable, "interrupted"};
    }
  }

  Status set_phase(StandbyNote::Phase phase) {
    StandbyNote next = note_;
    next.phase = phase;
    next.file = phase == StandbyNote::Phase::promoting ? hex(io::read_entropy()) : "";
    const Status status = replace_note(here_.router(), note_, next);
    if (status.ok()) note_ = next;
    return status;
  }

  // From then on, no follower changes a key.
  Status stop_follower(const std::function<bool()>& is_reached) {
    for (;;) {
      Status status = await(is_reached);
      if (status.ok()) status = set_phase(StandbyNote::Phase::promoting);
      if (!note_has_changed(status)) return status;
    }
  }

  // The note goes last, because a repeated command needs it until the cluster is open.
  Status open() {
    const Status status = set_standby_of(here_.router(), "");
    opened_at_ = io::read_mono();
    return status.ok() ? tidy_up() : status;
  }

  Status tidy_up() {
    Status status = here_.run({"REPLCONF", "follower", "0"});
    if (status.ok()) status = here_.run({"DEL", std::string(kStandbyNoteKey)});
    const std::string lock = follower_lock_name(here_);
    return status.ok() && !lock.empty() ? here_.run({"DEL", lock}) : status;
  }

  // ---- without the source

  Status promote_by_force() {
    if (note_.place.id.empty() && !command_.incomplete) {
      const Result<uint64_t> keys = here_.key_count();
      if (!keys) return keys.status();
      if (*keys == 0) return {ErrorCode::not_found, "the standby has no copy yet; add --incomplete to open it empty"};
    }
    Status status = command_.incomplete ? Status() : stop_follower([] { return true; });
    if (!status.ok() && note_.is_unfinished())
      return {status.code(), concat(status.message(), "\nadd --incomplete to serve the keys that it has")};
    if (status.ok()) status = here_.raise_tokens(note_.token_bound);
    if (status.ok()) status = here_.run({"LOCK", "FLUSH"});
    if (status.ok()) status = open();
    if (status.ok()) print_loss();
    return status;
  }

  void print_loss() const {
    console::print_now("promoted; the cluster takes writes, and all locks are free\n");
    if (note_.place.cut != 0) {
      const Millis since = time_of_cut(note_.place.cut - 1);  // a cut may begin early
      console::print_now(
          concat("writes that the source has acknowledged since ", utc_text(since), " may be lost; that was ",
                 duration_text(std::max<Millis>(io::read_clocks().wall - since, 0) * kMicrosPerMilli), " ago\n"));
      if (note_.is_unfinished() || !is_exact())
        console::print_now(concat("earlier writes may be lost too, because ", obstacle(), '\n'));
    }
    console::print_now(
        "keep all clients away from the old site; when it is back, set its standby-of to this cluster, and run "
        "`chainring standby accept` there\n");
  }

  // ---- a planned switch [switch-loses-nothing]

  Status reach_source(const std::string& url) {
    const Result<std::vector<client::RedisEndpoint>> routers = source_routers(command_, here_.router(), url);
    if (!routers) return routers.status();
    Status status;
    for (const client::RedisEndpoint& router : *routers) {
      Result<ImportTarget> old = as_follower(connect_to_source(router));
      if (!old) status = at_source(router, old.status());
      if (!old) continue;
      old_ = *std::move(old);
      old_router_ = router;
      return {};
    }
    return {status.code(), concat(status.message(), "\nif that site is gone, add --force")};
  }

  Status switch_sites(const std::string& url) {
    if (Status reached = reach_source(url); !reached.ok()) return reached;
    const Result<std::string> before = setting_at(old_->router(), "standby-of");
    if (!before) return at_source(old_router_, before.status());
    if (names_source(*before)) return finish_interrupted(*before);
    if (Status prepared = prepare(url); !prepared.ok())
      return {prepared.code(), concat(prepared.message(), "\nthe source was not closed")};
    console::print_now("closing the source for writes; if this command is interrupted, run it again\n");
    const Micros closed_at = io::read_mono();
    const Result<uint64_t> locks = take_over();
    if (!locks) return roll_back(locks.status(), before->empty());
    Status status = turn_source_round();
    const bool is_source_full = status.is(ErrorKind::out_of_memory);  // it stays closed, and follows nobody
    if (status.ok() || is_source_full) status = open();
    if (!status.ok())
      return {status.code(), concat(status.message(), "\nboth sites may REFUSE WRITES; run this command again")};
    static_cast<void>(old_->run({"LOCK", "FLUSH"}));  // its next promotion would delete them too
    console::print_now(concat("promoted with every write and ", quantity_text(*locks, "lock"), " after a pause of ",
                              (opened_at_ - closed_at) / kMicrosPerMilli,
                              " ms; point the clients at this cluster now\n"));
    console::print_now(
        is_source_full ? concat("the old site refuses writes, but has no memory for following; raise its maxmemory, "
                                "set its standby-of to ",
                                own_url_, ", and run `chainring standby accept` there\n")
                       : concat("the old site is a standby of ", own_url_, '\n'));
    return {};
  }

  // The old site follows only after everything else is done.
  Status finish_interrupted(const std::string& followed) {
    const Result<StandbyNote> old_note = read_note(old_->router());
    if (!old_note) return at_source(old_router_, old_note.status());
    if (note_.phase != StandbyNote::Phase::promoting || history_of(old_note->place.id) != history_of(own_.id))
      return {ErrorCode::invalid_argument,
              concat("the source is itself a standby of ", followed, "; promote it first")};
    const Status opened = open();
    if (opened.ok()) console::print_now("promoted with every write; point the clients at this cluster now\n");
    return opened;
  }

  // Does all that need not happen during the pause.
  Status prepare(const std::string& url) {
    const Result<CutPlace> source = stream_place(old_->router());
    if (!source) return at_source(old_router_, source.status());
    if (note_ != StandbyNote() && history_of(source->id) != history_of(note_.place.id)) {
      return {ErrorCode::invalid_argument,
              "the standby has other data than the source; add --force to serve the keys of the standby"};
    }
    Status status = note_.phase == StandbyNote::Phase::promoting ? set_phase(StandbyNote::Phase::whole) : Status();
    if (status.ok()) status = choose_own_url(url);
    if (status.ok() && names_source(own_url_)) status = keep_backlog();
    if (status.ok()) status = add_lock_patterns(*old_, here_);
    return status.ok() ? catch_up() : status;
  }

  Status choose_own_url(const std::string& url) {
    own_url_ = command_.own_url;
    if (!own_url_.empty()) return {};
    const Result<client::StatusReport> status = client::status_at(here_.router());
    if (!status) return status.status();
    std::set<std::string> addresses;
    for (const auto& router : status->routers)
      addresses.insert(address_text(client::RedisEndpoint().at(router.host, router.port)));
    own_url_ = concat(url.substr(0, url.find(':')), "://", join_with(",", addresses));
    return parse_cluster_url(own_url_, {}).status();
  }

  // A node has all records of a cut only if its backlog was on when that began.
  Status keep_backlog() {
    const Result<std::string> own = setting_at(here_.router(), "stream-backlog");
    if (!own || *own != "0") return own.status();
    const Result<std::string> bytes = setting_at(old_->router(), "stream-backlog");
    if (!bytes) return at_source(old_router_, bytes.status());
    Status status = here_.run({"CONFIG", "SET", "stream-backlog", *bytes});
    if (status.ok()) status = await([this] { return own_.cut != 0; });
    const uint64_t first = own_.cut;
    return status.ok() ? await([&] { return own_.cut > first + 1; }) : status;
  }

  [[nodiscard]] bool has_reached(const CutPlace& place) const {
    return is_exact() && note_.place.id == place.id && note_.place.cut >= place.cut;
  }

  Status catch_up() {
    for (int round = 0; round < kCatchUpRoundsMax; ++round) {
      const Micros begun = io::read_mono();
      const Result<CutPlace> source = stream_place(old_->router());
      if (!source) return at_source(old_router_, source.status());
      source_id_ = source->id;
      if (Status reached = await([&] { return has_reached(*source); }); !reached.ok()) return reached;
      if (io::read_mono() - begun <= kCaughtUpRoundMax) return {};
    }
    return {ErrorCode::unavailable, "the standby does not catch up with the writes of the source"};
  }

  // Returns the number of locks.
  Result<uint64_t> take_over() {
    const Result<uint64_t> end = stop_writes(old_->router());
    if (!end) return at_source(old_router_, end.status());
    Status status = stop_follower([&] { return has_reached({source_id_, *end}); });
    if (status.ok()) status = here_.raise_tokens(note_.token_bound);
    if (status.ok()) status = here_.run({"LOCK", "FLUSH"});
    Result<uint64_t> locks = status.ok() ? copy_locks(*old_, here_) : status;
    if (!locks) return locks;
    if (names_source(own_url_)) first_own_cut_ = find_first_own_cut();
    const Result<std::string> flag = setting_at(old_->router(), "standby-of");
    if (!flag) return at_source(old_router_, flag.status());
    if (*flag != kNobody) return Status(ErrorCode::unavailable, "the source was opened during the switch");
    if (!interrupts_.wait(0)) return Status(ErrorCode::unavailable, "interrupted");
    return locks;
  }

  // The old site has all that this cluster has written up to the note, and needs every later write. So it continues
  // behind the segment that has the note [old-site-follows].
  Result<uint64_t> find_first_own_cut() {
    const Micros until = io::read_mono() + kOwnCutWaitMax;
    const Status late(ErrorCode::unavailable, "this cluster's stream is late");
    const auto goes_on = [&] { return io::read_mono() < until ? Status() : late; };
    Result<StreamLink> link = StreamLink::over(connect_to_router(command_));
    if (Status begun = link ? link->begin(own_, goes_on) : link.status(); !begun.ok()) return begun;
    if (link->needs_snapshot()) return Status(ErrorCode::not_found, "this cluster's stream cannot begin there");
    while (goes_on().ok()) {
      const Result<std::optional<Segment>> segment = link->next(StreamLink::kPollEvery);
      if (!segment) return segment.status();
      if (*segment && (*segment)->standby_note == note_.text()) return (*segment)->next;
    }
    return late;
  }

  Status turn_source_round() {
    const Result<SiteState> before = read_site(old_->router());
    if (!before) return at_source(old_router_, before.status());
    StandbyNote next;
    next.place = {own_.id, first_own_cut_ ? *first_own_cut_ : own_.cut};
    if (first_own_cut_) next.own = history_of(before->own.id);
    const Result<client::RedisReply> bound = here_.router().command({"RING", "TOKENS"});
    if (!bound) return bound.status();
    next.token_bound = static_cast<uint64_t>(bound->integer);
    Status status = replace_note(old_->router(), before->note, next);
    if (status.is(ErrorKind::out_of_memory)) return status;
    if (status.ok()) status = set_standby_of(old_->router(), own_url_);
    if (!status.ok()) return at_source(old_router_, status);
    if (!first_own_cut_)
      console::print_now(concat("the old site will take a full copy: ", first_own_cut_.status().message(), '\n'));
    return {};
  }

  // The connections may be broken, so it makes new ones.
  Status roll_back(const Status& failure, bool was_open) {
    Result<client::RedisClient> old = connect_to_source(old_router_);
    const bool is_open = was_open && old && set_standby_of(*old, "").ok();
    if (Result<ImportTarget> here = as_follower(connect_to_router(command_))) {
      here_ = *std::move(here);
      // Otherwise the follower does this by itself, a little later.
      if (look().ok() && note_.phase == StandbyNote::Phase::promoting)
        static_cast<void>(set_phase(StandbyNote::Phase::whole));
    }
    return {failure.code(),
            concat("the switch failed: ", console::without_error_code(failure.message()),
                   is_open ? "\nthe source takes writes again"
                           : "\nthe source may REFUSE WRITES; run this command again, or `chainring promote` there")};
  }

  const PromoteCommand& command_;
  console::Interrupts interrupts_;
  ImportTarget here_;
  StandbyNote note_;  // both as of the last look(), or of this command's own change of the note
  CutPlace own_;
  Micros opened_at_ = 0;

  std::optional<ImportTarget> old_;
  client::RedisEndpoint old_router_;
  std::string source_id_;
  std::string own_url_;  // for the setting standby-of of the old site
  Result<uint64_t> first_own_cut_{ErrorCode::not_found, "it follows nobody for now"};
};

int run_promote(const PromoteCommand& command) {
  Result<ImportTarget> here = as_follower(connect_to_router(command));
  const Status status = here ? Promotion(command, *std::move(here)).run() : here.status();
  return status.ok() ? console::kDone : console::fail_command("promote", status.message());
}

Result<console::Invocation> promote_invocation(PromoteCommand& given) {
  if (given.own_url.empty() || given.own_url == kNobody) return console::Invocation(given, run_promote);
  const Status valid = parse_cluster_url(given.own_url, {}).status();
  if (!valid.ok()) return console::wrong_usage("promote", concat("--as: ", valid.message()));
  return console::Invocation(given, run_promote);
}

}  // namespace

console::CommandParser define_promote(console::CommandBuilder app) {
  app.description("Let a standby take the writes, and make its source the standby.");
  const auto command = std::make_shared<PromoteCommand>();
  console::OptionBuilder force = app.add_flag(
      "--force", command->force, "Do without the source. Its last writes are lost, and all locks are free.");
  app.add_flag("--incomplete", command->incomplete,
               "With --force: go on even if the standby has only a part of a full copy or of a segment.")
      .needs(force);
  app.add_option("--as", command->own_url,
                 "The URL under which the old site follows this cluster, or nobody. [the addresses of its routers]")
      .type_name("URL")
      .excludes(force);
  add_site_options(app, *command);
  app.footer(
      "Run it at the standby. Without --force, it loses no write and takes the locks along. It logs in at the source\n"
      "with $CHAINRING_FROM_USER and $CHAINRING_FROM_PASSWORD, or else as it does here. At a demoted cluster, it "
      "undoes\n"
      "`chainring demote`. See docs/operations/standby.md.");
  return console::parser_for(command, promote_invocation);
}

}  // namespace chainring::transfer

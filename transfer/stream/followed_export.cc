#include "transfer/stream/followed_export.h"

#include <algorithm>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "console/command_error.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "io/real_clock.h"
#include "transfer/input/followed_folder.h"
#include "transfer/router_client.h"
#include "transfer/stream/change_files.h"

namespace chainring::transfer {
namespace {

constexpr Micros kFollowAgainAfter = 250 * kMicrosPerMilli;
constexpr Micros kNextBaseAttemptAfter = 30 * kMicrosPerSecond;
constexpr Micros kOverlapWaitMax = 5 * kMicrosPerSecond;
constexpr Micros kRemoveOldEvery = kMicrosPerSecond;
constexpr int kSegmentsPerSyncMax = 64;

class FollowedExport {
 public:
  FollowedExport(const ExportCommand& command, ChangeFiles files) : command_(command), files_(std::move(files)) {}

  Status run() {
    for (std::string shown; disk_fault_.ok() && interrupts_.wait(shown.empty() ? 0 : kFollowAgainAfter);) {
      const Status ended = follow();
      if (!disk_fault_.ok() || !interrupts_.wait(0)) break;
      if (!has_followed_ && ended.code() == ErrorCode::invalid_argument) return ended;
      prefers_spare_ = ended.is(ErrorKind::no_answer);
      const bool had_link = std::exchange(link_, std::nullopt).has_value();
      if (std::exchange(shown, std::string(ended.message())) != ended.message() || had_link)
        console::print_error("export", concat(ended.message(), "; trying again"));
    }
    return disk_fault_;
  }

 private:
  Status on_disk(Status status) {
    if (disk_fault_.ok()) disk_fault_ = status;
    return status;
  }

  // The present link goes on meanwhile, so that the periods overlap.
  Status goes_on() {
    if (!interrupts_.wait(0)) return {ErrorCode::unavailable, "interrupted"};
    if (link_ && !copy_segments(0).ok()) link_.reset();
    return disk_fault_;
  }

  Result<StreamLink> open_link(const CutPlace& from) {
    Result<client::RedisClient> router = connect_to_router(command_);
    if ((!router || prefers_spare_) && spares_) {
      if (Result<client::RedisClient> spare = spares_->connect()) router = std::move(spare);
    } else if (router) {
      spares_.emplace(command_);
    }
    Result<StreamLink> link = StreamLink::over(std::move(router));
    if (Status begun = link ? link->begin(from, [this] { return goes_on(); }) : Status(); !begun.ok()) return begun;
    return link;
  }

  // Returns why the link has ended.
  Status follow() {
    Result<StreamLink> link = open_link(files_.place().cut == 0 ? CutPlace() : files_.place());
    if (!link) return link.status();
    if (link->needs_snapshot()) {
      if (Status stored = begin_period(*std::move(link)); !stored.ok()) return stored;
    } else {
      console::print_now(concat("continuing from ", utc_text(time_of_cut(files_.place().cut)), '\n'));
      link_ = *std::move(link);
    }
    for (has_followed_ = true; interrupts_.wait(0);) {
      Status status = copy_segments(StreamLink::kPollEvery);
      if (status.ok()) status = keep_retention();
      if (!status.ok()) return status;
    }
    return {ErrorCode::unavailable, "interrupted"};
  }

  Status copy_segments(Millis wait) {
    Status status;
    const uint64_t before = files_.place().cut;
    for (int count = 0; count < kSegmentsPerSyncMax && status.ok(); ++count) {
      Result<std::optional<Segment>> segment = link_->next(count == 0 ? wait : 0);
      status = segment.status();
      if (!segment || !*segment) break;
      status = store(**segment);
    }
    if (!disk_fault_.ok() || !on_disk(files_.sync()).ok()) return disk_fault_;
    for (const std::string& line : std::exchange(unprinted_, {})) console::print_now(line);
    if (status.ok() && files_.place().cut != before) link_->acknowledge(files_.place().cut);
    return status;
  }

  Status store(Segment& segment) {
    if (segment.functions == functions_) segment.functions.reset();  // each new link sends them again
    if (segment.functions) functions_ = segment.functions;
    if (segment.next > printed_cut_) {
      const Millis time = ChangeFiles::time_of(segment);
      for (const std::string& flush : segment.flushes) {
        unprinted_.push_back(concat(utc_text(time), ": ", flush, "; import with --until ", time / kMillisPerSecond,
                                    " restores the keys from before it\n"));
      }
      printed_cut_ = segment.next;
    }
    return on_disk(files_.append(segment));
  }

  Status keep_retention() {
    const Micros now = io::read_mono();
    if (now < remove_at_) return {};
    remove_at_ = now + kRemoveOldEvery;
    const Millis time = link_->source_time();
    if (!on_disk(files_.remove_before(time - command_.retention)).ok()) return disk_fault_;
    if (now < base_at_ || (!files_.has_low_tokens() && time < files_.began() + command_.retention / 2)) return {};
    Result<StreamLink> link = open_link({});
    Status stored = link ? begin_period(*std::move(link)) : link.status();
    if (stored.ok() || !link_ || !disk_fault_.ok() || !interrupts_.wait(0)) return stored;
    console::print_error("export", concat("warning: the next base is put off: ", stored.message()));
    base_at_ = io::read_mono() + kNextBaseAttemptAfter;
    return {};
  }

  Status begin_period(StreamLink link) {
    const Millis made_at = link.source_time();
    if (!on_disk(files_.begin_base()).ok()) return disk_fault_;
    Status received = link.receive_snapshot([this](std::string_view bytes) {
      return on_disk(files_.append_to_base(bytes)).ok() ? goes_on() : disk_fault_;
    });
    if (!received.ok()) {
      static_cast<void>(on_disk(files_.drop_base()));
      return received;
    }
    const Micros until = io::read_mono() + kOverlapWaitMax;
    while (link_ && files_.place().cut < link.place().cut && io::read_mono() < until) {
      if (!copy_segments(StreamLink::kPollEvery).ok()) link_.reset();
    }
    const CutPlace end = files_.place();
    const Millis earlier = end.id.empty() ? 0 : files_.began();
    if (!disk_fault_.ok() || !on_disk(files_.finish_base(link.place(), made_at)).ok()) return disk_fault_;
    confirm_backup(command_, spares_ ? &*spares_ : nullptr);
    console::print_now(concat("stored a base of ", utc_text(files_.began()), "; following the changes\n"));
    if (!end.id.empty()) warn_of_gap(end, earlier);
    link_ = std::move(link);
    link_->acknowledge(files_.place().cut);
    functions_.reset();
    base_at_ = 0;
    return {};
  }

  void warn_of_gap(const CutPlace& end, Millis earlier) const {
    const Millis began = files_.began();
    if (history_of(end.id) != history_of(files_.place().id)) {
      console::print_error(
          "export", concat("warning: the cluster has lost keys, or is another cluster; import with --until ",
                           began / kMillisPerSecond, " restores what it had before. For that, ", base_name(earlier),
                           " and ", changes_name(earlier), " stay until you delete them"));
    } else if (end.cut != 0 && end.cut < files_.place().cut) {
      console::print_error("export",
                           concat("warning: the cluster could not continue the stream, so no moment between ",
                                  utc_text(time_of_cut(end.cut)), " and ", utc_text(began), " can be restored"));
    }
  }

  const ExportCommand& command_;
  ChangeFiles files_;
  console::Interrupts interrupts_;
  std::optional<SpareRouters> spares_;
  std::optional<StreamLink> link_;  // that continues the newest period
  Status disk_fault_;               // it ends the command
  bool has_followed_ = false;
  bool prefers_spare_ = false;            // the router that the options name may be cut off
  std::optional<std::string> functions_;  // that the newest period has
  uint64_t printed_cut_ = 0;              // the flushes below it were printed; two periods may have the same segment
  std::vector<std::string> unprinted_;    // lines that wait until their segments are synced
  Micros remove_at_ = 0, base_at_ = 0;
};

}  // namespace

Status follow_into_folder(const ExportCommand& command) {
  Result<ChangeFiles> files = ChangeFiles::open(command.file);
  if (!files) return files.status();
  console::print_now(concat("keeping every second of the last ", duration_text(command.retention * kMicrosPerMilli),
                            " in ", command.file, '\n'));
  return FollowedExport(command, *std::move(files)).run();
}

}  // namespace chainring::transfer

#include "session/quarantine/quarantine.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "protocol/wire/frame.h"

namespace chainring::session {
namespace {

constexpr size_t kProcessNameBytesMax = 256;

// Operators and clients are shown these texts.
bool is_well_formed(const protocol::CrashReport& report) {
  return protocol::find_command(report.command) != nullptr && report.process.size() <= kProcessNameBytesMax &&
         !has_control_characters(report.process) && report.left_ms > 0 && !report.lifted;
}

}  // namespace

Quarantine::Entry Quarantine::entry_of(protocol::CrashReport report, bool confirmed) const {
  const Micros until = now_ + std::clamp<Millis>(report.left_ms, 0, protocol::kQuarantineMs) * kMicrosPerMilli;
  return {std::move(report), until, confirmed};
}

bool Quarantine::knows(uint64_t id) const {
  return std::ranges::any_of(entries_, [id](const Entry& entry) { return entry.report.id == id; });
}

void Quarantine::expire() {
  if (std::erase_if(entries_, [this](const Entry& entry) { return entry.until <= now_; }) > 0) ++version_;
}

bool Quarantine::add(std::string_view payload) {
  std::optional<protocol::CrashReport> report = decode<protocol::CrashReport>(payload);
  if (!report || !is_well_formed(*report) || knows(report->id)) return false;
  const auto oldest = std::ranges::find(entries_, false, &Entry::confirmed);
  if (static_cast<size_t>(entries_.end() - oldest) == protocol::kCrashReportsMax) entries_.erase(oldest);
  entries_.push_back(entry_of(*std::move(report), false));
  ++version_;
  return true;
}

bool Quarantine::follow(std::span<const protocol::CrashReport> reports) {
  if (reports.empty() && entries_.empty()) return false;
  reports = reports.last(std::min(reports.size(), protocol::kCrashReportsMax));
  const bool is_news = std::ranges::any_of(reports, [&](const auto& one) { return !one.lifted && !knows(one.id); });
  std::vector<Entry> before = std::exchange(entries_, {});
  for (const protocol::CrashReport& report : reports) entries_.push_back(entry_of(report, true));
  for (Entry& entry : before) {
    if (!entry.confirmed && !knows(entry.report.id)) entries_.push_back(std::move(entry));
  }
  ++version_;
  return is_news;
}

std::vector<protocol::CrashReport> Quarantine::unconfirmed() const {
  std::vector<protocol::CrashReport> reports;
  for (const Entry& entry : entries_) {
    if (!entry.confirmed) reports.emplace_back(entry.report).left_ms = (entry.until - now_) / kMicrosPerMilli;
  }
  return reports;
}

const Quarantine::Entry* Quarantine::find(const RequestDigest& digest) const {
  const auto newest = std::find_if(entries_.rbegin(), entries_.rend(), [&](const Entry& entry) {
    return entry.report.digest == digest.hash && entry.report.command == digest.command && !entry.report.lifted;
  });
  return newest == entries_.rend() ? nullptr : &*newest;
}

[[gnu::noinline]] const Quarantine::Entry* Quarantine::hash_and_find(const RawRequest& request) const {
  return has_command(request.command()) ? find(request.digest()) : nullptr;
}

bool Quarantine::has_command(std::string_view command) const {
  return std::ranges::any_of(
      entries_, [command](const Entry& entry) { return entry.report.command == command && !entry.report.lifted; });
}

std::string Quarantine::refusal(const Entry& entry) const {
  const Micros seconds = (entry.until - now_ + kMicrosPerSecond - 1) / kMicrosPerSecond;
  return concat("QUARANTINED an identical request crashed ", entry.report.process, ", so this one was not executed (",
                describe_request(entry.report), "). It is refused for another ", seconds,
                " s, or until an operator sends RING LIFT ", digest_text(entry.report.digest));
}

std::string Quarantine::unknown_outcome(const Entry& entry) {
  return concat("TIMEOUT the outcome of this command is unknown: it or an identical request crashed ",
                entry.report.process, ", so it is not retried (", describe_request(entry.report), ")");
}

std::string describe_request(const protocol::CrashReport& report) {
  return concat("command ", report.command, ", digest ", digest_text(report.digest));
}

CrashFrame::CrashFrame(uint64_t id, std::string_view process) {
  std::string start;
  protocol::append_frame(start, {protocol::FrameType::crashed},
                         [&](std::string& body) { ByteWriter{body}(id, process.substr(0, kProcessNameBytesMax)); });
  command_at_ = start.copy(frame_.data(), frame_.size());
}

// Writes the remaining fields of protocol::CrashReport as ByteWriter would.
std::string_view CrashFrame::build(const RequestDigest& request) {
  size_t size = command_at_;
  const auto put_number = [&](uint64_t number, size_t bytes) {
    for (size_t i = 0; i < bytes; ++i) frame_[size++] = static_cast<char>(number >> (8 * i));
  };
  constexpr size_t kOneByteLengthMax = 127;
  const std::string_view command = request.command.substr(0, kOneByteLengthMax);
  put_number(command.size(), 1);
  size += command.copy(&frame_[size], command.size());
  put_number(request.hash, sizeof(uint64_t));
  put_number(protocol::kQuarantineMs, sizeof(Millis));
  put_number(0, sizeof(bool));
  const size_t frame_size = std::exchange(size, 0);
  put_number(frame_size - protocol::kFrameHeaderBytes, sizeof(uint32_t));
  return {frame_.data(), frame_size};
}

}  // namespace chainring::session

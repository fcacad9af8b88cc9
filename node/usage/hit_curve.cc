#include "node/usage/hit_curve.h"

#include <algorithm>
#include <cmath>

#include "engine/value.h"

namespace chainring::node {
namespace {

using UseKind = protocol::FollowedUse::Kind;

constexpr Millis kUsesWaitFor = 100;
constexpr size_t kWaitingUsesMax = 1024;
constexpr Millis kMemberClocksDifferBy = 5;
constexpr double kCurveHalfLifeMs = 15 * 60 * 1000;
constexpr size_t kTodaysSize = std::ranges::find(protocol::kCurveSizes, 100U) - protocol::kCurveSizes.begin();

}  // namespace

void HitCurve::fit(uint32_t followed_below, Memory memory, const engine::EvictionSettings& settings) {
  if (followed_below / 4 >= fitted_below_) {
    models_ = {};
    counts_ = {};
    followed_below_ = fitted_below_ = followed_below;
  } else if (followed_below < fitted_below_ - fitted_below_ / 8) {
    fitted_below_ = followed_below;
    lower_threshold(std::min(followed_below_, followed_below));
  }
  memory_ = memory;
  settings_ = settings;
  limit_models();
}

void HitCurve::limit_models() {
  for (size_t i = 0; i < models_.size(); ++i) {
    const double bytes = (memory_.for_keys + memory_.fixed) * protocol::kCurveSizes[i] / 100 - memory_.fixed;
    models_[i].set_limit(static_cast<uint64_t>(std::clamp(bytes * followed_share(), 0.0, 1e18)), settings_);
  }
}

void HitCurve::lower_threshold(uint32_t followed_below) {
  followed_below_ = followed_below;
  for (MiniatureCache& model : models_)
    model.erase_if([this](const MiniatureCache::Key& key) { return !follows(key.id); });
  limit_models();
}

size_t HitCurve::modelled_keys() const {
  size_t keys = 0;
  for (const MiniatureCache& model : models_) keys += model.size();
  return keys;
}

void HitCurve::add(const protocol::FollowedUse& use) {
  if (!follows(use.hash)) return;
  waiting_.push_back(use);
  apply_until(use.at - kUsesWaitFor);
}

// A client stores a key right after its miss, so the head hears of the write first. The clocks cannot order the two,
// but the outcome of the read shows on which side of a change it belongs.
void HitCurve::add_late(const protocol::FollowedUse& read) {
  if (!follows(read.hash)) return;
  const UseKind later_change = read.kind == UseKind::miss ? UseKind::write : UseKind::removal;
  const UseKind earlier_change = read.kind == UseKind::miss ? UseKind::removal : UseKind::write;
  auto place = waiting_.end();
  for (auto at = place; at != waiting_.begin() && (--at)->at >= read.at - kMemberClocksDifferBy;) {
    const bool is_same_key = at->hash == read.hash && at->db == read.db;
    if (is_same_key && at->kind == earlier_change) break;
    if (at->at > read.at || (is_same_key && at->kind == later_change)) place = at;
  }
  waiting_.insert(place, read);
  apply_until(read.at - kUsesWaitFor);
}

void HitCurve::flush(const std::function<bool(const MiniatureCache::Key&)>& goes) {
  apply_until(INT64_MAX);
  for (MiniatureCache& model : models_) model.erase_if(goes);
}

void HitCurve::apply_until(Millis time) {
  for (; !waiting_.empty() && (waiting_.front().at <= time || waiting_.size() > kWaitingUsesMax);
       waiting_.pop_front()) {
    if (follows(waiting_.front().hash)) apply(waiting_.front());
  }
}

void HitCurve::apply(const protocol::FollowedUse& use) {
  const bool is_read = use.kind == UseKind::hit || use.kind == UseKind::miss;
  const double reads = is_read ? 1 / followed_share() : 0;
  size_t found = 0;
  for (size_t i = 0; i < models_.size(); ++i) {
    if (!models_[i].apply(use)) continue;
    ++found;
    counts_.model_hits[i] += reads;
  }
  if (is_read) ++counts_.simulated;
  if (found == 0 && use.kind == UseKind::hit) counts_.unexplained += reads;
  may_have_expired_keys_ |= use.bytes != 0 && use.deadline != engine::kNoDeadline;
  if (found < models_.size() && modelled_keys() > kModelledKeysMax)
    lower_threshold(followed_below_ - followed_below_ / 8 - 1);
}

// One very hot key can change the hit ratio of a sample by much. It hits at all sizes, so differences are free of it.
protocol::CurveCounts HitCurve::report(Millis now, uint64_t hits, uint64_t misses) {
  apply_until(now - kUsesWaitFor);
  const auto has_expired = [&](const MiniatureCache::Key& key) { return key.deadline <= now - kUsesWaitFor; };
  if (std::exchange(may_have_expired_keys_, false)) {
    for (MiniatureCache& model : models_) model.erase_if(has_expired);
  }
  counts_.reads += static_cast<double>(hits + misses);
  counts_.hits += static_cast<double>(hits);
  const Millis passed = std::clamp<Millis>(now - std::exchange(reported_at_, now), 0, 2 * kMillisPerSecond);
  const double kept = std::exp2(static_cast<double>(-passed) / kCurveHalfLifeMs);
  const auto age = [kept](double& count) { return static_cast<uint64_t>(std::llround(count *= kept)); };
  protocol::CurveCounts report{age(counts_.reads), age(counts_.hits), age(counts_.simulated), age(counts_.unexplained)};
  for (double& count : counts_.model_hits) age(count);
  for (const double count : counts_.model_hits)
    report.more_hits.push_back(std::llround(count - counts_.model_hits[kTodaysSize]));
  return report;
}

}  // namespace chainring::node

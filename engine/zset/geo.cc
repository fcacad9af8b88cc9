#include "engine/zset/geo.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace chainring::engine {
namespace {

constexpr int kStepsMax = 26;
constexpr double kRadiansPerDegree = M_PI / 180.0;
constexpr double kEarthRadius = 6372797.560856;  // meters
constexpr double kHalfMapMeters = 20037726.37;   // a cell's side at the first step, on a Mercator map

double to_radians(double degrees) { return degrees * kRadiansPerDegree; }
double to_degrees(double radians) { return radians / kRadiansPerDegree; }

// Each mask keeps runs of bits that are twice as long as those of the one before it.
constexpr std::array<uint64_t, 6> kBitRuns = {0x5555555555555555, 0x3333333333333333, 0x0f0f0f0f0f0f0f0f,
                                              0x00ff00ff00ff00ff, 0x0000ffff0000ffff, 0x00000000ffffffff};

// Moves bit i to bit 2 * i.
uint64_t spread_bits(uint64_t bits) {
#pragma GCC unroll 5
  for (size_t i = 5; i > 0; --i) bits = (bits | bits << (1U << (i - 1))) & kBitRuns[i - 1];
  return bits;
}

// Moves bit 2 * i to bit i, and drops the other bits.
uint32_t even_bits(uint64_t bits) {
  bits &= kBitRuns[0];
#pragma GCC unroll 5
  for (size_t i = 0; i < 5; ++i) bits = (bits | bits >> (1U << i)) & kBitRuns[i + 1];
  return static_cast<uint32_t>(bits);
}

// One of the cells after `steps` halvings in each direction, counted from the south-west.
struct GeoCell {
  uint32_t latitude = 0;
  uint32_t longitude = 0;
  int steps = 0;

  [[nodiscard]] static GeoCell of(const GeoPoint& point, double latitude_max, int steps) {
    const double parts = static_cast<double>(uint64_t{1} << steps);
    const double up = (point.latitude + latitude_max) / (latitude_max + latitude_max);
    const double right = (point.longitude + kLongitudeMax) / (kLongitudeMax + kLongitudeMax);
    return {static_cast<uint32_t>(up * parts), static_cast<uint32_t>(right * parts), steps};
  }
  [[nodiscard]] static GeoCell of_bits(uint64_t bits) { return {even_bits(bits), even_bits(bits >> 1), kStepsMax}; }
  [[nodiscard]] uint64_t bits() const { return spread_bits(latitude) | spread_bits(longitude) << 1; }
  // The cell beside it; the map's edges meet.
  [[nodiscard]] GeoCell neighbour(int up, int right) const {
    const uint32_t mask = (uint32_t{1} << steps) - 1;
    GeoCell cell = *this;
    if (up != 0) cell.latitude = (latitude + static_cast<uint32_t>(up)) & mask;
    if (right != 0) cell.longitude = (longitude + static_cast<uint32_t>(right)) & mask;
    return cell;
  }
  // The south-western corner, or that of the cell `up` and `right` of it.
  [[nodiscard]] GeoPoint corner(uint32_t up, uint32_t right) const {
    const double parts = static_cast<double>(uint64_t{1} << steps);
    return {-kLongitudeMax + (longitude + right) * 1.0 / parts * (kLongitudeMax + kLongitudeMax),
            -kLatitudeMax + (latitude + up) * 1.0 / parts * (kLatitudeMax + kLatitudeMax)};
  }
  [[nodiscard]] ScoreRange scores() const {
    const int shift = 2 * (kStepsMax - steps);
    return {.min = static_cast<double>(bits() << shift),
            .max = static_cast<double>((bits() + 1) << shift),
            .without_min = false,
            .without_max = true};
  }
  bool operator==(const GeoCell&) const = default;
};

double latitude_distance(double a, double b) { return kEarthRadius * std::fabs(to_radians(a) - to_radians(b)); }

// So many halvings that a cell and its neighbours cover the radius in most cases. Cells grow narrow near the poles.
int steps_for(double radius, double latitude) {
  if (radius == 0) return kStepsMax;
  int steps = 1;
  while (radius < kHalfMapMeters) {
    radius *= 2;
    ++steps;
  }
  steps -= 2;
  if (std::fabs(latitude) > 66) --steps;
  if (std::fabs(latitude) > 80) --steps;
  return std::clamp(steps, 1, kStepsMax);
}

}  // namespace

double geo_score(const GeoPoint& point) {
  return static_cast<double>(GeoCell::of(point, kLatitudeMax, kStepsMax).bits());
}

[[gnu::flatten]] GeoPoint geo_point(double score) {
  constexpr double kWholeMax = 9223372036854775807.0;  // any set can be asked for places
  const int64_t whole = std::fabs(score) < kWholeMax ? static_cast<int64_t>(score) : INT64_MIN;
  const GeoCell cell = GeoCell::of_bits(static_cast<uint64_t>(whole));
  const GeoPoint min = cell.corner(0, 0);
  const GeoPoint max = cell.corner(1, 1);
  return {std::clamp((min.longitude + max.longitude) / 2, -kLongitudeMax, kLongitudeMax),
          std::clamp((min.latitude + max.latitude) / 2, -kLatitudeMax, kLatitudeMax)};
}

std::string geo_hash_text(const GeoPoint& point) {
  constexpr double kPole = 90;
  constexpr int kCharacters = 10;  // of 5 bits; 52 bits leave 2 for another, which has always been 0
  const uint64_t bits = GeoCell::of(point, kPole, kStepsMax).bits();
  std::string text;
  for (int i = 1; i <= kCharacters; ++i) {
    text += "0123456789bcdefghjkmnpqrstuvwxyz"[bits >> (2 * kStepsMax - 5 * i) & 31];
  }
  return text + '0';
}

// The haversine formula.
double geo_distance(const GeoPoint& a, const GeoPoint& b) {
  const double v = std::sin((to_radians(b.longitude) - to_radians(a.longitude)) / 2);
  if (v == 0) return latitude_distance(b.latitude, a.latitude);
  const double from = to_radians(a.latitude);
  const double to = to_radians(b.latitude);
  const double u = std::sin((to - from) / 2);
  const double square = u * u + std::cos(from) * std::cos(to) * v * v;
  return 2.0 * kEarthRadius * std::asin(std::sqrt(square));
}

std::optional<double> GeoShape::distance_within(const GeoPoint& point) const {
  if (is_box) {
    if (latitude_distance(point.latitude, center.latitude) > height * unit / 2) return std::nullopt;
    if (geo_distance(point, {center.longitude, point.latitude}) > width * unit / 2) return std::nullopt;
    return geo_distance(center, point);
  }
  // No place is nearer than its latitude alone says. The margin covers the rounding errors of both formulas.
  constexpr double kMarginMeters = 10;
  if (latitude_distance(point.latitude, center.latitude) > radius * unit + kMarginMeters) return std::nullopt;
  const double distance = geo_distance(center, point);
  return distance > radius * unit ? std::nullopt : std::optional(distance);
}

GeoShape::Bounds GeoShape::bounds() const {
  const double up = to_degrees(unit * (is_box ? height / 2 : radius) / kEarthRadius);
  // The shape spans the most degrees on its side towards the nearer pole.
  const double side = center.latitude < 0 ? center.latitude - up : center.latitude + up;
  const double right = to_degrees(unit * (is_box ? width / 2 : radius) / kEarthRadius / std::cos(to_radians(side)));
  return {{center.longitude - right, center.latitude - up}, {center.longitude + right, center.latitude + up}};
}

std::vector<ScoreRange> GeoShape::cells() const {
  const Bounds bounds = this->bounds();
  const double reach = unit * (is_box ? std::sqrt((width / 2) * (width / 2) + (height / 2) * (height / 2)) : radius);
  int steps = steps_for(reach, center.latitude);
  GeoCell home = GeoCell::of(center, kLatitudeMax, steps);
  const bool is_covered = home.neighbour(1, 0).corner(1, 0).latitude >= bounds.max.latitude &&
                          home.neighbour(-1, 0).corner(0, 0).latitude <= bounds.min.latitude &&
                          home.neighbour(0, 1).corner(0, 1).longitude >= bounds.max.longitude &&
                          home.neighbour(0, -1).corner(0, 0).longitude <= bounds.min.longitude;
  if (steps > 1 && !is_covered) home = GeoCell::of(center, kLatitudeMax, --steps);

  // With large cells each neighbour may be needed.
  const bool leaves_out = steps >= 2;
  const GeoPoint min = home.corner(0, 0);
  const GeoPoint max = home.corner(1, 1);
  const bool needs_south = !leaves_out || min.latitude >= bounds.min.latitude;
  const bool needs_north = !leaves_out || max.latitude <= bounds.max.latitude;
  const bool needs_west = !leaves_out || min.longitude >= bounds.min.longitude;
  const bool needs_east = !leaves_out || max.longitude <= bounds.max.longitude;

  constexpr std::array<std::array<int, 2>, 9> kAround = {
      {{0, 0}, {1, 0}, {-1, 0}, {0, 1}, {0, -1}, {1, 1}, {1, -1}, {-1, 1}, {-1, -1}}};
  std::vector<ScoreRange> found;
  std::optional<GeoCell> last;  // of the neighbours; with large cells two of them may be the same
  for (const auto& [up, right] : kAround) {
    if ((up > 0 && !needs_north) || (up < 0 && !needs_south)) continue;
    if ((right > 0 && !needs_east) || (right < 0 && !needs_west)) continue;
    const GeoCell cell = home.neighbour(up, right);
    if (last == cell) continue;
    if (up != 0 || right != 0) last = cell;
    found.push_back(cell.scores());
  }
  return found;
}

}  // namespace chainring::engine

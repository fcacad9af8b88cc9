// Places: commands on sorted sets whose scores are cells of the earth (engine/zset/geo.h).
#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <deque>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/keyspace/many_elements.h"
#include "engine/string/float_text.h"
#include "engine/zset/geo.h"
#include "engine/zset/handlers.h"
#include "engine/zset/score.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

bool parse_place(Call& call, size_t arg, GeoPoint& point) {
  const auto longitude = parse_score(call.args[arg]);
  const auto latitude = longitude ? parse_score(call.args[arg + 1]) : std::nullopt;
  if (!latitude) return refuse(call, protocol::errors::kNotFloat);
  if (std::fabs(*longitude) > kLongitudeMax || std::fabs(*latitude) > kLatitudeMax) {
    char text[2 * 320 + 64];  // the longest double has 309 digits before its point
    std::snprintf(text, sizeof text, "ERR invalid longitude,latitude pair %f,%f", *longitude, *latitude);
    return refuse(call, text);
  }
  point = {*longitude, *latitude};
  return true;
}

// The meters of a unit; 0 with the error written when there is none of this name.
double parse_unit(Call& call, size_t arg) {
  if (call.option(arg, "m")) return 1;
  if (call.option(arg, "km")) return 1000;
  if (call.option(arg, "ft")) return 0.3048;
  if (call.option(arg, "mi")) return 1609.34;
  call.reply.error("ERR unsupported unit provided. please use M, KM, FT, MI");
  return 0;
}

bool parse_length(Call& call, size_t arg, std::string_view error, double& length) {
  const auto value = parse_score(call.args[arg]);
  value ? void(length = *value) : call.reply.error(error);
  return value.has_value();
}

bool parse_radius(Call& call, size_t arg, GeoShape& shape) {
  if (!parse_length(call, arg, "ERR need numeric radius", shape.radius)) return false;
  if (shape.radius < 0) return refuse(call, "ERR radius cannot be negative");
  shape.is_box = false;
  shape.unit = parse_unit(call, arg + 1);
  return shape.unit != 0;
}

bool parse_box(Call& call, size_t arg, GeoShape& shape) {
  if (!parse_length(call, arg, "ERR need numeric width", shape.width)) return false;
  if (!parse_length(call, arg + 1, "ERR need numeric height", shape.height)) return false;
  if (shape.width < 0 || shape.height < 0) return refuse(call, "ERR height or width cannot be negative");
  shape.is_box = true;
  shape.unit = parse_unit(call, arg + 2);
  return shape.unit != 0;
}

// Four digits after the point.
void reply_distance(Call& call, double distance) {
  constexpr double kScale = 10'000;
  constexpr double kScaledMax = 9e18;
  char text[400];
  int size = 0;
  if (distance * kScale < kScaledMax) {
    const int64_t scaled = std::llrint(distance * kScale);
    char* const point = std::to_chars(text, text + sizeof text / 2, scaled / 10'000).ptr;
    size = static_cast<int>(std::to_chars(point, text + sizeof text, 10'000 + scaled % 10'000).ptr - text);
    *point = '.';  // replaces the 1 that has kept the leading zeros
  } else {
    size = std::snprintf(text, sizeof text, "%.4f", distance);
  }
  call.reply.bulk({text, static_cast<size_t>(size)});
}

void reply_degrees(Call& call, double degrees) {
  const std::string text = long_double_text(degrees).value();
  if (call.reply.version() == protocol::RespVersion::resp2) return call.reply.bulk(text);
  call.reply.raw(concat(',', text, "\r\n"));
}

void reply_place(Call& call, const GeoPoint& point) {
  call.reply.array(2);
  reply_degrees(call, point.longitude);
  reply_degrees(call, point.latitude);
}

void geoadd(Call& call) {
  AddOptions options;
  size_t first = 2;
  for (; first < call.args.size(); ++first) {
    if (call.option(first, "nx")) {
      options.only_new = true;
    } else if (call.option(first, "xx")) {
      options.only_present = true;
    } else if (call.option(first, "ch")) {
      options.count_changed = true;
    } else {
      break;
    }
  }
  const size_t left = call.args.size() - first;
  if (left == 0 || left % 3 != 0 || (options.only_new && options.only_present)) {
    return call.reply.error(protocol::errors::kSyntax);
  }
  std::vector<ScoredMember> members;
  members.reserve(left / 3);
  for (size_t at = first; at < call.args.size(); at += 3) {
    call.step();
    GeoPoint point;
    if (!parse_place(call, at, point)) return;
    members.push_back({geo_score(point), call.args[at + 2]});
  }
  add_members(call, options, members);
}

void geodist(Call& call) {
  if (call.args.size() > 5) return call.reply.error(protocol::errors::kSyntax);
  const double unit = call.args.size() == 5 ? parse_unit(call, 4) : 1;
  if (unit == 0) return;
  const auto zset = zset_to_read(call, 1);
  if (!zset) return;
  const auto from = zset->score(call.args[2]);
  const auto to = zset->score(call.args[3]);
  if (!from || !to) return call.reply.null();
  reply_distance(call, geo_distance(geo_point(*from), geo_point(*to)) / unit);
}

void geohash(Call& call) {
  const auto zset = zset_to_read(call, 1);
  if (!zset) return;
  call.reply.array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    call.step();
    const auto score = zset->score(member);
    score ? call.reply.bulk(geo_hash_text(geo_point(*score))) : call.reply.null();
  }
}

void geopos(Call& call) {
  const auto zset = zset_to_read(call, 1);
  if (!zset) return;
  call.reply.array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    call.step();
    const auto score = zset->score(member);
    score ? reply_place(call, geo_point(*score)) : call.reply.null_array();
  }
}

struct Found {
  std::string member;
  double score;
  double distance;  // meters
  GeoPoint point;
  size_t number;  // in the order of finding
};

// GEOSEARCH and the older GEORADIUS commands.
class GeoSearch {
 public:
  enum class Form { by_place, by_member, search, search_and_store };
  GeoSearch(Call& call, Form form, bool may_store) : call_(call), form_(form), may_store_(may_store) {}
  void run();

 private:
  enum class Order { none, ascending, descending };

  [[nodiscard]] bool is_search() const { return form_ == Form::search || form_ == Form::search_and_store; }
  // Each of these returns false when it has written an error.
  [[nodiscard]] bool parse_fixed();
  [[nodiscard]] bool parse_options(size_t first);
  [[nodiscard]] bool parse_option(size_t& at);
  [[nodiscard]] bool parse_search_option(size_t& at);
  [[nodiscard]] bool parse_member(size_t arg);
  [[nodiscard]] bool check_options();

  [[nodiscard]] std::deque<Found> find() const;
  void sort(std::deque<Found>& found) const;
  void reply(const std::deque<Found>& found);
  void store(const std::deque<Found>& found);

  Call& call_;
  Form form_;
  bool may_store_;  // of the older commands
  Zset source_;
  bool has_source_ = false;
  GeoShape shape_;
  bool from_member_ = false, from_place_ = false, by_radius_ = false, by_box_ = false;
  bool with_distance_ = false, with_hash_ = false, with_place_ = false;
  bool any_ = false;
  uint64_t count_ = 0;  // 0: all
  Order order_ = Order::none;
  size_t store_arg_ = 0;  // 0: not stored
  bool stores_distance_ = false;
};

bool GeoSearch::parse_member(size_t arg) {
  if (!has_source_) return true;  // what is answered then depends on the options behind
  const auto score = source_.score(call_.args[arg]);
  score ? void(shape_.center = geo_point(*score)) : call_.reply.error("ERR could not decode requested zset member");
  return score.has_value();
}

bool GeoSearch::parse_fixed() {
  if (form_ == Form::by_place) {
    return parse_place(call_, 2, shape_.center) && parse_radius(call_, 4, shape_) && parse_options(6);
  }
  if (form_ == Form::by_member) {
    if (!parse_member(2) || (has_source_ && !parse_radius(call_, 3, shape_))) return false;
    return parse_options(5);
  }
  if (form_ == Form::search_and_store) store_arg_ = 1;
  return parse_options(form_ == Form::search ? 2 : 3);
}

bool GeoSearch::parse_options(size_t first) {
  for (size_t at = first; at < call_.args.size(); ++at) {
    if (!parse_option(at)) return false;
  }
  return check_options();
}

bool GeoSearch::parse_option(size_t& at) {
  const size_t behind = call_.args.size() - at - 1;
  if (call_.option(at, "withdist")) {
    with_distance_ = true;
  } else if (call_.option(at, "withhash")) {
    with_hash_ = true;
  } else if (call_.option(at, "withcoord")) {
    with_place_ = true;
  } else if (call_.option(at, "any")) {
    any_ = true;
  } else if (call_.option(at, "asc")) {
    order_ = Order::ascending;
  } else if (call_.option(at, "desc")) {
    order_ = Order::descending;
  } else if (call_.option(at, "count") && behind > 0) {
    int64_t count = 0;
    if (!call_.integer(++at, count)) return false;
    if (count <= 0) return refuse(call_, "ERR COUNT must be > 0");
    count_ = static_cast<uint64_t>(count);
  } else if (may_store_ && behind > 0 && (call_.option(at, "store") || call_.option(at, "storedist"))) {
    stores_distance_ = call_.option(at, "storedist");
    store_arg_ = ++at;
  } else if (form_ == Form::search_and_store && call_.option(at, "storedist")) {
    stores_distance_ = true;
  } else {
    return is_search() ? parse_search_option(at) : refuse(call_, protocol::errors::kSyntax);
  }
  return true;
}

bool GeoSearch::parse_search_option(size_t& at) {
  const size_t behind = call_.args.size() - at - 1;
  const size_t from = at + 1;
  if (call_.option(at, "frommember") && behind >= 1 && !from_place_) {
    from_member_ = true;
    at += 1;
    return parse_member(from);
  }
  if (call_.option(at, "fromlonlat") && behind >= 2 && !from_member_) {
    from_place_ = true;
    at += 2;
    return parse_place(call_, from, shape_.center);
  }
  if (call_.option(at, "byradius") && behind >= 2 && !by_box_) {
    by_radius_ = true;
    at += 2;
    return parse_radius(call_, from, shape_);
  }
  if (call_.option(at, "bybox") && behind >= 3 && !by_radius_) {
    by_box_ = true;
    at += 3;
    return parse_box(call_, from, shape_);
  }
  return refuse(call_, protocol::errors::kSyntax);
}

bool GeoSearch::check_options() {
  std::string error;
  if (store_arg_ != 0 && (with_distance_ || with_hash_ || with_place_)) {
    error = concat("ERR ", is_search() ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS",
                   " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
  } else if (is_search() && !from_member_ && !from_place_) {
    error = concat("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ", call_.args[0]);
  } else if (is_search() && !by_radius_ && !by_box_) {
    error = concat("ERR exactly one of BYRADIUS and BYBOX can be specified for ", call_.args[0]);
  } else if (any_ && count_ == 0) {
    error = "ERR the ANY argument requires COUNT argument";
  }
  if (!error.empty()) call_.reply.error(error);
  return error.empty();
}

std::deque<Found> GeoSearch::find() const {
  const uint64_t enough = any_ ? count_ : UINT64_MAX;
  std::deque<Found> found;
  for (const ScoreRange& cell : shape_.cells()) {
    if (found.size() >= enough) break;
    source_.visit_while(source_.ranks(cell), false, [&](std::string_view member, double score) {
      call_.step();
      const GeoPoint point = geo_point(score);
      if (const auto distance = shape_.distance_within(point)) {
        found.push_back({std::string(member), score, *distance, point, found.size()});
      }
      return found.size() < enough;
    });
  }
  return found;
}

void GeoSearch::sort(std::deque<Found>& found) const {
  // COUNT means the nearest ones.
  const Order order = order_ == Order::none && count_ != 0 && !any_ ? Order::ascending : order_;
  if (order != Order::none) {
    sort_first_paced(call_, found, count_ == 0 ? found.size() : count_, [&](const Found& a, const Found& b) {
      if (a.distance == b.distance) return a.number < b.number;
      return order == Order::ascending ? a.distance < b.distance : a.distance > b.distance;
    });
  }
  if (count_ != 0) shrink_paced(call_, found, count_);
}

void GeoSearch::reply(const std::deque<Found>& found) {
  LongReply long_reply(call_);
  const int with = with_distance_ + with_hash_ + with_place_;
  call_.reply.array(found.size());
  for (const Found& one : found) {
    if (with > 0) call_.reply.array(1 + static_cast<uint64_t>(with));
    call_.bulk(one.member);
    if (with_distance_) reply_distance(call_, one.distance / shape_.unit);
    if (with_hash_) call_.reply.integer(static_cast<int64_t>(one.score));
    if (with_place_) reply_place(call_, one.point);
    if (!long_reply.fits()) return;
  }
}

void GeoSearch::store(const std::deque<Found>& found) {
  NewZset members(call_.store);
  for (const Found& one : found) {
    call_.step();
    members->set(one.member, stores_distance_ ? one.distance / shape_.unit : one.score);
  }
  store_members(call_, call_.key(store_arg_), members);
}

void GeoSearch::run() {
  const Entry* entry = call_.find_to_read(call_.key(form_ == Form::search_and_store ? 2 : 1));
  if (!call_.is_type_or_absent(entry, ValueType::zset)) return;
  source_ = Zset(entry);
  has_source_ = entry != nullptr;
  if (!parse_fixed()) return;
  std::deque<Found> found;
  if (has_source_) found = find();
  sort(found);
  store_arg_ == 0 ? reply(found) : store(found);
  shrink_paced(call_, found);
}

using Form = GeoSearch::Form;
void georadius(Call& call) { GeoSearch(call, Form::by_place, true).run(); }
void georadius_ro(Call& call) { GeoSearch(call, Form::by_place, false).run(); }
void georadiusbymember(Call& call) { GeoSearch(call, Form::by_member, true).run(); }
void georadiusbymember_ro(Call& call) { GeoSearch(call, Form::by_member, false).run(); }
void geosearch(Call& call) { GeoSearch(call, Form::search, false).run(); }
void geosearchstore(Call& call) { GeoSearch(call, Form::search_and_store, false).run(); }

}  // namespace

void register_geo_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::geoadd, geoadd);
  dispatch.add(CommandId::geodist, geodist);
  dispatch.add(CommandId::geohash, geohash);
  dispatch.add(CommandId::geopos, geopos);
  dispatch.add(CommandId::georadius, georadius);
  dispatch.add(CommandId::georadius_ro, georadius_ro);
  dispatch.add(CommandId::georadiusbymember, georadiusbymember);
  dispatch.add(CommandId::georadiusbymember_ro, georadiusbymember_ro);
  dispatch.add(CommandId::geosearch, geosearch);
  dispatch.add(CommandId::geosearchstore, geosearchstore);
}

}  // namespace chainring::engine
